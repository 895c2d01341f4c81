#include "server/ctl/work/member.h"

#include <stdio.h>

#include "rpc/codec.h"
#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/ctl/work/assignment.h"
#include "server/ctl/work/versions.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/entropy.h"
#include "server/system/log.h"

/* A join may take long, since the coordinator may wait for the first assignment. Other heartbeats
 * only wait for a majority of the nodes. */
enum {
    JOIN_TIMEOUT_MS = 15000,
    BEAT_TIMEOUT_MIN_MS = 1000,
    BEAT_TIMEOUT_MAX_MS = 10000,
    INTERVAL_MS = 5000, /* between heartbeats, until the coordinator tells its own interval */
    RETRY_MS = 1000,    /* after an error that may pass */
};

enum { EPOCH_LEAVE = -1, EPOCH_LEAVE_STATIC = -2 };

static struct log_rate refusals;

void member_init(struct member *member)
{
    struct uuid id;
    entropy_fill(id.bytes, sizeof id.bytes);
    *member = (struct member){.interval_ms = INTERVAL_MS};
    uuid_format(id, member->id);
}

/* ---- Replies ---- */

static void take_epoch(struct worker *worker, int32_t epoch)
{
    struct member *member = &worker->member;
    if (member->epoch == 0) {
        log_event(LOG_LEVEL_INFO, "joined group=%s member=%s epoch=%d heartbeat_interval_ms=%lld",
                  worker->options.group, member->id, epoch, (long long)member->interval_ms);
    }
    if (member->epoch != epoch) {
        /* Only when a heartbeat names the new epoch does the coordinator assign more partitions. */
        member->beat_at_ms = 0;
    }
    member->epoch = epoch;
}

static void accept_beat(struct worker *worker,
                        const struct consumer_group_heartbeat_response *response,
                        int64_t sent_ms)
{
    struct member *member = &worker->member;
    if (response->heartbeat_interval_ms > 0) {
        member->interval_ms = response->heartbeat_interval_ms;
    }
    member->beat_at_ms = sent_ms + member->interval_ms;
    take_epoch(worker, response->member_epoch);
    worker_renew(worker, sent_ms);
    if (response->assignment != NULL) {
        assignment_take(worker, response);
    }
}

/* Whether trying again would not help. */
static bool is_final(int16_t error)
{
    switch (error) {
        case KAFKA_INVALID_GROUP_ID:
        case KAFKA_GROUP_AUTHORIZATION_FAILED:
        case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        case KAFKA_INVALID_REQUEST:
        case KAFKA_UNSUPPORTED_VERSION:
        case KAFKA_UNSUPPORTED_ASSIGNOR:
        case KAFKA_GROUP_ID_NOT_FOUND:
        case KAFKA_FENCED_INSTANCE_ID:
            return true;
        default:
            return false;
    }
}

static void refuse(struct worker *worker, int16_t error, struct span message)
{
    struct member *member = &worker->member;
    struct log_sentence text;
    const char *name = kafka_error_name(error);
    bool is_member = member->epoch > 0;
    if (error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS || error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
        error == KAFKA_NOT_COORDINATOR) {
        contact_lose(&worker->contact, name);
    } else if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_MEMBER_EPOCH ||
               (error == KAFKA_GROUP_ID_NOT_FOUND && is_member)) {
        worker_fence(worker, name);
    } else if (is_final(error)) {
        log_event(LOG_LEVEL_ERROR, "refused group=%s error=%s message=\"%s\"",
                  worker->options.group, name, log_sentence(&text, message));
        worker_fence(worker, name);
        member->is_known = false;
        worker_end(worker, WORK_REFUSED, name);
    } else {
        member->beat_at_ms = clock_boottime_ms() + RETRY_MS;
        log_limited(&refusals, LOG_LEVEL_WARN, "refused group=%s error=%s message=\"%s\"",
                    worker->options.group, name, log_sentence(&text, message));
    }
}

static void on_beaten(void *ctx, enum link_end end, const void *body)
{
    struct worker *worker = ctx;
    const struct consumer_group_heartbeat_response *response = body;
    int64_t sent_ms = worker->member.sent_ms;
    worker->member.sent_ms = 0;
    if (end != LINK_REPLY) {
        contact_lose(&worker->contact, end == LINK_TIMEOUT ? "no answer" : "connection lost");
    } else if (response->error_code == KAFKA_NONE) {
        accept_beat(worker, response, sent_ms);
    } else {
        refuse(worker, response->error_code, response->error_message);
    }
}

static void on_left(void *ctx, enum link_end end, const void *body)
{
    struct worker *worker = ctx;
    const struct consumer_group_heartbeat_response *response = body;
    worker->member.sent_ms = 0;
    if (end != LINK_REPLY) {
        contact_lose(&worker->contact, end == LINK_TIMEOUT ? "no answer" : "connection lost");
        return;
    }
    int16_t error = response->error_code;
    if (error == KAFKA_NONE || error == KAFKA_UNKNOWN_MEMBER_ID ||
        error == KAFKA_GROUP_ID_NOT_FOUND) {
        log_event(LOG_LEVEL_INFO, "left group=%s member=%s", worker->options.group,
                  worker->member.id);
        worker->member.is_known = false;
        worker->is_over = true;
    } else {
        refuse(worker, error, response->error_message);
    }
}

/* ---- Requests ---- */

static int64_t timeout_of(const struct worker *worker)
{
    int64_t ms = worker->contact.session_ms / 5;
    if (worker->member.epoch == 0) {
        return JOIN_TIMEOUT_MS;
    }
    ms = ms < BEAT_TIMEOUT_MIN_MS ? BEAT_TIMEOUT_MIN_MS : ms;
    return ms > BEAT_TIMEOUT_MAX_MS ? BEAT_TIMEOUT_MAX_MS : ms;
}

static void send_beat(struct worker *worker,
                      const struct consumer_group_heartbeat_request *request,
                      link_done *done)
{
    struct member *member = &worker->member;
    member->sent_ms = clock_boottime_ms();
    member->contact = worker->contact.losses;
    link_send(worker->contact.beats, &(struct link_request){
                                         .api_key = API_ConsumerGroupHeartbeat,
                                         .version = VERSION_CONSUMER_GROUP_HEARTBEAT,
                                         .body = request,
                                         .timeout_ms = timeout_of(worker),
                                         .done = done,
                                         .ctx = worker,
                                     });
}

static void fill_identity(const struct worker *worker,
                          int32_t epoch,
                          struct consumer_group_heartbeat_request *request)
{
    codec_set_defaults(consumer_group_heartbeat_request_schema(), request);
    request->group_id = span_from_cstr(worker->options.group);
    request->member_id = span_from_cstr(worker->member.id);
    request->instance_id = span_from_cstr(worker->options.instance_id);
    request->member_epoch = epoch;
}

static void beat(struct worker *worker)
{
    struct member *member = &worker->member;
    const struct options *options = &worker->options;
    struct consumer_group_heartbeat_request request;
    fill_identity(worker, member->epoch, &request);
    request.rack_id = span_from_cstr(options->rack);
    /* At this timeout the coordinator frees all our partitions. If we are cut off while we give one
     * up, the commands of the others run until their lease ends, so it must cover a session. */
    int64_t timeout_ms =
        options->stop_timeout_ms + TASK_REVOCATION_SPARE_MS + worker->contact.session_ms;
    request.rebalance_timeout_ms = timeout_ms > INT32_MAX ? INT32_MAX : (int32_t)timeout_ms;
    request.subscribed_topic_names_count = (int32_t)options->topics_count;
    request.subscribed_topic_names =
        arena_alloc(&worker->arena, options->topics_count * sizeof(struct span));
    for (size_t i = 0; i < options->topics_count; i++) {
        request.subscribed_topic_names[i] = span_from_cstr(options->topics[i]);
    }
    request.include_owner_epochs = true;
    assignment_report(worker, &request);
    member->sent_version = worker->tasks_version;
    member->is_known = true;
    send_beat(worker, &request, on_beaten);
    arena_reset(&worker->arena, SIZE_MAX);
}

static void leave(struct worker *worker)
{
    struct consumer_group_heartbeat_request request;
    bool is_static = worker->options.instance_id != NULL;
    fill_identity(worker, is_static ? EPOCH_LEAVE_STATIC : EPOCH_LEAVE, &request);
    send_beat(worker, &request, on_left);
}

int64_t member_turn(struct worker *worker, int64_t now_ms)
{
    struct member *member = &worker->member;
    if (member->sent_ms != 0 && member->contact != worker->contact.losses) {
        member->sent_ms = 0; /* the connection was closed, so the answer will not come */
        member->beat_at_ms = 0;
    }
    if (!contact_is_ready(&worker->contact) || member->sent_ms != 0) {
        return INT64_MAX;
    }
    if (worker->is_ending && worker->tasks == NULL) {
        if (member->is_known) {
            leave(worker);
        }
        return INT64_MAX;
    }
    if (member->epoch == 0 &&
        (worker->tasks != NULL || worker->is_ending || !worker->offsets.was_asked_for_names)) {
        return INT64_MAX; /* joins again only when no command of the old membership is left */
    }
    if (now_ms < member->beat_at_ms && member->sent_version == worker->tasks_version) {
        return member->beat_at_ms;
    }
    beat(worker);
    return INT64_MAX;
}
