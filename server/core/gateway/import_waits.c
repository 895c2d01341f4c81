#include "server/core/gateway/import_waits.h"

#include "rpc/base/buf.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/table.h"
#include "server/core/gateway/group_move.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/import_result.h"
#include "server/core/request/response.h"
#include "server/core/state/group_routes.h"

struct import_wait {
    struct import_spec spec;
    enum import_queue queue;
    bool is_open; /* further requests may join */
    bool is_started;
    bool is_overdue;
    struct request_list requests; /* if empty, the import is only kept for a retry */
    struct deadline due;
    bool has_result, has_failed; /* of a move that has ended between two requests */
    struct buf message;
};

struct import_waits {
    struct import_waits_observer observer;
    struct sorted_array by_number[IMPORT_QUEUES];
    uint64_t cursors[IMPORT_QUEUES]; /* for import_waits_next() */
    size_t requests[IMPORT_QUEUES];
    struct table open;
    uint64_t last_number;
};

static bool is_move(const struct import_wait *wait)
{
    return wait->spec.kind >= IMPORT_MOVE_IN;
}

static uint64_t hash_of(const struct import_spec *spec)
{
    return key_hash(spec->group) + 31 * key_hash(spec->topics) + spec->kind;
}

static bool is_same_import(const void *item, const void *key)
{
    const struct import_spec *a = item;
    const struct import_spec *b = key;
    bool is_same_work = a->kind == b->kind && a->start == b->start;
    return is_same_work && span_equal(a->group, b->group) && span_equal(a->topics, b->topics);
}

static struct import_wait *find_open(const struct import_waits *w, struct import_spec key)
{
    return table_find(&w->open, hash_of(&key), is_same_import, &key);
}

static void close_to_joiners(struct import_waits *w, struct import_wait *wait)
{
    if (wait->is_open) {
        wait->is_open = false;
        table_remove(&w->open, hash_of(&wait->spec), wait);
    }
}

/* Returns the number of groups in a request that has per-group results, otherwise 0. */
static int32_t count_groups(const struct request *req)
{
    switch (req->api_key) {
        case API_OffsetFetch:
            return ((const struct offset_fetch_request *)req->body)->groups_count;
        case API_DescribeGroups:
            return ((const struct describe_groups_request *)req->body)->groups_count;
        case API_ConsumerGroupDescribe:
            return ((const struct consumer_group_describe_request *)req->body)->group_ids_count;
        case API_DeleteGroups:
            return ((const struct delete_groups_request *)req->body)->groups_names_count;
        default:
            return 0;
    }
}

static void set_result(struct request *req, enum import_result result)
{
    if (req->import.results == NULL) {
        req->import.results = arena_alloc(req->arena, (size_t)count_groups(req));
    }
    req->import.results[req->import.checked_groups] = (uint8_t)result;
}

/* An HTTP client cannot reach Kafka's coordinator, so it gets an error that it does not retry. */
bool import_waits_redirect(struct coordinator *c, struct request *req)
{
    if (count_groups(req) >= 2) {
        set_result(req, IMPORT_RESULT_UPSTREAM);
        return false;
    }
    req->import.has_waited = true;
    request_reject(c, req, req->is_operator ? KAFKA_INVALID_GROUP_ID : KAFKA_NOT_COORDINATOR);
    return true;
}

/* Records the group's result in each waiting request that names at least [items] groups. */
static void set_results(struct import_wait *wait, enum import_result fate, int32_t items)
{
    for (struct request *req = wait->requests.first; req != NULL; req = req->next) {
        if (count_groups(req) >= items) {
            set_result(req, fate);
        }
    }
}

static void resume_request(struct coordinator *c,
                           struct request *req,
                           enum import_kind kind,
                           bool has_failed)
{
    has_failed =
        has_failed && import_result_of(req, req->import.checked_groups) != IMPORT_RESULT_FAILED;
    if (c->role == ROLE_FOLLOWING || c->is_stopping) {
        respond_deposed(c, req);
    } else if (has_failed && kind != IMPORT_CONFLICT_CHECK) {
        response_send_error(c, req, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    } else {
        if (kind == IMPORT_ADOPT &&
            import_result_of(req, req->import.checked_groups) != IMPORT_RESULT_FAILED) {
            req->import.adopted_groups =
                max(req->import.adopted_groups, req->import.checked_groups + 1);
        } else if (kind != IMPORT_CONFLICT_CHECK && kind != IMPORT_GROUP) {
            req->import.checked_groups++;
        }
        request_dispatch(c, req);
    }
}

static void resume_requests(struct coordinator *c, struct import_wait *wait, bool has_failed)
{
    c->import_waits->requests[wait->queue] -= wait->requests.count;
    for (struct request *req; (req = request_list_pop(&wait->requests)) != NULL;) {
        resume_request(c, req, wait->spec.kind, has_failed);
    }
}

static void restart_timeout(struct coordinator *c, struct import_wait *wait, int64_t now_ms)
{
    int64_t ms = wait->spec.kind == IMPORT_ADOPT ? LIMIT_ADOPTION_MS : LIMIT_IMPORT_MS;
    deadline_set(&c->deadlines, &wait->due, now_ms + ms);
}

static void end(struct coordinator *c, struct import_wait *wait, bool has_failed)
{
    struct import_waits *w = c->import_waits;
    close_to_joiners(w, wait);
    sorted_array_remove(&w->by_number[wait->queue], wait->spec.number);
    deadline_clear(&c->deadlines, &wait->due);
    resume_requests(c, wait, has_failed);
    principal_release(wait->spec.principal);
    buf_close(&wait->message);
    free(wait);
}

/* A request waits this long only once, however many groups it names. */
static void skip_adoption(struct coordinator *c, struct import_wait *wait)
{
    effects_log(&c->effects, EFFECT_WARN,
                "offsets_unverified group=%s hint=\"Kafka has not returned the group's offsets "
                "since Roster's outage, so what was committed there meanwhile may be read again; "
                "see upstream_error\"",
                effect_text(&c->effects, wait->spec.group));
    for (struct request *req = wait->requests.first; req != NULL; req = req->next) {
        req->import.adopted_groups = INT32_MAX;
    }
    wait->is_overdue = true;
    if (wait->is_started) {
        resume_requests(c, wait, false);
    } else {
        end(c, wait, false);
    }
}

bool import_waits_is_adoption_overdue(const struct coordinator *c, struct span group)
{
    const struct import_wait *wait =
        find_open(c->import_waits,
                  (struct import_spec){.kind = IMPORT_ADOPT, .group = group, .topics = SPAN_EMPTY});
    return wait != NULL && wait->is_overdue;
}

/* An import that times out in the queue keeps its position for one more timeout. Otherwise retries
 * would go to the back of a long queue, and the same clients would starve. It is kept only as long
 * as its first request waited, so LIMIT_IMPORT_WAITERS also bounds the imports without
 * requests. A running move is kept likewise, since a new attempt would time out again. */
static void expire(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct import_wait *wait = container_of(deadline, struct import_wait, due);
    if (wait->spec.kind == IMPORT_ADOPT) {
        skip_adoption(c, wait);
    } else if (wait->is_started && !is_move(wait)) {
        import_waits_finish(c, wait->spec.number, true, SPAN_EMPTY);
    } else if (wait->requests.count == 0 || wait->spec.kind == IMPORT_CONFLICT_CHECK) {
        end(c, wait, true);
    } else {
        restart_timeout(c, wait, c->now_ms);
        resume_requests(c, wait, true);
    }
}

static enum import_queue queue_of(const struct coordinator *c,
                                  enum import_kind kind,
                                  struct span group)
{
    if (kind == IMPORT_GROUP) {
        return IMPORT_QUEUE_NEW;
    }
    if (kind >= IMPORT_MOVE_IN) {
        return IMPORT_QUEUE_MOVES;
    }
    return state_group(c->state, group) == NULL ? IMPORT_QUEUE_IDLE : IMPORT_QUEUE_KNOWN;
}

static struct import_wait *wait_new(struct coordinator *c,
                                    struct import_spec spec,
                                    enum import_queue queue)
{
    struct import_waits *w = c->import_waits;
    struct import_wait *wait =
        memory_new(sizeof *wait + spec.group.len + spec.client_host.len + spec.topics.len);
    uint8_t *texts = (uint8_t *)(wait + 1);
    struct span *spans[] = {&spec.group, &spec.client_host, &spec.topics};
    for (size_t i = 0; i < sizeof spans / sizeof *spans; i++) {
        if (spans[i]->len > 0) {
            memcpy(texts, spans[i]->data, spans[i]->len);
        }
        spans[i]->data = texts;
        texts += spans[i]->len;
    }
    spec.number = ++w->last_number;
    spec.principal = spec.principal == NULL ? NULL : principal_hold(spec.principal);
    *wait = (struct import_wait){.spec = spec, .queue = queue, .is_open = true};
    request_list_init(&wait->requests);
    deadline_init(&wait->due, expire);
    sorted_array_put(&w->by_number[queue], spec.number, wait);
    table_put(&w->open, hash_of(&spec), wait);
    return wait;
}

/* Called for an import's first request. Rewinds the cursor, which skips imports without any. */
static void enqueue(struct coordinator *c, struct import_wait *wait)
{
    struct import_waits *w = c->import_waits;
    uint64_t *cursors = &w->cursors[wait->queue];
    *cursors = min(*cursors, wait->spec.number);
    restart_timeout(c, wait, c->now_ms);
    w->observer.import_queued(w->observer.ctx);
}

void import_waits_add(struct coordinator *c,
                      struct request *req,
                      enum import_kind kind,
                      struct span group,
                      struct span topics)
{
    struct import_waits *w = c->import_waits;
    struct import_spec spec = {.kind = kind,
                               .group = group,
                               .principal = req->principal,
                               .client_host = req->client_host,
                               .topics = topics};
    if (req->api_key == REQUEST_GROUP_MOVE) {
        const struct group_move_request *move = req->body;
        spec.start = move->start;
    }
    struct import_wait *wait = find_open(w, spec);
    enum import_queue queue = wait != NULL ? wait->queue : queue_of(c, kind, group);
    if (!import_waits_has_observer(c)) {
        effects_log(&c->effects, EFFECT_WARN,
                    "group_needs_gateway group=%s hint=\"set gateway.bootstrap.servers on every "
                    "node, or run rosterctl gateway forget\"",
                    effect_text(&c->effects, group));
        resume_request(c, req, kind, true);
    } else if (w->requests[queue] >= LIMIT_IMPORT_WAITERS ||
               c->now_ms - req->arrived_ms >= LIMIT_IMPORT_TOTAL_MS) {
        resume_request(c, req, kind, true);
    } else {
        wait = wait != NULL ? wait : wait_new(c, spec, queue);
        if (wait->requests.count == 0) {
            enqueue(c, wait);
        }
        w->requests[queue]++;
        request_list_push(&wait->requests, req);
        if (wait->has_result) {
            import_waits_finish(c, wait->spec.number, wait->has_failed, buf_span(&wait->message));
        }
    }
}

bool import_waits_next(struct coordinator *c,
                       enum import_queue queue,
                       int64_t now_ms,
                       struct import_spec *spec)
{
    struct import_waits *w = c->import_waits;
    struct import_wait *wait;
    do {
        wait = sorted_array_next(&w->by_number[queue], &w->cursors[queue]);
    } while (wait != NULL && (wait->is_started || wait->requests.count == 0));
    if (wait == NULL) {
        return false;
    }
    if (wait->spec.kind != IMPORT_GROUP && wait->spec.kind != IMPORT_ADOPT && !is_move(wait)) {
        close_to_joiners(w, wait); /* the result would be stale for later requests */
    }
    wait->is_started = true;
    restart_timeout(c, wait, now_ms); /* queueing may have used up the timeout */
    *spec = wait->spec;
    return true;
}

/* Responds to the requests of a move that has a message, or of a failed import that a retry would
 * not help. */
static void respond_early(struct coordinator *c,
                          struct import_wait *wait,
                          bool has_failed,
                          struct span message)
{
    if (is_move(wait) ? message.len == 0
                      : !has_failed || !group_routes_is_upstream(c->state, wait->spec.group)) {
        return;
    }
    c->import_waits->requests[wait->queue] -= wait->requests.count;
    for (struct request *req; (req = request_list_pop(&wait->requests)) != NULL;) {
        if (is_move(wait)) {
            struct request_error *response =
                req->handler->error(req, has_failed ? KAFKA_POLICY_VIOLATION : KAFKA_NONE);
            response->text = arena_copy(req->arena, message);
            response_send(c, req, response);
        } else {
            request_dispatch(c, req); /* redirects it */
        }
    }
}

/* Keeps a rejection, or the success of a dry run, for the client's next request. The success of a
 * move is not kept: another move could undo it, and repeating it needs no request to Kafka. */
static bool keep_result(struct import_wait *wait, bool has_failed, struct span message)
{
    wait->has_result = is_move(wait) && wait->requests.count == 0 &&
                       (has_failed ? message.len > 0 : wait->spec.kind >= IMPORT_CHECK_MOVE_IN);
    wait->has_failed = has_failed;
    if (wait->has_result && message.len > 0) {
        buf_append(&wait->message, message.data, message.len);
    }
    return wait->has_result;
}

void import_waits_finish(struct coordinator *c,
                         uint64_t number,
                         bool has_failed,
                         struct span message)
{
    for (int queue = 0; queue < IMPORT_QUEUES; queue++) {
        struct import_wait *wait = sorted_array_find(&c->import_waits->by_number[queue], number);
        if (wait == NULL || keep_result(wait, has_failed, message)) {
            continue;
        }
        respond_early(c, wait, has_failed, message);
        if (has_failed && wait->spec.kind != IMPORT_CONFLICT_CHECK) {
            set_results(wait, IMPORT_RESULT_FAILED, 2);
        } else if (wait->spec.kind == IMPORT_DELETE &&
                   state_group(c->state, wait->spec.group) != NULL) {
            set_results(wait, IMPORT_RESULT_DELETED, 1);
        }
        end(c, wait, has_failed);
    }
}

void import_waits_imported(struct coordinator *c, const struct group *group)
{
    struct import_wait *wait = find_open(
        c->import_waits,
        (struct import_spec){.kind = IMPORT_GROUP, .group = group->name, .topics = SPAN_EMPTY});
    if (wait != NULL) {
        end(c, wait, false);
    }
}

uint64_t import_waits_releasing_group(const struct coordinator *c)
{
    return c->applied < c->released_by ? c->released : 0;
}

/* ---- Lifecycle ---- */

void import_waits_observe(struct coordinator *c, const struct import_waits_observer *observer)
{
    c->import_waits->observer = observer == NULL ? (struct import_waits_observer){0} : *observer;
}

bool import_waits_has_observer(const struct coordinator *c)
{
    return c->import_waits->observer.import_queued != NULL;
}

void import_waits_group_changed(struct coordinator *c, const struct group *group)
{
    if (c->role != ROLE_FOLLOWING && import_waits_has_observer(c)) {
        c->import_waits->observer.group_changed(c->import_waits->observer.ctx, group);
    }
}

void import_waits_fail_all(struct coordinator *c)
{
    for (int queue = 0; queue < IMPORT_QUEUES; queue++) {
        uint64_t at = 0;
        for (struct import_wait *wait;
             (wait = sorted_array_next(&c->import_waits->by_number[queue], &at)) != NULL;) {
            end(c, wait, true);
        }
    }
    c->released_by = 0;
    released_groups_clear(&c->releases);
}

void import_waits_init(struct coordinator *c)
{
    c->import_waits = memory_new(sizeof *c->import_waits);
}

void import_waits_close(struct coordinator *c)
{
    for (int queue = 0; queue < IMPORT_QUEUES; queue++) {
        sorted_array_close(&c->import_waits->by_number[queue]);
    }
    table_close(&c->import_waits->open);
    free(c->import_waits);
    released_groups_clear(&c->releases);
}
