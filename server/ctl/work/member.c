#include "server/ctl/work/member.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/ctl/client/kafka_port.h"
#include "server/ctl/work/log_dedup.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/entropy.h"
#include "server/system/log/log.h"

enum { REJECTED_PAUSE_MS = 500, PROBE_MS = 2000 };
enum {
    STATUS_NONE = 0, /* no leader has responded */
    STATUS_UNAUTHORIZED = 401,
    STATUS_FORBIDDEN = 403,
    STATUS_NOT_FOUND = 404,
    STATUS_REQUEST_TIMEOUT = 408,
    STATUS_CONFLICT = 409,
    STATUS_GONE = 410,
    STATUS_MISDIRECTED = 421,
    STATUS_TOO_MANY_REQUESTS = 429
};

static const char topic_hint[] =
    " advice=\"create it with rosterctl topic create or rosterctl shard create\"";
static struct log_dedup error_log;

/* A random UUID. The fixed bits are its version, 4, and its variant (RFC 9562). */
static void generate_secret(char secret[sizeof WORKER_SECRET_FORM])
{
    uint16_t words[8];
    entropy_fill(words, sizeof words);
    snprintf(secret, sizeof WORKER_SECRET_FORM, "%04x%04x-%04x-4%03x-%04x-%04x%04x%04x", words[0],
             words[1], words[2], words[3] & 0xfff, (words[4] & 0x3fff) | 0x8000, words[5], words[6],
             words[7]);
}

void member_init(struct worker *worker)
{
    struct work_member *member = &worker->member;
    char secret[sizeof WORKER_SECRET_FORM];
    char tail[64];
    bool must_create_shard = worker->options.single != NULL;
    *member = (struct work_member){.state = must_create_shard ? MEMBER_CREATING : MEMBER_ACTIVE};
    generate_secret(secret);
    snprintf(tail, sizeof tail, "/members/%s", secret);
    ensure(worker_id_derive(span_from_cstr(secret), member->id));
    member->path = transport_path("/v1/groups/", worker->options.group, tail);
}

void member_close(struct worker *worker)
{
    assignment_clear(worker);
    standby_close(&worker->standby);
    watchdog_stop(&worker->watchdog);
    worker->lease = (struct lease){0};
    worker->is_disconnected = false;
    free(worker->member.path);
}

void member_crash(struct worker *worker)
{
    struct work_member *member = &worker->member;
    bool is_staying = member->state == MEMBER_ACTIVE && !shutdown_has_begun(&worker->shutdown);
    if (member->has_joined && is_staying && !member->has_crashed) {
        member->has_crashed = true;
        log_event(LOG_LEVEL_WARN, "crashed group=%s member=%s effect=\"%s\"", worker->options.group,
                  member->id, "the worker leaves, so that others can take over its shards");
    }
}

/* ---- Responses ---- */

static bool has_error(const struct transport_response *response, const char *name)
{
    const char *error = json_string_value(json_object_get(response->body, "error"));
    return error != NULL && strcmp(error, name) == 0;
}

static bool is_assignment(const struct transport_response *response)
{
    return json_is_integer(json_object_get(response->body, "version")) &&
           json_is_integer(json_object_get(response->body, "valid_ms"));
}

static bool is_shard(const struct transport_response *response)
{
    return json_is_integer(json_object_get(response->body, "partition"));
}

/* Whether --bootstrap names another port than that for workers. This may block for a probe, but
 * only before the first join, when no command runs. */
static bool detect_wrong_port(const struct worker *worker,
                              const struct transport_response *response)
{
    if (worker->has_ever_joined) {
        return false;
    }
    if (response->status == STATUS_NOT_FOUND) {
        return !has_error(response, "UNKNOWN_TOPIC_OR_PARTITION");
    }
    if (!response->was_closed) {
        return false;
    }
    return kafka_port_responds(response->node, PROBE_MS);
}

static bool is_retriable(const struct worker *worker, long status)
{
    switch (status) {
        case STATUS_NOT_FOUND:
        case STATUS_REQUEST_TIMEOUT:
        case STATUS_CONFLICT:
        case STATUS_TOO_MANY_REQUESTS:
            return true;
        case STATUS_UNAUTHORIZED:
        case STATUS_FORBIDDEN:
            /* Credentials and ACLs that have worked may be in the middle of a rotation. */
            return worker->has_ever_joined;
        case STATUS_MISDIRECTED:
            /* A node of another cluster may have taken the address. */
            return worker->has_ever_joined;
        default:
            return false;
    }
}

static void handle_error(struct worker *worker, const struct transport_response *response)
{
    struct work_member *member = &worker->member;
    const char *group = worker->options.group;
    long status = response->status;
    if (is_retriable(worker, status)) {
        log_dedup_warn(&error_log, clock_boottime_ms(),
                       "waiting group=%s status=%ld reason=\"%s\"%s", group, status,
                       response->message, status == STATUS_NOT_FOUND ? topic_hint : "");
        member->retry_at_ms += REJECTED_PAUSE_MS;
        return;
    }

    /* Any other error ends the membership. Only after a plain 410 does the worker join again. */
    member->state = MEMBER_FENCED;
    assignment_revoke(worker);
    if (status == STATUS_GONE && has_error(response, "FENCED_INSTANCE_ID")) {
        log_event(LOG_LEVEL_ERROR, "name_taken group=%s reason=\"%s\" advice=\"%s\"", group,
                  response->message, "give each running worker its own --name");
        shutdown_begin(worker, WORK_REJECTED, "name_taken");
    } else if (status == STATUS_GONE) {
        log_event(LOG_LEVEL_WARN, "fenced group=%s member=%s reason=\"%s\"", group, member->id,
                  response->message);
    } else {
        log_event(LOG_LEVEL_ERROR, "rejected group=%s status=%ld reason=\"%s\"", group, status,
                  response->message);
        shutdown_begin(worker, WORK_REJECTED, "rejected");
    }
}

static void handle_heartbeat(struct worker *worker, json_t *response)
{
    struct work_member *member = &worker->member;
    if (!member->has_joined) {
        log_event(LOG_LEVEL_INFO, "joined group=%s member=%s", worker->options.group, member->id);
    }
    member->has_joined = true;
    worker->has_ever_joined = true;

    /* Later joins name this cluster, so that a replacement notices the lost offsets. */
    if (json_is_true(json_object_get(response, "has_offsets"))) {
        json_decref(worker->former_cluster);
        worker->former_cluster = json_incref(json_object_get(response, "cluster"));
    }
    worker->stats.heartbeats++;
    log_dedup_reset(&error_log);

    /* assignment_apply() reads the new lease, but the version that the heartbeat had. */
    worker_renew(worker, member->sent_ms,
                 json_integer_value(json_object_get(response, "valid_ms")));
    assignment_apply(worker, response);
    member->version = json_integer_value(json_object_get(response, "version"));
    if (member->is_draining && json_is_true(json_object_get(response, "drained"))) {
        shutdown_begin(worker, EXIT_SUCCESS, "drained");
    }
}

/* A member that stays FENCED sends another heartbeat, until its lease expires. */
static void handle_final_commit(struct worker *worker, long status)
{
    if (is_retriable(worker, status)) {
        worker->member.retry_at_ms += REJECTED_PAUSE_MS;
    } else if (status == STATUS_GONE) {
        bool is_all_saved = assignment_ack_final(worker);
        if (is_all_saved) {
            worker->member.state = MEMBER_LEAVING;
        }
    } else if (status != STATUS_NONE) {
        worker->member.state = MEMBER_LEAVING;
    }
}

static void handle_leave(struct worker *worker, const struct transport_response *response)
{
    struct work_member *member = &worker->member;
    if (!member->has_failed) {
        log_event(LOG_LEVEL_INFO, "left group=%s member=%s", worker->options.group, member->id);
    } else if (member->has_joined) {
        /* The member may still hold shards, so the request is repeated. */
        if (response->status != STATUS_NONE) {
            member->retry_at_ms += REJECTED_PAUSE_MS;
        }
        return;
    }
    if (shutdown_has_begun(&worker->shutdown)) {
        member->state = MEMBER_LEFT;
    } else {
        /* The member was fenced or has crashed, and the worker goes on as a new one. */
        bool has_crashed = member->has_crashed;
        member_close(worker);
        member_init(worker);
        member->follows_crash = has_crashed;
        member->awaits_process = has_crashed;
        member->retry_at_ms = clock_boottime_ms() + REJECTED_PAUSE_MS;
    }
}

static void on_response(void *ctx, const struct transport_response *response)
{
    struct worker *worker = ctx;
    struct work_member *member = &worker->member;
    worker_note_news(worker, WORKER_NEWS_URGENT);
    member->is_in_flight = false;
    member->has_failed = response->status / 100 != 2;
    bool is_heartbeat = member->state != MEMBER_LEAVING && member->state != MEMBER_CREATING;
    if (member->has_failed && is_heartbeat) {
        worker->stats.request_failures++;
    }
    member->retry_at_ms = clock_boottime_ms() + response->pause_ms;

    /* A worker that may not create its shard joins anyway, since another user may create it. */
    bool may_join = !member->has_failed || response->status == STATUS_FORBIDDEN;
    if (member->state == MEMBER_LEAVING) {
        handle_leave(worker, response);
    } else if (member->state == MEMBER_FENCED) {
        handle_final_commit(worker, response->status);
    } else if (detect_wrong_port(worker, response)) {
        log_event(LOG_LEVEL_ERROR,
                  "wrong_port node=%s advice=\"rosterctl work needs the port for workers "
                  "(workers.listen, by default %d)\"",
                  nodes_address(response->node), OPTIONS_PORT);
        shutdown_begin(worker, WORK_USAGE, "wrong_port");
    } else if (member->state == MEMBER_CREATING && may_join) {
        member->state = MEMBER_ACTIVE;
    } else if (!member->has_failed) {
        handle_heartbeat(worker, response->body);
    } else if (response->status != STATUS_NONE) {
        handle_error(worker, response);
    }
}

/* ---- Requests ---- */

static void send_request(struct worker *worker,
                         struct transport_request request,
                         enum assignment_urgency urgency)
{
    worker->member.is_in_flight = true;
    worker->member.urgency = urgency;
    request.done = on_response;
    request.ctx = worker;
    transport_send(worker->transport, &request);
}

static void create_shard(struct worker *worker)
{
    char *path = transport_path("/v1/topics/", worker->options.topics[0], "/shards/leader");
    json_t *body = json_object();
    send_request(worker,
                 (struct transport_request){.method = "PUT",
                                            .path = path,
                                            .body = body,
                                            .needs_confirmed_address = true,
                                            .is_valid = is_shard},
                 ASSIGNMENT_URGENT);
    json_decref(body);
    free(path);
}

static void leave(struct worker *worker)
{
    char *path;
    bool comes_back = worker->shutdown.reserves_shards && worker->shutdown.status == EXIT_SUCCESS;
    if (worker->member.has_crashed) {
        /* A reservation would keep the standbys from taking over. */
        ensure(asprintf(&path, "%s?cause=crash", worker->member.path) > 0);
    } else {
        ensure(asprintf(&path, "%s?restart_timeout_ms=%lld", worker->member.path,
                        comes_back ? (long long)worker->options.restart_timeout_ms : 0) > 0);
    }
    worker->member.state = MEMBER_LEAVING;
    send_request(worker,
                 (struct transport_request){
                     .method = "DELETE", .path = path, .is_valid = transport_is_no_content},
                 ASSIGNMENT_URGENT);
    free(path);
}

static void set_if_given(json_t *body, const char *name, const char *option)
{
    if (option != NULL) {
        json_object_set_new(body, name, json_string(option));
    }
}

static json_t *array_of(const char *const *texts, size_t count)
{
    json_t *array = json_array();
    for (size_t i = 0; i < count; i++) {
        json_array_append_new(array, json_string(texts[i]));
    }
    return array;
}

/* The fields that only a heartbeat with version 0 has. */
static json_t *join_request(const struct worker *worker)
{
    const struct options *options = &worker->options;

    /* A release may have to wait for a cron run, then for the command to stop, and then for a
     * heartbeat to get through. */
    json_int_t release_timeout_ms = options->run_timeout_ms + options->stop_timeout_ms +
                                    SHUTDOWN_RELEASE_MS + options->session_timeout_ms;
    char host[HOST_NAME_MAX + 1] = "";
    gethostname(host, sizeof host - 1);
    json_t *body = json_object();
    json_object_set_new(body, "topics", array_of(options->topics, options->topics_count));
    json_object_set_new(body, "session_timeout_ms", json_integer(options->session_timeout_ms));
    if (options_has_handover_limit(options)) {
        json_object_set_new(body, "release_timeout_ms", json_integer(release_timeout_ms));
    }
    json_object_set_new(body, "capacity", json_integer(options->capacity));
    set_if_given(body, "address", options->address);
    set_if_given(body, "name", options->name);
    set_if_given(body, "rack", options->rack);
    if (options->labels_count > 0) { /* older nodes reject the field */
        json_object_set_new(body, "labels", array_of(options->labels, options->labels_count));
    }
    set_if_given(body, "start_from", options->start_from);
    json_object_set_new(body, "process", json_sprintf("%s:%d", host, (int)getpid()));
    if (options_has_warm_up(options)) {
        json_object_set_new(body, "prepare_timeout_ms", json_integer(options->prepare_timeout_ms));
    }

    /* A worker that comes back must not fence a replacement that has taken its name. */
    if (worker->has_ever_joined) {
        json_object_set_new(body, "rejoin", json_true());
    }
    if (worker->former_cluster != NULL) {
        json_object_set(body, "former_cluster", worker->former_cluster);
    }
    return body;
}

/* How long the leader may hold back its response. */
static int64_t long_poll_ms(const struct worker *worker,
                            enum assignment_urgency urgency,
                            int64_t now_ms)
{
    if (urgency == ASSIGNMENT_URGENT || worker->member.has_failed) {
        return 0;
    }
    /* A quarter of the remaining lease leaves time to detect an unresponsive node, and to find the
     * next leader. */
    int64_t wait_ms = max((worker->lease.term_at_ms - now_ms) / 4, 0);
    if (urgency == ASSIGNMENT_NEW_OFFSETS) {
        return min(wait_ms, worker->options.commit_interval_ms);
    }
    return wait_ms;
}

static void send_heartbeat(struct worker *worker, enum assignment_urgency urgency, int64_t now_ms)
{
    struct work_member *member = &worker->member;
    const struct options *options = &worker->options;
    int64_t wait_ms = long_poll_ms(worker, urgency, now_ms);
    if (urgency != ASSIGNMENT_UNCHANGED) {
        member->commit_at_ms = now_ms + options->commit_interval_ms;
    }
    if (now_ms >= worker->lease.kill_at_ms) {
        /* The response to version 0 needs a majority, so a deposed leader cannot give it. */
        member->version = 0;
    }

    json_t *body = member->version == 0 ? join_request(worker) : json_object();
    json_object_set_new(body, "version", json_integer(member->version));
    json_object_set_new(body, "wait_ms", json_integer(wait_ms));
    member->is_stopping = shutdown_has_begun(&worker->shutdown);
    member->is_draining = worker->shutdown.has_drain;
    /* "leaving" would give away the shards that --restart-timeout is to reserve. It would also
     * spare those of a crash their strikes. */
    bool keeps_shards = worker->shutdown.reserves_shards || member->has_crashed;
    bool is_leaving = member->is_stopping && !keeps_shards;
    json_object_set_new(body, "leaving", json_boolean(is_leaving));
    if (member->is_draining) {
        json_object_set_new(body, "draining", json_true());
    }
    assignment_report(worker, body);
    standby_report(worker, body, now_ms);

    member->sent_ms = now_ms; /* the lease will count from here */
    struct transport_request request = {.method = "PUT",
                                        .path = member->path,
                                        .body = body,
                                        .wait_ms = wait_ms,
                                        .needs_confirmed_address = member->version == 0,
                                        .is_valid = is_assignment};
    /* Without a long poll the response comes at once, so nothing needs to supersede the request. */
    send_request(worker, request, wait_ms == 0 ? ASSIGNMENT_URGENT : urgency);
    json_decref(body);
}

/* Leaving frees the shards at once, so no work may run. Loads and discards own no shard. */
static bool can_leave(const struct worker *worker)
{
    bool is_fenced = worker->member.state >= MEMBER_FENCED;
    bool is_forced = is_fenced || worker->member.has_crashed;
    for (const struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        if (task->kind != TASK_WORK) {
            continue;
        }
        /* A fenced member saves its offsets in a last step of its own: see member_tick(). */
        bool awaits_commit = task_is_unsaved(task) && !is_fenced;
        /* A release hands a shard over sooner than the DELETE. */
        bool awaits_leader = worker->shutdown.state == SHUTDOWN_AWAITING_LEADER;
        bool owes_release = (awaits_leader || !assignment_has(task)) && !is_forced;
        if (!task_is_over(task) || awaits_commit || owes_release) {
            return false;
        }
    }
    return shutdown_has_begun(&worker->shutdown) || is_forced;
}

int64_t member_tick(struct worker *worker, int64_t now_ms)
{
    struct work_member *member = &worker->member;
    if (member->state == MEMBER_LEFT) {
        return INT64_MAX;
    }
    bool leaves = can_leave(worker);
    /* A process that cannot start again would only take shards from workers that can serve them. */
    member->awaits_process &= !shared_process_is_available(worker);
    if (member->awaits_process && !leaves) {
        return INT64_MAX;
    }
    bool begins_drain = worker->shutdown.has_drain && !member->is_draining;
    bool begins_leave = worker->shutdown.state == SHUTDOWN_AWAITING_LEADER && !member->is_stopping;
    enum assignment_urgency urgency = ASSIGNMENT_URGENT;
    if (!leaves && !begins_drain && !begins_leave && !member->has_crashed) {
        urgency = assignment_urgency(worker);
    }

    /* Only something more urgent supersedes a request, and new offsets do so at most once per
     * --commit-interval. A shutdown does not wait for a join that waits for DNS. */
    bool cancels_join = leaves && transport_is_held_back(worker->transport);
    if (member->is_in_flight && urgency <= member->urgency && !cancels_join) {
        return INT64_MAX;
    }

    bool supersedes_for_offsets = member->is_in_flight && urgency == ASSIGNMENT_NEW_OFFSETS;
    int64_t due_ms = supersedes_for_offsets ? member->commit_at_ms : member->retry_at_ms;
    if (now_ms < due_ms) {
        return due_ms;
    }

    /* The offsets of a fenced member are accepted until its lease expires. */
    bool may_still_commit = member->state == MEMBER_FENCED && now_ms < worker->lease.kill_at_ms;
    if (leaves && may_still_commit) {
        send_heartbeat(worker, urgency, now_ms);
    } else if (leaves) {
        /* The next member begins without runs. A crash has ended them all. */
        if (shutdown_has_begun(&worker->shutdown) || worker_is_idle(worker) ||
            member->has_crashed) {
            leave(worker);
        }
    } else if (member->state == MEMBER_CREATING) {
        create_shard(worker);
    } else if (member->state == MEMBER_ACTIVE) {
        send_heartbeat(worker, urgency, now_ms);
    }
    return INT64_MAX;
}
