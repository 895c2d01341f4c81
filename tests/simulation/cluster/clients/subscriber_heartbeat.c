/* Sends ConsumerGroupHeartbeat and handles its response. */
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/clients/classic.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/cluster/oracle/oracle_removals.h"

enum { REJECTED_MS = 1000, SENT_TOPICS = 8 };

static const char *const assignors[] = {NULL, "uniform", "range"};

struct pattern_text {
    const char *regex;
    int names; /* the topics that match, as in struct subscription */
};
/* Matches no names that operators use for other topics. Else liveness_subscribers.c could not
 * compute the fair assignments. */
static const struct pattern_text patterns[PATTERNS] = {{"", 0},
                                                       {"t[0-9]", 7},
                                                       {"t0|t2", 5},
                                                       {"t.*2", 4},
                                                       {"nothing.*", 0}};

bool subscription_has(const struct subscription *wants, int topic)
{
    return ((wants->names | patterns[wants->pattern].names) >> topic & 1) != 0;
}

bool subscriber_matches(struct span regex, struct span name, bool *matches)
{
    for (int i = 1; i < PATTERNS; i++) {
        if (span_equal(regex, span_from_cstr(patterns[i].regex))) {
            bool is_one = name.len == 2 && name.data[0] == 't' && name.data[1] >= '0' &&
                          name.data[1] < '0' + TOPICS;
            *matches = is_one && (patterns[i].names >> (name.data[1] - '0') & 1) != 0;
            return true;
        }
    }
    *matches = false;
    return false;
}

/* ---- Requests ---- */

/* The subscriber's partitions by topic, in the message's arena. */
static void fill_owned(struct message *message,
                       const struct partition_set *owned,
                       struct consumer_group_heartbeat_request *request)
{
    struct consumer_group_heartbeat_request_topic *topics =
        arena_alloc(&message->arena, SENT_TOPICS * sizeof *topics);
    int count = 0;
    for (int i = 0; i < owned->count; i++) {
        int t = 0;
        while (t < count && !uuid_equal(topics[t].topic_id, owned->all[i].topic)) {
            t++;
        }
        if (t == count) {
            ensure(count < SENT_TOPICS);
            topics[count++] = (struct consumer_group_heartbeat_request_topic){
                .topic_id = owned->all[i].topic,
                .partitions = arena_alloc(&message->arena, PARTITION_SET_MAX * sizeof(int32_t)),
            };
        }
        topics[t].partitions[topics[t].partitions_count++] = owned->all[i].partition;
    }
    request->topic_partitions = topics;
    request->topic_partitions_count = count;
}

static void fill_wants(struct subscriber *subscriber,
                       struct message *message,
                       struct consumer_group_heartbeat_request *request)
{
    static const char *const names[TOPICS] = {"t0", "t1", "t2"};
    const struct subscription *wants = &subscriber->wants;
    struct span *list = arena_alloc(&message->arena, TOPICS * sizeof *list);
    request->subscribed_topic_names = list;
    request->subscribed_topic_names_count = 0;
    for (int i = 0; i < TOPICS; i++) {
        if ((wants->names >> i & 1) != 0) {
            list[request->subscribed_topic_names_count++] = span_from_cstr(names[i]);
        }
    }
    if (subscriber->version >= 1 && (wants->pattern > 0 || subscriber->had_pattern)) {
        request->subscribed_topic_regex = span_from_cstr(patterns[wants->pattern].regex);
        subscriber->had_pattern = true; /* also if the response is lost */
    }
    if (wants->assignor > 0) {
        request->server_assignor = span_from_cstr(assignors[wants->assignor]);
    }
}

bool subscriber_is_stale(const struct message *message)
{
    const struct subscriber *subscriber = message->owner;
    return subscriber->responded > message->tag ||
           subscriber->owned_version != message->seen_version;
}

void subscriber_expects_all(const struct message *message)
{
    struct subscriber *subscriber = message->owner;
    subscriber->gave_up = true;
}

static void on_response(struct sim *sim, struct message *message, const void *response);

void subscriber_heartbeat(struct subscriber *subscriber, int32_t epoch)
{
    struct sim *sim = subscriber->sim;
    char group[TEXT];
    char own[TEXT];
    if (subscriber->is_classic) {
        classic_send_next(subscriber, epoch);
        return;
    }
    bool is_leaving = epoch < 0;
    bool is_full = !is_leaving && (epoch == 0 || subscriber->needs_all || subscriber->sends_all);
    struct message *message = message_new(sim, &subscriber->channel, API_ConsumerGroupHeartbeat,
                                          subscriber->version, "subscriber");
    struct consumer_group_heartbeat_request request;
    codec_set_defaults(consumer_group_heartbeat_request_schema(), &request);
    subscriber_group_name(subscriber, group);
    request.group_id = span_from_cstr(group);
    request.member_id = span_from_cstr(subscriber->member_id);
    request.member_epoch = epoch;
    request.instance_id = subscriber_instance(subscriber, own);
    if (is_full) {
        request.rebalance_timeout_ms = subscriber->rebalance_ms;
        request.rack_id = subscriber->number % 3 == 0 ? SPAN_LITERAL("rack") : SPAN_NULL;
    }
    if (is_full || (!is_leaving && subscriber->has_changed)) {
        fill_wants(subscriber, message, &request);
    }
    if (is_full || (!is_leaving && subscriber->owned_version != subscriber->reported_version)) {
        fill_owned(message, &subscriber->listed, &request);
        message->owned_version = subscriber->owned_version;
    }
    message->is_full = is_full;
    message->may_reorder = !is_leaving;
    message->seen_version = subscriber->owned_version;
    subscriber->has_changed = false; /* after an error it sends all fields */
    message_send(sim, message, &request, on_response, subscriber, ++subscriber->sent);
}

/* ---- Responses ---- */

void subscriber_check_error(struct subscriber *subscriber, int16_t error)
{
    if (subscriber->sim->stage == STAGE_FAILOVER) {
        sim_fail(subscriber->sim, "%s (epoch %d) got %d without a cause", subscriber->member_id,
                 subscriber->epoch, error);
    }
}

void subscriber_lost(struct subscriber *subscriber)
{
    leader_lookup_reset(&subscriber->leader_lookup);
    if (subscriber->state == SUBSCRIBER_LEAVING) {
        subscriber_die(subscriber);
    } else if (subscriber->state != SUBSCRIBER_OFF) {
        subscriber->needs_all = true;
        subscriber_schedule(subscriber, SUBSCRIBER_BACKOFF_MS);
    }
}

/* The subscriber is no member any more and drops its partitions. It joins again under the same
 * member id. */
static void rejoin(struct subscriber *subscriber)
{
    subscriber_abandon(subscriber);
    subscriber->epoch = 0;
    subscriber->older_epoch = 0;
    subscriber->needs_all = true;
    subscriber->state = SUBSCRIBER_JOINING;
    subscriber_schedule(subscriber, rng_below(&subscriber->sim->rng, 50));
}

void subscriber_on_limit(struct subscriber *subscriber, int16_t error)
{
    subscriber_check_error(subscriber, error);
    if (subscriber->epoch > 0) {
        subscriber->sim->rejected_ms = subscriber->sim->now_ms;
    }
    subscriber_die(subscriber);
}

void subscriber_on_error(struct subscriber *subscriber,
                         const struct message *message,
                         int16_t error)
{
    struct sim *sim = subscriber->sim;
    switch (error) {
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_NOT_COORDINATOR:
        case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
            subscriber_reset_leader(subscriber);
            subscriber_lost(subscriber);
            return;
        case KAFKA_UNKNOWN_MEMBER_ID:
        case KAFKA_FENCED_MEMBER_EPOCH:
            subscriber_check_error(subscriber, error);
            removals_notified(sim, subscriber, message, error);
            rejoin(subscriber);
            return;
        case KAFKA_UNRELEASED_INSTANCE_ID: /* its previous incarnation is still a member */
        case KAFKA_FENCED_INSTANCE_ID:
            subscriber_check_error(subscriber, error);
            rejoin(subscriber);
            subscriber_schedule(subscriber, REJECTED_MS);
            return;
        case KAFKA_GROUP_ID_NOT_FOUND: /* a full classic group cannot be upgraded */
        case KAFKA_GROUP_MAX_SIZE_REACHED:
        case KAFKA_POLICY_VIOLATION:
            if (sim->options.has_small_limits) {
                subscriber_on_limit(subscriber, error);
                return;
            }
            break;
        default:
            break;
    }
    sim_fail(sim, "%s got %d", subscriber->member_id, error);
}

static void set_target(struct subscriber *subscriber,
                       const struct consumer_group_heartbeat_response_assignment *assignment)
{
    subscriber->target.count = 0;
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic *topic =
            &assignment->topic_partitions[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (partition_set_find(&subscriber->target, topic->topic_id, topic->partitions[k]) !=
                NULL) {
                sim_fail(subscriber->sim, "%s is given a partition twice", subscriber->member_id);
            }
            partition_set_add(&subscriber->target, topic->topic_id, topic->partitions[k]);
        }
    }
}

static void check_epoch(struct subscriber *subscriber,
                        const struct message *message,
                        const struct consumer_group_heartbeat_response *response)
{
    int32_t epoch = response->member_epoch;
    if (epoch <= 0 || epoch < subscriber->epoch) {
        sim_fail(subscriber->sim, "%s had epoch %d and is given %d", subscriber->member_id,
                 subscriber->epoch, epoch);
    }
    if (message->is_full && response->assignment == NULL) {
        sim_fail(subscriber->sim, "a full heartbeat of %s gets no assignment",
                 subscriber->member_id);
    }
    if (subscriber->member_id[0] != 0 &&
        !span_equal(response->member_id, span_from_cstr(subscriber->member_id))) {
        sim_fail(subscriber->sim, "%s is given the id of another member", subscriber->member_id);
    }
}

static void accepted(struct subscriber *subscriber,
                     const struct message *message,
                     const struct consumer_group_heartbeat_response *response)
{
    struct sim *sim = subscriber->sim;
    check_epoch(subscriber, message, response);
    oracle_text(subscriber->member_id, response->member_id);
    if (response->member_epoch != subscriber->epoch) {
        subscriber->older_epoch = subscriber->epoch;
        subscriber->epoch = response->member_epoch;
    }
    subscriber->state = SUBSCRIBER_MEMBER;
    subscriber->responded = message->tag;
    if (!message->is_at_old_leader) {
        subscriber->accepted_ms = message->sent_ms;
    }
    subscriber->interval_ms = response->heartbeat_interval_ms;
    subscriber->needs_all = subscriber->gave_up;
    subscriber->gave_up = false;
    if (message->owned_version > subscriber->reported_version) {
        subscriber->reported_version = message->owned_version;
    }
    bool is_due =
        subscriber->has_changed || (subscriber->owned_version != subscriber->reported_version);
    int64_t ms =
        subscriber->interval_ms / 2 + rng_below(&sim->rng, subscriber->interval_ms / 2 + 1);
    subscriber_schedule(subscriber, is_due ? 0 : ms);
    if (response->assignment != NULL) {
        set_target(subscriber, response->assignment);
        subscriber_reconcile(subscriber);
    }
}

/* The next heartbeat has the fields of the lost one, and what has changed since. */
static void repeat_heartbeat(struct subscriber *subscriber, const struct message *lost)
{
    const struct consumer_group_heartbeat_request *request = lost->req.body;
    /* If the lost response has raised its epoch, a heartbeat without a list is fenced. */
    if (request->topic_partitions_count < 0) {
        owners_reordered(subscriber->sim, request->member_id);
    }
    if (request->subscribed_topic_names_count >= 0) {
        subscriber->has_changed = true;
    }
    leader_lookup_reset(&subscriber->leader_lookup);
    subscriber_schedule(subscriber, SUBSCRIBER_BACKOFF_MS);
}

static void on_response(struct sim *sim, struct message *message, const void *body)
{
    struct subscriber *subscriber = message->owner;
    const struct consumer_group_heartbeat_response *response = body;
    (void)sim;
    if (subscriber->state == SUBSCRIBER_OFF || message->tag != subscriber->sent) {
        return; /* for an earlier incarnation */
    }
    bool repeats =
        subscriber->quirks.repeats_lost_heartbeat && subscriber->state == SUBSCRIBER_MEMBER;
    if (response == NULL && repeats) {
        repeat_heartbeat(subscriber, message);
    } else if (response == NULL) {
        subscriber_lost(subscriber);
    } else if (subscriber->state == SUBSCRIBER_LEAVING) {
        subscriber_die(subscriber);
    } else if (response->error_code != KAFKA_NONE) {
        subscriber_on_error(subscriber, message, response->error_code);
    } else {
        accepted(subscriber, message, response);
    }
}
