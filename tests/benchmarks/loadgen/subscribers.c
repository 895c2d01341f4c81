#include "tests/benchmarks/loadgen/subscribers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "tests/benchmarks/loadgen/console.h"
#include "tests/benchmarks/loadgen/link.h"
#include "tests/benchmarks/loadgen/population.h"

enum {
    HEARTBEAT_VERSION = 1,
    ID_BYTES = 36,
    LOOK_MS = 10,
    RETRY_MS = 100,
    REBALANCE_MS = 60000,
    EPOCH_LEAVE = -1,
};

enum stage { STAGE_NEW, STAGE_MEMBER, STAGE_LEAVING, STAGE_LEFT };

struct range;

struct load_subscriber {
    struct range *range;
    struct link *link;
    uv_timer_t timer; /* the next heartbeat */
    char id[ID_BYTES + 1];
    enum stage stage;
    int32_t epoch;
    int32_t *partitions;
    int32_t count;
    bool is_reported; /* the coordinator knows which partitions it has */
};

struct range {
    struct directory *directory;
    const struct subscribers_options *options;
    struct directory_question question;
    struct sockaddr_in address;
    struct uuid topic;
    struct load_subscriber *members;
    int begun; /* of them all, the first */
    int left;
    uv_timer_t look; /* whether all are settled */
    uint64_t since_ns;
    bool is_settling;
    bool is_failed;
};

#define GROUP SPAN_LITERAL("subscribers")

/* ---- Heartbeats ---- */

static void heartbeat(struct load_subscriber *member);

static void on_time(uv_timer_t *timer)
{
    heartbeat(timer->data);
}

static void fail(struct range *range, const char *what, int code)
{
    fprintf(stderr, "subscribers: %s %d\n", what, code);
    range->is_failed = true;
    uv_stop(range->directory->loop);
}

static void take(struct load_subscriber *member,
                 const struct consumer_group_heartbeat_response_assignment *assignment)
{
    member->count = 0;
    for (int32_t t = 0; t < assignment->topic_partitions_count; t++) {
        const struct consumer_group_heartbeat_response_topic *topic =
            &assignment->topic_partitions[t];
        member->range->topic = topic->topic_id;
        member->partitions = realloc(member->partitions,
                                     (size_t)topic->partitions_count * sizeof *member->partitions);
        ensure(member->partitions != NULL || topic->partitions_count == 0);
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            member->partitions[i] = topic->partitions[i];
        }
        member->count = topic->partitions_count;
    }
    member->is_reported = false;
}

static void on_left(struct load_subscriber *member)
{
    member->stage = STAGE_LEFT;
    member->count = 0;
    member->range->left++;
    link_close(member->link);
}

static void on_heartbeat(void *ctx, const struct link_outcome *outcome)
{
    struct load_subscriber *member = ctx;
    const struct consumer_group_heartbeat_response *response = outcome->response;
    if (outcome->end != LINK_RESPONSE) {
        fail(member->range, "a connection ended", (int)outcome->end);
        return;
    }
    if (response->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE) {
        uv_timer_start(&member->timer, on_time, RETRY_MS, 0);
        return;
    }
    if (response->error_code != KAFKA_NONE) {
        fail(member->range, "rejected with", response->error_code);
        return;
    }
    if (member->stage == STAGE_LEAVING) {
        on_left(member);
        return;
    }
    member->stage = STAGE_MEMBER;
    member->epoch = response->member_epoch;
    member->is_reported = true;
    if (response->assignment != NULL) {
        take(member, response->assignment);
        heartbeat(member);
    } else {
        uv_timer_start(&member->timer, on_time, (uint64_t)response->heartbeat_interval_ms, 0);
    }
}

static void send_heartbeat(struct load_subscriber *member,
                           struct consumer_group_heartbeat_request *request)
{
    request->group_id = GROUP;
    request->member_id = span_of(member->id, ID_BYTES);
    link_send(member->link, &(struct link_request){.api_key = API_ConsumerGroupHeartbeat,
                                                   .version = HEARTBEAT_VERSION,
                                                   .body = request,
                                                   .done = on_heartbeat,
                                                   .ctx = member});
}

/* Sends all fields to join, and otherwise those that have changed. */
static void heartbeat(struct load_subscriber *member)
{
    struct consumer_group_heartbeat_request request;
    struct consumer_group_heartbeat_request_topic owned = {.topic_id = member->range->topic,
                                                           .partitions = member->partitions,
                                                           .partitions_count = member->count};
    struct span name = span_of(population_topic, TOPIC_NAME_BYTES);
    codec_set_defaults(consumer_group_heartbeat_request_schema(), &request);
    request.member_epoch = member->epoch;
    if (member->stage == STAGE_NEW) {
        request.rebalance_timeout_ms = REBALANCE_MS;
        request.subscribed_topic_names = &name;
        request.subscribed_topic_names_count = 1;
    }
    if (!member->is_reported) {
        request.topic_partitions = &owned;
        request.topic_partitions_count = member->count > 0;
    }
    send_heartbeat(member, &request);
}

/* ---- Commands ---- */

/* When one member joins or leaves, the others have settled as well at the end of this. */
static void begin_settling(struct range *range)
{
    range->since_ns = uv_hrtime();
    range->is_settling = true;
}

static bool is_settled(const struct range *range)
{
    int members = range->begun - range->left;
    int32_t least = members == 0 ? 0 : range->options->partitions / members;
    int32_t epoch = 0;
    int64_t held = 0;
    for (int i = 0; i < range->begun; i++) {
        const struct load_subscriber *member = &range->members[i];
        if (member->stage == STAGE_LEFT) {
            continue;
        }
        epoch = epoch == 0 ? member->epoch : epoch;
        held += member->count;
        if (member->stage != STAGE_MEMBER || !member->is_reported || member->epoch != epoch ||
            member->count < least || member->count > least + 1) {
            return false;
        }
    }
    return members == 0 || held == range->options->partitions;
}

static void on_look(uv_timer_t *timer)
{
    struct range *range = timer->data;
    if (range->is_settling && is_settled(range)) {
        range->is_settling = false;
        printf("settled members=%d ms=%llu\n", range->begun - range->left,
               (unsigned long long)((uv_hrtime() - range->since_ns) / 1000000));
    }
}

static void join(struct range *range, int count)
{
    for (int i = 0; i < count && range->begun < range->options->members; i++) {
        struct load_subscriber *member = &range->members[range->begun++];
        member->range = range;
        snprintf(member->id, sizeof member->id, "%08x-0000-4000-8000-%012d",
                 (unsigned)range->begun * 2654435761u, range->begun);
        uv_timer_init(range->directory->loop, &member->timer);
        member->timer.data = member;
        member->link = link_open(range->directory->loop, &range->address);
        heartbeat(member);
    }
    begin_settling(range);
}

static void leave(struct range *range, int count)
{
    for (int i = 0; i < range->begun && count > 0; i++) {
        struct load_subscriber *member = &range->members[i];
        if (member->stage == STAGE_MEMBER) {
            struct consumer_group_heartbeat_request request;
            codec_set_defaults(consumer_group_heartbeat_request_schema(), &request);
            request.member_epoch = EPOCH_LEAVE;
            member->stage = STAGE_LEAVING;
            uv_timer_stop(&member->timer);
            send_heartbeat(member, &request);
            count--;
        }
    }
    begin_settling(range);
}

static void on_command(void *ctx, const char *line)
{
    struct range *range = ctx;
    int count;
    if (line == NULL) {
        uv_stop(range->directory->loop);
    } else if (sscanf(line, "join %d", &count) == 1) {
        join(range, count);
    } else if (sscanf(line, "leave %d", &count) == 1) {
        leave(range, count);
    } else {
        fprintf(stderr, "subscribers: what is \"%s\"?\n", line);
    }
}

static void on_found(void *ctx, int error, const struct sockaddr_in *address)
{
    struct range *range = ctx;
    if (error != 0) {
        directory_ask(range->directory, &range->question, GROUP);
        return;
    }
    range->address = *address;
    printf("ready\n");
    console_open(range->directory->loop, on_command, range);
}

bool subscribers_run(struct directory *directory, const struct subscribers_options *options)
{
    struct range range = {.directory = directory, .options = options};
    range.members = calloc((size_t)options->members, sizeof *range.members);
    ensure(range.members != NULL);
    uv_timer_init(directory->loop, &range.look);
    range.look.data = &range;
    uv_timer_start(&range.look, on_look, LOOK_MS, LOOK_MS);
    range.question = (struct directory_question){.found = on_found, .ctx = &range};
    directory_ask(directory, &range.question, GROUP);
    uv_run(directory->loop, UV_RUN_DEFAULT);
    return !range.is_failed; /* the process ends here */
}
