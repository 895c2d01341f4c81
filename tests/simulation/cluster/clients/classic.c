#include "tests/simulation/cluster/clients/classic.h"

#include <string.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/clients/classic_leader.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/cluster/oracle/oracle_seek.h"

/* Only from JoinGroup v9 on does a returning static leader learn that it is the leader. With older
 * versions no member detects new partitions. */
enum {
    SUBSCRIPTIONS = 3 /* the newest version */,
    OWNED_SINCE = 1,
    GENERATION_SINCE = 2,
    STATIC_SINCE = 9
};

void classic_draw(struct subscriber *subscriber)
{
    struct rng *rng = &subscriber->sim->rng;
    struct classic *classic = &subscriber->classic;
    classic->is_cooperative = rng_per_mille(rng, 600);
    classic->version =
        (int16_t)rng_between(rng, classic->is_cooperative ? OWNED_SINCE : 0, SUBSCRIPTIONS);
    classic->join_version = (int16_t)rng_between(rng, subscriber->is_static ? STATIC_SINCE : 0, 9);
    classic->sync_version = (int16_t)rng_between(rng, subscriber->is_static ? 3 : 0, 5);
    classic->heartbeat_version = (int16_t)rng_between(rng, subscriber->is_static ? 3 : 0, 4);
}

/* ---- Consumer protocol encoding ---- */

/* The protocol identifies topics by name, so partitions of deleted topics are omitted. */
static void fill_owned(const struct subscriber *subscriber,
                       struct arena *arena,
                       struct consumer_protocol_subscription *out)
{
    out->owned_partitions = arena_alloc(arena, TOPICS * sizeof *out->owned_partitions);
    for (int t = 0; t < TOPICS; t++) {
        const struct topic *topic = classic_leader_topic(subscriber->sim, t);
        struct consumer_protocol_topic_partition *owned =
            &out->owned_partitions[out->owned_partitions_count];
        owned->topic = topic == NULL ? SPAN_EMPTY : arena_copy(arena, topic->name);
        owned->partitions = arena_alloc(arena, PARTITION_SET_MAX * sizeof *owned->partitions);
        owned->partitions_count = 0;
        for (int i = 0; topic != NULL && i < subscriber->owned.count; i++) {
            if (uuid_equal(subscriber->owned.all[i].topic, topic->uuid)) {
                owned->partitions[owned->partitions_count++] = subscriber->owned.all[i].partition;
            }
        }
        out->owned_partitions_count += owned->partitions_count > 0;
    }
}

/* The generation for its subscription; -1: none. */
static int32_t named_generation(const struct subscriber *subscriber)
{
    const struct classic *classic = &subscriber->classic;
    bool names_synced = classic->is_cooperative && subscriber->quirks.names_synced_generation;
    int32_t generation = names_synced ? classic->synced_generation : subscriber->epoch;
    return generation > 0 ? generation : -1;
}

static struct span subscription_of(const struct subscriber *subscriber, struct arena *arena)
{
    static const char *const names[TOPICS] = {"t0", "t1", "t2"};
    struct consumer_protocol_subscription subscription;
    struct span topics[TOPICS];
    struct buf bytes = BUF_EMPTY;
    codec_set_defaults(consumer_protocol_subscription_schema(), &subscription);
    subscription.topics = topics;
    for (int t = 0; t < TOPICS; t++) {
        if (subscription_has(&subscriber->wants, t)) {
            topics[subscription.topics_count++] = span_from_cstr(names[t]);
        }
    }
    fill_owned(subscriber, arena, &subscription);
    subscription.generation_id = named_generation(subscriber);
    buf_put_be16(&bytes, (uint16_t)subscriber->classic.version);
    codec_encode(consumer_protocol_subscription_schema(), subscriber->classic.version,
                 &subscription, &bytes);
    struct span copy = arena_copy(arena, buf_span(&bytes));
    buf_close(&bytes);
    return copy;
}

/* False: the assignment names a topic that was deleted and created again. */
static bool set_target(struct subscriber *subscriber, struct span bytes)
{
    struct arena arena;
    struct consumer_protocol_assignment assignment;
    bool is_known = true;
    arena_init(&arena, SIZE_MAX);
    if (!consumer_protocol_read_assignment(bytes, &arena, &assignment)) {
        sim_fail(subscriber->sim, "%s cannot read its assignment", subscriber->member_id);
    }
    subscriber->target.count = 0;
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *given = &assignment.assigned_partitions[i];
        int t = given->topic.data[1] - '0';
        const struct topic *topic = classic_leader_topic(subscriber->sim, t);
        is_known =
            is_known && topic != NULL && uuid_equal(topic->uuid, subscriber->classic.requested[t]);
        for (int32_t k = 0; is_known && k < given->partitions_count; k++) {
            partition_set_add(&subscriber->target, topic->uuid, given->partitions[k]);
        }
    }
    arena_close(&arena);
    return is_known;
}

/* ---- Kept positions ---- */

/* Call this while an eager member revokes its partitions for a rejoin. */
static void keep_positions(struct subscriber *subscriber)
{
    if (!subscriber->quirks.keeps_positions) {
        return;
    }
    subscriber->classic.kept = (struct kept_positions){
        .partitions = subscriber->owned,
        .log_position = subscriber->sim->position,
        .member = owners_member_number(subscriber->sim, subscriber),
    };
}

/* An assignment has arrived. The member continues at its own position in each partition that it
 * gets back, instead of fetching the committed offset. It forgets the other positions. */
static void resume_positions(struct subscriber *subscriber)
{
    struct partition_set *kept = &subscriber->classic.kept.partitions;
    for (int i = 0; i < kept->count; i++) {
        const struct partition_entry *at = &kept->all[i];
        if (partition_set_find(&subscriber->target, at->topic, at->partition) != NULL) {
            oracle_seek_check_resume(subscriber->sim, subscriber, at->topic, at->partition);
        }
    }
    kept->count = 0;
}

/* ---- Error handling ---- */

static void join_again(struct subscriber *subscriber, int64_t after_ms)
{
    subscriber->state = SUBSCRIBER_JOINING;
    subscriber_schedule(subscriber, after_ms);
}

static void rejected(struct subscriber *subscriber, const struct message *message, int16_t error)
{
    int64_t after_ms = rng_below(&subscriber->sim->rng, 50);
    switch (error) {
        case KAFKA_REBALANCE_IN_PROGRESS:
            subscriber_check_error(subscriber, error);
            join_again(subscriber, subscriber->is_reconciling ? subscriber->interval_ms : after_ms);
            break;
        case KAFKA_ILLEGAL_GENERATION:
            subscriber_check_error(subscriber, error);
            subscriber_abandon(subscriber);
            subscriber->epoch = 0;
            join_again(subscriber, after_ms);
            break;
        case KAFKA_UNKNOWN_MEMBER_ID:
        case KAFKA_FENCED_INSTANCE_ID:
            subscriber_on_error(subscriber, message, error);
            subscriber->member_id[0] = 0;
            break;
        default:
            subscriber_on_error(subscriber, message, error);
            break;
    }
}

/* Returns true if the response is an error or stale, and needs no further handling. */
static bool is_over(struct subscriber *subscriber,
                    const struct message *message,
                    const void *response)
{
    if (subscriber->state == SUBSCRIBER_OFF || message->tag != subscriber->sent) {
        return true; /* for an earlier incarnation */
    }
    if (response == NULL) {
        if (subscriber->state == SUBSCRIBER_SYNCING) {
            subscriber->state = SUBSCRIBER_JOINING;
        }
        subscriber_lost(subscriber);
    } else {
        subscriber->responded = message->tag;
    }
    return response == NULL;
}

/* ---- Join ---- */

static void joined(struct sim *sim, struct message *message, const void *body)
{
    struct subscriber *subscriber = message->owner;
    const struct join_group_response *response = body;
    if (is_over(subscriber, message, body)) {
        return;
    }
    if (response->error_code == KAFKA_MEMBER_ID_REQUIRED) {
        subscriber_check_error(subscriber, response->error_code);
        oracle_text(subscriber->member_id, response->member_id);
        subscriber_schedule(subscriber, 0);
        return;
    }
    if (response->error_code != KAFKA_NONE) {
        rejected(subscriber, message, response->error_code);
        return;
    }
    oracle_text(subscriber->member_id, response->member_id);
    oracle_text(subscriber->classic.protocol, response->protocol_name);
    subscriber->older_epoch = subscriber->epoch;
    subscriber->epoch = response->generation_id;
    subscriber->accepted_ms = message->sent_ms;
    subscriber->state = SUBSCRIBER_SYNCING;
    classic_leader_forget(subscriber);
    if (response->members_count > 0 && !response->skip_assignment) {
        classic_leader_plan(subscriber, response);
    }
    /* A leader that is instructed to keep the old assignment does not know what has changed
     * meanwhile. */
    subscriber->has_changed = subscriber->has_changed || response->skip_assignment;
    subscriber_schedule(subscriber, rng_below(&sim->rng, 20));
}

static void join(struct subscriber *subscriber)
{
    static const char *const names[2][2] = {{"range", "sticky"}, {"sticky", NULL}};
    struct sim *sim = subscriber->sim;
    const struct classic *classic = &subscriber->classic;
    struct message *message =
        message_new(sim, &subscriber->channel, API_JoinGroup, classic->join_version, "classic");
    struct join_group_request_protocol protocols[2];
    char group[TEXT];
    char own[TEXT];
    subscriber_group_name(subscriber, group);
    struct join_group_request request = {
        .group_id = span_from_cstr(group),
        .session_timeout_ms = sim->options.session_ms,
        .rebalance_timeout_ms = subscriber->rebalance_ms,
        .member_id = span_from_cstr(subscriber->member_id),
        .group_instance_id = subscriber_instance(subscriber, own),
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocols = protocols,
        .protocols_count = classic->is_cooperative ? 1 : 2,
    };
    for (int32_t i = 0; i < request.protocols_count; i++) {
        protocols[i].name = span_from_cstr(names[classic->is_cooperative][i]);
        protocols[i].metadata = subscription_of(subscriber, &message->arena);
    }
    subscriber->has_changed = false;
    message->may_reorder = named_generation(subscriber) > 0 && classic->version >= GENERATION_SINCE;
    message->seen_version = subscriber->owned_version;
    message->timeout_ms = subscriber->rebalance_ms + sim->options.session_ms + 10000;
    message_send(sim, message, &request, joined, subscriber, ++subscriber->sent);
}

bool classic_may_arrive(const struct message *join, const struct machine *machine)
{
    const struct join_group_request *request = join->req.body;
    const struct group_slot *slot =
        state_group(coordinator_state(machine->core), request->group_id);
    return slot != NULL && slot->committed->consumer != NULL &&
           slot->committed->members_count > 0 && !subscriber_is_stale(join);
}

/* ---- Sync ---- */

static void synced(struct sim *sim, struct message *message, const void *body)
{
    struct subscriber *subscriber = message->owner;
    const struct sync_group_response *response = body;
    if (is_over(subscriber, message, body)) {
        return;
    }
    /* A full state may have no room for the group leader's assignment. */
    bool may_lack_room = sim->options.has_small_limits && subscriber->classic.plan != NULL;
    if (may_lack_room && response->error_code == KAFKA_UNKNOWN_SERVER_ERROR) {
        subscriber_on_limit(subscriber, response->error_code);
        return;
    }
    if (response->error_code != KAFKA_NONE) {
        rejected(subscriber, message, response->error_code);
        return;
    }
    subscriber->accepted_ms = message->sent_ms;
    subscriber->classic.synced_generation = subscriber->epoch;
    bool is_known = set_target(subscriber, response->assignment);
    resume_positions(subscriber);
    if (!is_known) {
        join_again(subscriber, 0);
        return;
    }
    subscriber->state = SUBSCRIBER_MEMBER;
    subscriber_schedule(subscriber, rng_below(&sim->rng, sim->options.heartbeat_ms));
    subscriber_reconcile(subscriber);
}

static void sync(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    struct classic *classic = &subscriber->classic;
    struct message *message =
        message_new(sim, &subscriber->channel, API_SyncGroup, classic->sync_version, "classic");
    char group[TEXT];
    char own[TEXT];
    subscriber_group_name(subscriber, group);
    for (int t = 0; t < TOPICS; t++) {
        const struct topic *topic = classic_leader_topic(sim, t);
        classic->requested[t] = topic == NULL ? (struct uuid){0} : topic->uuid;
    }
    struct sync_group_request request = {
        .group_id = span_from_cstr(group),
        .generation_id = subscriber->epoch,
        .member_id = span_from_cstr(subscriber->member_id),
        .group_instance_id = subscriber_instance(subscriber, own),
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocol_name = span_from_cstr(classic->protocol),
    };
    classic_leader_fill(subscriber, message, &request);
    message->timeout_ms = subscriber->rebalance_ms + sim->options.session_ms + 10000;
    message_send(sim, message, &request, synced, subscriber, ++subscriber->sent);
}

/* ---- Heartbeat and leave ---- */

static void on_heartbeat(struct sim *sim, struct message *message, const void *body)
{
    struct subscriber *subscriber = message->owner;
    const struct heartbeat_response *response = body;
    if (is_over(subscriber, message, body)) {
        return;
    }
    bool is_alive =
        response->error_code == KAFKA_NONE || response->error_code == KAFKA_REBALANCE_IN_PROGRESS;
    if (is_alive && !message->is_at_old_leader) {
        subscriber->accepted_ms = message->sent_ms;
    }
    if (response->error_code != KAFKA_NONE) {
        rejected(subscriber, message, response->error_code);
        return;
    }
    int64_t heartbeat_ms = sim->options.heartbeat_ms;
    subscriber_schedule(subscriber, heartbeat_ms / 2 + rng_below(&sim->rng, heartbeat_ms / 2 + 1));
}

static void heartbeat(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    struct message *message = message_new(sim, &subscriber->channel, API_Heartbeat,
                                          subscriber->classic.heartbeat_version, "classic");
    char group[TEXT];
    char own[TEXT];
    subscriber_group_name(subscriber, group);
    struct heartbeat_request request = {
        .group_id = span_from_cstr(group),
        .generation_id = subscriber->epoch,
        .member_id = span_from_cstr(subscriber->member_id),
        .group_instance_id = subscriber_instance(subscriber, own),
    };
    message_send(sim, message, &request, on_heartbeat, subscriber, ++subscriber->sent);
}

static void left(struct sim *sim, struct message *message, const void *response)
{
    struct subscriber *subscriber = message->owner;
    (void)sim;
    (void)response;
    if (subscriber->state == SUBSCRIBER_LEAVING && message->tag == subscriber->sent) {
        subscriber_die(subscriber);
    }
}

static void leave(struct subscriber *subscriber)
{
    struct message *message =
        message_new(subscriber->sim, &subscriber->channel, API_LeaveGroup, 3, "classic");
    char group[TEXT];
    char own[TEXT];
    subscriber_group_name(subscriber, group);
    struct leave_group_request_member member = {
        .member_id = span_from_cstr(subscriber->member_id),
        .group_instance_id = subscriber_instance(subscriber, own),
    };
    struct leave_group_request request = {
        .group_id = span_from_cstr(group),
        .members = &member,
        .members_count = 1,
    };
    message_send(subscriber->sim, message, &request, left, subscriber, ++subscriber->sent);
}

/* ---- Next request ---- */

void classic_send_next(struct subscriber *subscriber, int32_t epoch)
{
    if (epoch < 0) {
        leave(subscriber);
        return;
    }
    bool must_join = subscriber->has_changed || classic_leader_is_outdated(subscriber);
    if (subscriber->state == SUBSCRIBER_MEMBER && must_join) {
        subscriber->state = SUBSCRIBER_JOINING;
    }
    if (subscriber->state == SUBSCRIBER_JOINING && !subscriber->classic.is_cooperative &&
        subscriber->owned.count > 0) {
        keep_positions(subscriber);
        subscriber->target.count = 0;
        subscriber_reconcile(subscriber);
    }
    if (subscriber->state == SUBSCRIBER_SYNCING) {
        sync(subscriber);
    } else if (subscriber->state == SUBSCRIBER_JOINING && !subscriber->is_reconciling) {
        join(subscriber);
    } else {
        heartbeat(subscriber);
    }
}
