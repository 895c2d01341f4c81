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
    STATUS_UNAUTHORIZED = 401,
    STATUS_FORBIDDEN = 403,
    STATUS_NOT_FOUND = 404,
    STATUS_REQUEST_TIMEOUT = 408,
    STATUS_CONFLICT = 409,
    STATUS_GONE = 410,
    STATUS_TOO_MANY_REQUESTS = 429
};

static const char topic_hint[] =
    " hint=\"create it with rosterctl topic create or rosterctl shard create\"";
static struct log_dedup error_log;

void member_init(struct worker *worker)
{
    struct work_member *member = &worker->member;
    uint16_t r[8];
    char secret[sizeof WORKER_SECRET_FORM];
    char tail[64];
    *member = (struct work_member){.state = worker->options.single != NULL ? MEMBER_CREATING
                                                                           : MEMBER_ACTIVE};
    entropy_fill(r, sizeof r);
    snprintf(secret, sizeof secret, "%04x%04x-%04x-4%03x-%04x-%04x%04x%04x", r[0], r[1], r[2],
             r[3] & 0xfff, (r[4] & 0x3fff) | 0x8000, r[5], r[6], r[7]);
    snprintf(tail, sizeof tail, "/members/%s", secret);
    ensure(worker_id_derive(span_from_cstr(secret), member->id));
    member->path = transport_path("/v1/groups/", worker->options.group, tail);
}

void member_close(struct worker *worker)
{
    assignment_clear(worker);
    watchdog_stop(&worker->watchdog);
    worker->lease = (struct lease){0};
    worker->is_disconnected = false;
    free(worker->member.path);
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

static bool is_wrong_port(const struct transport_response *response)
{
    if (response->status == STATUS_NOT_FOUND) {
        return !has_error(response, "UNKNOWN_TOPIC_OR_PARTITION");
    }
    return response->was_closed && kafka_port_responds(response->node, PROBE_MS);
}

static bool is_retriable(const struct worker *worker, long status)
{
    /* Credentials and ACLs that have worked may be in the middle of a rotation. */
    return status == STATUS_NOT_FOUND || status == STATUS_REQUEST_TIMEOUT ||
           status == STATUS_CONFLICT || status == STATUS_TOO_MANY_REQUESTS ||
           ((status == STATUS_UNAUTHORIZED || status == STATUS_FORBIDDEN) &&
            worker->has_ever_joined);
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
    member->state = MEMBER_FENCED;
    assignment_revoke(worker);
    if (status == STATUS_GONE && has_error(response, "FENCED_INSTANCE_ID")) {
        log_event(LOG_LEVEL_ERROR, "name_taken group=%s reason=\"%s\" hint=\"%s\"", group,
                  response->message, "give each running worker its own --name");
        worker_shutdown(worker, WORK_REJECTED, "name_taken");
    } else if (status == STATUS_GONE) {
        log_event(LOG_LEVEL_WARN, "fenced group=%s member=%s reason=\"%s\"", group, member->id,
                  response->message);
    } else {
        log_event(LOG_LEVEL_ERROR, "rejected group=%s status=%ld reason=\"%s\"", group, status,
                  response->message);
        worker_shutdown(worker, WORK_REJECTED, "rejected");
    }
}

static void handle_heartbeat(struct worker *worker, json_t *response)
{
    struct work_member *member = &worker->member;
    if (!member->has_joined) {
        log_event(LOG_LEVEL_INFO, "joined group=%s member=%s", worker->options.group, member->id);
    }
    member->has_joined = worker->has_ever_joined = true;
    if (json_is_true(json_object_get(response, "has_offsets"))) {
        json_decref(worker->former_cluster);
        worker->former_cluster = json_incref(json_object_get(response, "cluster"));
    }
    worker->stats.heartbeats++;
    log_dedup_reset(&error_log);
    assignment_apply(worker, response);
    member->version = json_integer_value(json_object_get(response, "version"));
    worker_renew(worker, member->sent_ms,
                 json_integer_value(json_object_get(response, "valid_ms")));
    if (member->is_draining && json_is_true(json_object_get(response, "drained"))) {
        worker_shutdown(worker, EXIT_SUCCESS, "drained");
    }
}

/* A member that stays FENCED sends another heartbeat, until its lease expires. */
static void handle_final_commit(struct worker *worker, long status)
{
    if (is_retriable(worker, status)) {
        worker->member.retry_at_ms += REJECTED_PAUSE_MS;
    } else if (status == STATUS_GONE ? assignment_ack_final(worker) : status != 0) {
        worker->member.state = MEMBER_LEAVING;
    }
}

static void handle_leave(struct worker *worker, const struct transport_response *response)
{
    struct work_member *member = &worker->member;
    if (!member->has_failed) {
        log_event(LOG_LEVEL_INFO, "left group=%s member=%s", worker->options.group, member->id);
    } else if (member->has_joined) {
        member->retry_at_ms += response->status == 0 ? 0 : REJECTED_PAUSE_MS;
        return;
    }
    worker->is_over = worker->is_stopping;
    if (!worker->is_over) {
        member_close(worker);
        member_init(worker);
        member->retry_at_ms = clock_boottime_ms() + REJECTED_PAUSE_MS;
    }
}

static void on_response(void *ctx, const struct transport_response *response)
{
    struct worker *worker = ctx;
    struct work_member *member = &worker->member;
    member->is_in_flight = false;
    member->has_failed = response->status / 100 != 2;
    worker->stats.request_failures += member->has_failed;
    member->retry_at_ms = clock_boottime_ms() + response->pause_ms;
    if (member->state == MEMBER_LEAVING) {
        handle_leave(worker, response);
    } else if (member->state == MEMBER_FENCED) {
        handle_final_commit(worker, response->status);
    } else if (!worker->has_ever_joined && is_wrong_port(response)) {
        log_event(LOG_LEVEL_ERROR,
                  "wrong_port node=%s hint=\"rosterctl work needs the port for workers "
                  "(workers.listen, by default %d)\"",
                  nodes_address(response->node), OPTIONS_PORT);
        worker_shutdown(worker, WORK_USAGE, "wrong_port");
    } else if (member->state == MEMBER_CREATING &&
               (!member->has_failed || response->status == STATUS_FORBIDDEN)) {
        member->state = MEMBER_ACTIVE; /* another user may create the shard */
    } else if (!member->has_failed) {
        handle_heartbeat(worker, response->body);
    } else if (response->status != 0) {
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
                 (struct transport_request){
                     .method = "PUT", .path = path, .body = body, .is_valid = is_shard},
                 ASSIGNMENT_URGENT);
    json_decref(body);
    free(path);
}

static void leave(struct worker *worker)
{
    char *path;
    bool comes_back = worker->is_stopping && worker->status == EXIT_SUCCESS;
    ensure(asprintf(&path, "%s?back_ms=%lld", worker->member.path,
                    comes_back ? (long long)worker->options.back_ms : 0) > 0);
    worker->member.state = MEMBER_LEAVING;
    send_request(worker,
                 (struct transport_request){
                     .method = "DELETE", .path = path, .is_valid = transport_is_no_content},
                 ASSIGNMENT_URGENT);
    free(path);
}

static json_t *join_request(const struct options *options)
{
    json_t *topics = json_array();
    for (size_t i = 0; i < options->topics_count; i++) {
        json_array_append_new(topics, json_string(options->topics[i]));
    }
    json_int_t release_ms = options->run_timeout_ms + options->stop_timeout_ms + WORKER_RELEASE_MS +
                            options->session_ms;
    char host[HOST_NAME_MAX + 1] = "";
    gethostname(host, sizeof host - 1);
    return json_pack("{so sI sI sI ss* ss* ss* ss* so* so*}", "topics", topics, "session_ms",
                     (json_int_t)options->session_ms, "release_ms", release_ms, "capacity",
                     (json_int_t)options->capacity, "address", options->address, "name",
                     options->name, "rack", options->rack, "start", options->start, "process",
                     json_sprintf("%s:%d", host, (int)getpid()), "prepare_ms",
                     options->prepare == NULL ? NULL : json_integer(options->prepare_ms));
}

static void send_heartbeat(struct worker *worker, enum assignment_urgency urgency, int64_t now_ms)
{
    struct work_member *member = &worker->member;
    const struct options *options = &worker->options;
    /* Long-poll for a quarter of the remaining lease. That leaves time to detect an unresponsive
     * node and to find the next leader. */
    int64_t wait_ms = (worker->lease.term_at_ms - now_ms) / 4;
    if (urgency == ASSIGNMENT_URGENT || member->has_failed || wait_ms < 0) {
        wait_ms = 0;
    }
    if (urgency != ASSIGNMENT_UNCHANGED) {
        wait_ms = min(wait_ms, options->commit_interval_ms);
        member->commit_at_ms = now_ms + options->commit_interval_ms;
    }
    if (now_ms >= worker->lease.kill_at_ms) {
        /* The response to version 0 needs a majority, so a deposed leader cannot give it. */
        member->version = 0;
    }
    json_t *body = member->version == 0 ? join_request(options) : json_object();
    if (member->version == 0 && worker->has_ever_joined) {
        json_object_set_new(body, "rejoin", json_true());
    }
    if (member->version == 0 && worker->former_cluster != NULL) {
        json_object_set(body, "former_cluster", worker->former_cluster);
    }
    json_object_set_new(body, "version", json_integer(member->version));
    json_object_set_new(body, "wait_ms", json_integer(wait_ms));
    json_object_set_new(body, "leaving",
                        json_boolean(worker->is_stopping && options->back_ms == 0));
    member->is_draining = worker->drain_end_ms != 0;
    if (member->is_draining) {
        json_object_set_new(body, "draining", json_true());
    }
    assignment_report(worker, body);
    member->sent_ms = now_ms;
    struct transport_request request = {.method = "PUT",
                                        .path = member->path,
                                        .body = body,
                                        .wait_ms = wait_ms,
                                        .is_valid = is_assignment};
    send_request(worker, request, wait_ms == 0 ? ASSIGNMENT_URGENT : urgency);
    json_decref(body);
}

static bool can_leave(const struct worker *worker)
{
    bool is_fenced = worker->member.state >= MEMBER_FENCED;
    for (const struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        if (!task_is_over(task) || (task_is_unsaved(task) && !is_fenced)) {
            return false;
        }
    }
    return is_fenced || worker->is_stopping;
}

int64_t member_tick(struct worker *worker, int64_t now_ms)
{
    struct work_member *member = &worker->member;
    bool leaves = can_leave(worker);
    bool begins_drain = worker->drain_end_ms != 0 && !member->is_draining;
    enum assignment_urgency urgency =
        leaves || begins_drain ? ASSIGNMENT_URGENT : assignment_urgency(worker);
    if (member->is_in_flight && urgency <= member->urgency) {
        return INT64_MAX;
    }
    int64_t due_ms = member->is_in_flight && urgency == ASSIGNMENT_NEW_OFFSETS
                         ? member->commit_at_ms
                         : member->retry_at_ms;
    if (now_ms < due_ms) {
        return due_ms;
    }
    if (leaves && member->state == MEMBER_FENCED && now_ms < worker->lease.kill_at_ms) {
        send_heartbeat(worker, urgency, now_ms); /* offsets are accepted until the lease expires */
    } else if (leaves) {
        leave(worker);
    } else if (member->state == MEMBER_CREATING) {
        create_shard(worker);
    } else if (member->state == MEMBER_ACTIVE) {
        send_heartbeat(worker, urgency, now_ms);
    }
    return INT64_MAX;
}
