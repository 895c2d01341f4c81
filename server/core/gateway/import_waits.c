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

enum import_outcome { IMPORT_SUCCEEDED, IMPORT_FAILED };

/* An import, and the requests that wait for it. */
struct import_wait {
    struct import_spec spec;
    enum import_queue queue;
    bool is_open; /* further requests may join */
    bool is_started;
    bool is_overdue;              /* see IMPORT_ADOPT */
    struct request_list requests; /* if empty, the import is only kept for a retry */
    struct deadline due;

    /* The result of a move that has ended between two requests. */
    bool has_result;
    enum import_outcome outcome;
    struct buf message;
};

struct import_waits {
    struct import_waits_observer observer;
    struct sorted_array by_number[IMPORT_QUEUES];
    uint64_t cursors[IMPORT_QUEUES]; /* for import_waits_next() */
    struct fair_share requests[IMPORT_QUEUES];
    struct table open; /* the imports that requests may join, by hash_of() */
    uint64_t last_number;
};

static bool is_move(const struct import_wait *wait)
{
    return wait->spec.kind >= IMPORT_MOVE_IN;
}

static bool is_dry_run(const struct import_wait *wait)
{
    return wait->spec.kind >= IMPORT_CHECK_MOVE_IN;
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
    if (!is_same_work) {
        return false;
    }
    return span_equal(a->group, b->group) && span_equal(a->topics, b->topics);
}

static struct import_wait *find_open(const struct import_waits *waits, struct import_spec key)
{
    return table_find(&waits->open, hash_of(&key), is_same_import, &key);
}

static void close_to_joiners(struct import_waits *waits, struct import_wait *wait)
{
    if (wait->is_open) {
        wait->is_open = false;
        table_remove(&waits->open, hash_of(&wait->spec), wait);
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

/* Records the group's result in each waiting request that names at least [groups_min] groups. */
static void set_results(struct import_wait *wait, enum import_result result, int32_t groups_min)
{
    for (struct request *req = wait->requests.first; req != NULL; req = req->next) {
        if (count_groups(req) >= groups_min) {
            set_result(req, result);
        }
    }
}

static void resume_request(struct coordinator *c,
                           struct request *req,
                           enum import_kind kind,
                           enum import_outcome outcome)
{
    struct request_import *progress = &req->import;
    if (c->role == ROLE_FOLLOWING || c->is_stopping) {
        respond_deposed(c, req);
        return;
    }

    /* A failure that is recorded for one of several groups does not fail the others. */
    bool is_group_failed = import_result_of(req, progress->checked_groups) == IMPORT_RESULT_FAILED;
    bool survives_failure = is_group_failed || kind == IMPORT_CONFLICT_CHECK;
    if (outcome == IMPORT_FAILED && !survives_failure) {
        response_send_error(c, req, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }

    /* After an adoption, a conflict check or an import, the same group is checked again, since it
     * may need more from Kafka. After any other kind it is done. */
    if (kind == IMPORT_ADOPT && !is_group_failed) {
        progress->adopted_groups = max(progress->adopted_groups, progress->checked_groups + 1);
    } else if (kind != IMPORT_CONFLICT_CHECK && kind != IMPORT_GROUP) {
        progress->checked_groups++;
    }
    request_dispatch(c, req);
}

/* NULL: no request waits for the import. */
static struct request *pop_request(struct coordinator *c, struct import_wait *wait)
{
    struct request *req = request_list_pop(&wait->requests);
    if (req != NULL) {
        fair_share_remove(&c->import_waits->requests[wait->queue], &req->share);
    }
    return req;
}

static void resume_requests(struct coordinator *c,
                            struct import_wait *wait,
                            enum import_outcome outcome)
{
    struct request *req;
    while ((req = pop_request(c, wait)) != NULL) {
        resume_request(c, req, wait->spec.kind, outcome);
    }
}

static void restart_timeout(struct coordinator *c, struct import_wait *wait, int64_t now_ms)
{
    int64_t ms = wait->spec.kind == IMPORT_ADOPT ? LIMIT_ADOPTION_MS : LIMIT_IMPORT_MS;
    deadline_set(&c->deadlines, &wait->due, now_ms + ms);
}

static void end(struct coordinator *c, struct import_wait *wait, enum import_outcome outcome)
{
    struct import_waits *waits = c->import_waits;
    /* Unlink it first, so that a resumed request cannot join it again. */
    close_to_joiners(waits, wait);
    sorted_array_remove(&waits->by_number[wait->queue], wait->spec.number);
    deadline_clear(&c->deadlines, &wait->due);
    resume_requests(c, wait, outcome);
    principal_release(wait->spec.principal);
    buf_close(&wait->message);
    free(wait);
}

/* A request waits this long only once, however many groups it names. */
static void skip_adoption(struct coordinator *c, struct import_wait *wait)
{
    effects_log(&c->effects, EFFECT_WARN,
                "offsets_unverified group=%s advice=\"Kafka has not returned the group's offsets "
                "since Roster's outage, so what was committed there meanwhile may be read again; "
                "see upstream_error\"",
                effect_text(&c->effects, wait->spec.group));
    for (struct request *req = wait->requests.first; req != NULL; req = req->next) {
        req->import.adopted_groups = INT32_MAX;
    }
    wait->is_overdue = true;
    if (wait->is_started) {
        resume_requests(c, wait, IMPORT_SUCCEEDED);
    } else {
        end(c, wait, IMPORT_SUCCEEDED);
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
        import_waits_finish(c, wait->spec.number, /* has_failed */ true, SPAN_EMPTY);
    } else if (wait->requests.count == 0 || wait->spec.kind == IMPORT_CONFLICT_CHECK) {
        end(c, wait, IMPORT_FAILED);
    } else {
        restart_timeout(c, wait, c->now_ms);
        resume_requests(c, wait, IMPORT_FAILED);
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
    struct import_waits *waits = c->import_waits;
    struct import_wait *wait =
        memory_new(sizeof *wait + spec.group.len + spec.client_host.len + spec.topics.len);
    /* The import may outlive its first request, so it copies what it borrowed from that. */
    uint8_t *texts = (uint8_t *)(wait + 1);
    struct span *spans[] = {&spec.group, &spec.client_host, &spec.topics};
    for (size_t i = 0; i < sizeof spans / sizeof *spans; i++) {
        if (spans[i]->len > 0) {
            memcpy(texts, spans[i]->data, spans[i]->len);
        }
        spans[i]->data = texts;
        texts += spans[i]->len;
    }
    if (spec.principal != NULL) {
        principal_hold(spec.principal);
    }

    spec.number = ++waits->last_number;
    *wait = (struct import_wait){.spec = spec, .queue = queue, .is_open = true};
    request_list_init(&wait->requests);
    deadline_init(&wait->due, expire);
    sorted_array_put(&waits->by_number[queue], spec.number, wait);
    table_put(&waits->open, hash_of(&spec), wait);
    return wait;
}

/* Called for an import's first request. Rewinds the cursor, which skips imports without any. */
static void enqueue(struct coordinator *c, struct import_wait *wait)
{
    struct import_waits *waits = c->import_waits;
    uint64_t *cursor = &waits->cursors[wait->queue];
    *cursor = min(*cursor, wait->spec.number);
    restart_timeout(c, wait, c->now_ms);
    waits->observer.import_queued(waits->observer.ctx);
}

void import_waits_add(struct coordinator *c,
                      struct request *req,
                      enum import_kind kind,
                      struct span group,
                      struct span topics)
{
    struct import_waits *waits = c->import_waits;
    if (!import_waits_has_observer(c)) {
        effects_log(&c->effects, EFFECT_WARN,
                    "group_needs_gateway group=%s advice=\"set gateway.bootstrap.servers on every "
                    "node, or run rosterctl gateway forget\"",
                    effect_text(&c->effects, group));
        resume_request(c, req, kind, IMPORT_FAILED);
        return;
    }

    struct import_spec spec = {.kind = kind,
                               .group = group,
                               .principal = req->principal,
                               .client_host = req->client_host,
                               .topics = topics};
    if (req->api_key == REQUEST_GROUP_MOVE) {
        const struct group_move_request *move = req->body;
        spec.start = move->start;
    }
    /* Requests that need the same work share one import. */
    struct import_wait *wait = find_open(waits, spec);
    enum import_queue queue = wait != NULL ? wait->queue : queue_of(c, kind, group);

    uint64_t account = principal_account(req->principal, req->client_host);
    bool is_queue_full = !fair_share_admits(&waits->requests[queue], account, LIMIT_IMPORT_WAITERS);
    bool has_timed_out = c->now_ms - req->arrived_ms >= LIMIT_IMPORT_TOTAL_MS;
    if (is_queue_full || has_timed_out) {
        resume_request(c, req, kind, IMPORT_FAILED);
        return;
    }

    if (wait == NULL) {
        wait = wait_new(c, spec, queue);
    }
    if (wait->requests.count == 0) {
        enqueue(c, wait);
    }
    fair_share_add_request(&waits->requests[queue], &req->share, account);
    request_list_push(&wait->requests, req);

    /* This is the retry of a move that has ended since the previous request timed out. */
    if (wait->has_result) {
        import_waits_finish(c, wait->spec.number, wait->outcome == IMPORT_FAILED,
                            buf_span(&wait->message));
    }
}

static struct import_wait *next_waiting(struct import_waits *waits, enum import_queue queue)
{
    struct import_wait *wait;
    while ((wait = sorted_array_next(&waits->by_number[queue], &waits->cursors[queue])) != NULL) {
        if (!wait->is_started && wait->requests.count > 0) {
            return wait;
        }
    }
    return NULL;
}

/* Whether the result also holds for requests that arrive after the import has started. */
static bool has_lasting_result(const struct import_wait *wait)
{
    return wait->spec.kind == IMPORT_GROUP || wait->spec.kind == IMPORT_ADOPT || is_move(wait);
}

bool import_waits_next(struct coordinator *c,
                       enum import_queue queue,
                       int64_t now_ms,
                       struct import_spec *spec)
{
    struct import_waits *waits = c->import_waits;
    struct import_wait *wait = next_waiting(waits, queue);
    if (wait == NULL) {
        return false;
    }
    if (!has_lasting_result(wait)) {
        close_to_joiners(waits, wait);
    }
    wait->is_started = true;
    restart_timeout(c, wait, now_ms); /* queueing may have used up the timeout */
    *spec = wait->spec;
    return true;
}

/* Responds to the requests of a move with the reason for its rejection, or with a warning. */
static void respond_with_message(struct coordinator *c,
                                 struct import_wait *wait,
                                 enum import_outcome outcome,
                                 struct span message)
{
    int16_t error = outcome == IMPORT_FAILED ? KAFKA_POLICY_VIOLATION : KAFKA_NONE;
    struct request *req;
    while ((req = pop_request(c, wait)) != NULL) {
        struct request_error *response = req->handler->error(req, error);
        response->text = arena_copy(req->arena, message);
        response_send(c, req, response);
    }
}

/* For a group that is Kafka's by now. The import check sees that, and redirects each request. */
static void redirect_requests(struct coordinator *c, struct import_wait *wait)
{
    struct request *req;
    while ((req = pop_request(c, wait)) != NULL) {
        request_dispatch(c, req);
    }
}

/* A rejection, or the success of a dry run, is kept for the client's next request. The success of a
 * move is not kept: another move could undo it, and repeating it needs no request to Kafka. */
static bool should_keep_result(const struct import_wait *wait,
                               enum import_outcome outcome,
                               struct span message)
{
    if (!is_move(wait) || wait->requests.count > 0) {
        return false;
    }
    if (outcome == IMPORT_FAILED) {
        return message.len > 0;
    }
    return is_dry_run(wait);
}

static void finish(struct coordinator *c,
                   struct import_wait *wait,
                   enum import_outcome outcome,
                   struct span message)
{
    wait->outcome = outcome;
    wait->has_result = should_keep_result(wait, outcome, message);
    if (wait->has_result) {
        if (message.len > 0) {
            buf_append(&wait->message, message.data, message.len);
        }
        return;
    }

    /* end() has no message, and lets clients retry a failure. These requests need more. */
    if (is_move(wait)) {
        if (message.len > 0) {
            respond_with_message(c, wait, outcome, message);
        }
    } else if (outcome == IMPORT_FAILED && group_routes_is_upstream(c->state, wait->spec.group)) {
        redirect_requests(c, wait);
    }

    if (outcome == IMPORT_FAILED && wait->spec.kind != IMPORT_CONFLICT_CHECK) {
        /* A request for a single group fails as a whole instead. */
        set_results(wait, IMPORT_RESULT_FAILED, /* groups_min */ 2);
    } else if (wait->spec.kind == IMPORT_DELETE &&
               state_group(c->state, wait->spec.group) != NULL) {
        set_results(wait, IMPORT_RESULT_DELETED, /* groups_min */ 1);
    }
    end(c, wait, outcome);
}

void import_waits_finish(struct coordinator *c,
                         uint64_t number,
                         bool has_failed,
                         struct span message)
{
    /* An import that has timed out is in no queue any more. */
    for (int queue = 0; queue < IMPORT_QUEUES; queue++) {
        struct import_wait *wait = sorted_array_find(&c->import_waits->by_number[queue], number);
        if (wait != NULL) {
            finish(c, wait, has_failed ? IMPORT_FAILED : IMPORT_SUCCEEDED, message);
        }
    }
}

void import_waits_imported(struct coordinator *c, const struct group *group)
{
    struct import_wait *wait = find_open(
        c->import_waits,
        (struct import_spec){.kind = IMPORT_GROUP, .group = group->name, .topics = SPAN_EMPTY});
    if (wait != NULL) {
        end(c, wait, IMPORT_SUCCEEDED);
    }
}

int64_t import_waits_longest_queue(const struct coordinator *c)
{
    int64_t longest = 0;
    for (int queue = 0; queue < IMPORT_QUEUES; queue++) {
        longest = max(longest, c->import_waits->requests[queue].used);
    }
    return longest;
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
        struct import_wait *wait;
        while ((wait = sorted_array_next(&c->import_waits->by_number[queue], &at)) != NULL) {
            end(c, wait, IMPORT_FAILED);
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
