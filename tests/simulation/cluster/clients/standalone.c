#include "tests/simulation/cluster/clients/standalone.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "tests/simulation/cluster/clients/classic_client.h"
#include "tests/simulation/cluster/clients/invalid_request.h"
#include "tests/simulation/cluster/clients/policy_admin.h"
#include "tests/simulation/cluster/clients/shard_admin.h"
#include "tests/simulation/cluster/oracle/machine.h"

static void on_response(struct sim *sim, struct message *message, const void *response)
{
    struct standalone *standalone = message->owner;
    (void)sim;
    if (response == NULL) { /* the oracle checks responses */
        leader_lookup_reset(&standalone->leader_lookup);
    }
}

static struct message *new_message(struct standalone *standalone, int16_t key)
{
    const struct api *api = api_find(key);
    char client[TEXT];
    snprintf(client, sizeof client, "x%d", standalone->number);
    int16_t version =
        (int16_t)rng_between(&standalone->sim->rng, api->min_version, api->max_version);
    return message_new(standalone->sim, &standalone->channel, key, version, client);
}

/* A classic group with members, or one without. */
static void random_classic_group(struct standalone *standalone, char text[TEXT])
{
    struct sim *sim = standalone->sim;
    bool is_simple = rng_per_mille(&sim->rng, 600);
    snprintf(text, TEXT, is_simple ? "s%d" : "g%d",
             (int)rng_below(&sim->rng, is_simple ? 3 : sim->options.groups));
}

/* Picks a classic or a consumer group. */
static void random_group(struct standalone *standalone, char text[TEXT])
{
    struct sim *sim = standalone->sim;
    if (sim->options.subscribers > 0 && rng_per_mille(&sim->rng, 400)) {
        snprintf(text, TEXT, "c%d", (int)rng_below(&sim->rng, sim->options.server_groups_count));
        return;
    }
    random_classic_group(standalone, text);
}

static void random_topic(struct standalone *standalone, char text[TEXT])
{
    snprintf(text, TEXT, "t%d", (int)rng_below(&standalone->sim->rng, TOPICS));
}

/* ---- Simple consumers ---- */

static void run_simple_consumer(struct standalone *standalone)
{
    struct sim *sim = standalone->sim;
    char group[TEXT];
    random_group(standalone, group);
    /* On a paused shard its commit is a seek, and seeks end with the faults. */
    bool may_commit = sim->stage == STAGE_CHAOS || !sim->options.has_policies || group[0] != 'c';
    if (rng_per_mille(&sim->rng, 600) && may_commit) {
        for (int64_t n = rng_between(&sim->rng, 1, 4); n > 0; n--) {
            classic_client_commit(sim, &standalone->channel, (int16_t)rng_between(&sim->rng, 1, 10),
                                  "simple", group, -1, "", NULL, on_response, standalone);
        }
    } else {
        classic_client_fetch(sim, &standalone->channel, (int16_t)rng_between(&sim->rng, 1, 10),
                             "simple", group, on_response, standalone);
    }
}

/* ---- Operators ---- */

static void create_topic(struct standalone *standalone, const char *name)
{
    struct message *message = new_message(standalone, API_CreateTopics);
    struct create_topics_request_topic topic;
    struct create_topics_request request;
    codec_set_defaults(create_topics_request_topic_schema(), &topic);
    codec_set_defaults(create_topics_request_schema(), &request);
    topic.name = span_from_cstr(name);
    topic.num_partitions = (int32_t)rng_between(&standalone->sim->rng, 3, 6);
    topic.replication_factor = -1;
    request.topics = &topic;
    request.topics_count = 1;
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void delete_topic(struct standalone *standalone, const char *name)
{
    struct message *message = new_message(standalone, API_DeleteTopics);
    struct delete_topics_request_topic topic;
    struct delete_topics_request request;
    struct span names[] = {span_from_cstr(name)};
    codec_set_defaults(delete_topics_request_topic_schema(), &topic);
    codec_set_defaults(delete_topics_request_schema(), &request);
    topic.name = names[0];
    request.topic_names = names;
    request.topic_names_count = 1;
    request.topics = &topic;
    request.topics_count = 1;
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void grow_topic(struct standalone *standalone, const char *name)
{
    struct message *message = new_message(standalone, API_CreatePartitions);
    struct create_partitions_request_topic topic;
    struct create_partitions_request request;
    codec_set_defaults(create_partitions_request_topic_schema(), &topic);
    codec_set_defaults(create_partitions_request_schema(), &request);
    topic.name = span_from_cstr(name);
    topic.count = (int32_t)rng_between(&standalone->sim->rng, 3, 9);
    request.topics = &topic;
    request.topics_count = 1;
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void delete_offsets(struct standalone *standalone, const char *group, const char *topic_name)
{
    struct message *message = new_message(standalone, API_OffsetDelete);
    struct offset_delete_request_partition partitions[2] = {{0}, {2}};
    struct offset_delete_request_topic topic = {
        .name = span_from_cstr(topic_name), .partitions = partitions, .partitions_count = 2};
    struct offset_delete_request request = {
        .group_id = span_from_cstr(group), .topics = &topic, .topics_count = 1};
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void delete_groups(struct standalone *standalone, const char *group)
{
    struct message *message = new_message(standalone, API_DeleteGroups);
    struct span names[] = {span_from_cstr(group), SPAN_LITERAL("none")};
    struct delete_groups_request request = {.groups_names = names, .groups_names_count = 2};
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void describe_subscribers(struct standalone *standalone, const char *group)
{
    struct message *message = new_message(standalone, API_ConsumerGroupDescribe);
    struct span names[] = {span_from_cstr(group), SPAN_LITERAL("none")};
    struct consumer_group_describe_request request = {
        .group_ids = names, .group_ids_count = 2, .include_authorized_operations = true};
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void describe(struct standalone *standalone, const char *group)
{
    struct message *message = new_message(standalone, API_DescribeGroups);
    struct span names[] = {span_from_cstr(group), SPAN_LITERAL("none")};
    struct describe_groups_request request = {
        .groups = names, .groups_count = 2, .include_authorized_operations = true};
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void list(struct standalone *standalone)
{
    struct message *message = new_message(standalone, API_ListGroups);
    struct span states[] = {SPAN_LITERAL("Stable"), SPAN_LITERAL("empty")};
    struct list_groups_request request = {
        .states_filter = states,
        .states_filter_count = (int32_t)rng_below(&standalone->sim->rng, 3)};
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void administer(struct standalone *standalone)
{
    struct sim *sim = standalone->sim;
    char group[TEXT];
    char topic[TEXT];
    random_group(standalone, group);
    random_topic(standalone, topic);
    if (sim->options.has_policies && rng_per_mille(&sim->rng, 700)) {
        policy_admin_act(sim, &standalone->channel, on_response, standalone);
        return;
    }
    if (sim->options.has_shards && rng_per_mille(&sim->rng, 400)) {
        shard_admin_act(sim, &standalone->channel, on_response, standalone);
        return;
    }
    if (rng_per_mille(&sim->rng, 150)) {
        invalid_request_admin(sim, &standalone->channel, on_response, standalone);
        return;
    }
    switch (rng_below(&sim->rng, 10)) {
        case 0:
            delete_topic(standalone, topic);
            break;
        case 1:
        case 2:
            create_topic(standalone, topic);
            break;
        case 3:
            grow_topic(standalone, topic);
            break;
        case 4:
            delete_offsets(standalone, group, topic);
            break;
        case 5:
            delete_groups(standalone, group);
            break;
        case 6:
            if (group[0] == 'c') {
                describe_subscribers(standalone, group);
            } else {
                describe(standalone, group);
            }
            break;
        case 7:
            list(standalone);
            break;
        default:
            classic_client_fetch(sim, &standalone->channel, (int16_t)rng_between(&sim->rng, 1, 10),
                                 "admin", group, on_response, standalone);
    }
}

/* ---- Rogue clients ---- */

/* Mostly an id that exists. If everything else in the request is right as well, it counts as that
 * member's own request. */
static void random_member(struct standalone *standalone, char text[TEXT])
{
    struct sim *sim = standalone->sim;
    const struct classic_client *classic_client =
        &sim->classic_clients[rng_below(&sim->rng, CLASSIC_CLIENTS_MAX)];
    if (rng_per_mille(&sim->rng, 400)) {
        snprintf(text, TEXT, "%s", classic_client->member_id);
    } else if (rng_per_mille(&sim->rng, 300)) {
        text[0] = 0;
    } else {
        snprintf(text, TEXT, "liar-%d", (int)rng_below(&sim->rng, 100));
    }
}

static struct span random_instance(struct standalone *standalone, char text[TEXT])
{
    snprintf(text, TEXT, "i%d", (int)rng_below(&standalone->sim->rng, CLASSIC_CLIENTS_MAX));
    return rng_per_mille(&standalone->sim->rng, 300) ? span_from_cstr(text) : SPAN_NULL;
}

static void rogue_sync(struct standalone *standalone,
                       const char *group,
                       const char *member,
                       struct span own)
{
    struct message *message = new_message(standalone, API_SyncGroup);
    int32_t generation = (int32_t)rng_below(&standalone->sim->rng, 40) - 2;
    struct sync_group_request request = {
        .group_id = span_from_cstr(group),
        .generation_id = generation,
        .member_id = span_from_cstr(member),
        .group_instance_id = own,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocol_name =
            rng_per_mille(&standalone->sim->rng, 500) ? SPAN_LITERAL("range") : SPAN_NULL,
    };
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void rogue_heartbeat(struct standalone *standalone,
                            const char *group,
                            const char *member,
                            struct span own)
{
    struct message *message = new_message(standalone, API_Heartbeat);
    struct heartbeat_request request = {
        .group_id = span_from_cstr(group),
        .generation_id = (int32_t)rng_below(&standalone->sim->rng, 40) - 2,
        .member_id = span_from_cstr(member),
        .group_instance_id = own,
    };
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void rogue_leave(struct standalone *standalone,
                        const char *group,
                        const char *member,
                        struct span own)
{
    struct message *message = new_message(standalone, API_LeaveGroup);
    struct leave_group_request_member members[] = {
        {.member_id = span_from_cstr(member), .group_instance_id = own, .reason = SPAN_NULL}};
    struct leave_group_request request = {
        .group_id = span_from_cstr(group),
        .member_id = members[0].member_id,
        .members = members,
        .members_count = 1,
    };
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void rogue_join(struct standalone *standalone,
                       const char *group,
                       const char *member,
                       struct span own)
{
    struct message *message = new_message(standalone, API_JoinGroup);
    struct join_group_request_protocol protocols[] = {
        {.name = SPAN_LITERAL("range"), .metadata = SPAN_LITERAL("nothing")}};
    int32_t session_ms = (int32_t)rng_between(&standalone->sim->rng, 5000, 9000);
    int32_t rebalance_ms = (int32_t)rng_between(&standalone->sim->rng, -1, 6000);
    struct join_group_request request = {
        .group_id = span_from_cstr(group),
        .session_timeout_ms = session_ms,
        .rebalance_timeout_ms = rebalance_ms,
        .member_id = span_from_cstr(member),
        .group_instance_id = own,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocols = protocols,
        .protocols_count = (int32_t)rng_below(&standalone->sim->rng, 2),
    };
    message_send(standalone->sim, message, &request, on_response, standalone, 0);
}

static void rogue_commit(struct standalone *standalone,
                         const char *group,
                         const char *member,
                         const char *own)
{
    struct sim *sim = standalone->sim;
    int16_t version = (int16_t)rng_between(&sim->rng, 1, 10);
    int32_t generation = (int32_t)rng_below(&sim->rng, 40) - 2;
    classic_client_commit(sim, &standalone->channel, version, "liar", group, generation, member,
                          own, on_response, standalone);
}

static void run_rogue(struct standalone *standalone)
{
    struct sim *sim = standalone->sim;
    char group[TEXT];
    char member[TEXT];
    char own[TEXT];
    random_classic_group(standalone, group);
    random_member(standalone, member);
    struct span instance = random_instance(standalone, own);
    if (sim->options.subscribers > 0 && rng_per_mille(&sim->rng, 200)) {
        if (rng_per_mille(&sim->rng, 500)) {
            invalid_request_removal(sim, &standalone->channel, on_response, standalone);
        } else {
            invalid_request_heartbeat(sim, &standalone->channel, on_response, standalone);
        }
        return;
    }
    if (rng_per_mille(&sim->rng, 50)) {
        invalid_request_join(sim, &standalone->channel, on_response, standalone);
        return;
    }
    switch (rng_below(&sim->rng, 16)) {
        case 0:
            rogue_leave(standalone, group, member, instance);
            break;
        case 1:
            rogue_join(standalone, group, member, instance);
            break;
        case 2:
        case 3:
        case 4:
        case 5:
            rogue_sync(standalone, group, member, instance);
            break;
        case 6:
        case 7:
        case 8:
        case 9:
            rogue_heartbeat(standalone, group, member, instance);
            break;
        default:
            rogue_commit(standalone, group, member, span_is_null(instance) ? NULL : own);
    }
}

/* ---- Stale read probe ---- */

static void probe_committed(struct sim *sim, struct message *message, const void *response)
{
    struct standalone *standalone = message->owner;
    if (response == NULL || channel_is_busy(&standalone->other)) {
        return;
    }
    if (standalone->other.machine >= 0) {
        channel_break(sim, &standalone->other);
    }
    channel_open(sim, &standalone->other, standalone->old_leader);
    classic_client_fetch(sim, &standalone->other, 8, "probe", "s0", on_response, standalone);
}

void standalone_probe(struct standalone *standalone, int old_leader, int leader)
{
    struct sim *sim = standalone->sim;
    if (channel_is_busy(&standalone->channel)) {
        return;
    }
    if (standalone->channel.machine >= 0) {
        channel_break(sim, &standalone->channel);
    }
    standalone->old_leader = old_leader;
    channel_open(sim, &standalone->channel, leader);
    classic_client_commit(sim, &standalone->channel, 8, "probe", "s0", -1, "", NULL,
                          probe_committed, standalone);
}

/* ---- Scheduling ---- */

/* With [refreshes_leader], looks the leader up again. */
static bool is_connected(struct standalone *standalone, bool refreshes_leader)
{
    struct sim *sim = standalone->sim;
    if (refreshes_leader) {
        leader_lookup_reset(&standalone->leader_lookup);
        if (standalone->channel.machine >= 0) {
            channel_break(sim, &standalone->channel);
        }
    }
    if (standalone->channel.machine >= 0) {
        return true;
    }
    int machine = leader_lookup_get(sim, &standalone->leader_lookup);
    if (machine >= 0) {
        channel_open(sim, &standalone->channel, machine);
    }
    return machine >= 0;
}

static void wake(struct sim *sim, void *who, uint64_t what)
{
    struct standalone *standalone = who;
    bool is_done =
        sim->is_over || (sim->stage != STAGE_CHAOS && standalone->kind != STANDALONE_SIMPLE);
    (void)what;
    if (is_done) {
        return;
    }
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 50, 2000), wake, standalone, 0);
    if (channel_is_busy(&standalone->channel)) {
        return;
    }
    if (!is_connected(standalone, rng_per_mille(&sim->rng, 100))) {
        return;
    }
    switch (standalone->kind) {
        case STANDALONE_SIMPLE:
            run_simple_consumer(standalone);
            break;
        case STANDALONE_ADMIN:
            administer(standalone);
            break;
        case STANDALONE_ROGUE:
            run_rogue(standalone);
            break;
    }
}

/* ---- Canary commits, which fail only if the cluster is unavailable ---- */
/* Does not retry a node that has returned NOT_COORDINATOR. */
static void on_canary_commit(struct sim *sim, struct message *message, const void *body)
{
    struct standalone *standalone = message->owner;
    const struct offset_commit_response *response = body;
    on_response(sim, message, body);
    if (response != NULL && response->topics[0].partitions[0].error_code == KAFKA_NOT_COORDINATOR) {
        leader_lookup_reset(&standalone->leader_lookup);
        channel_break(sim, &standalone->channel);
    }
}

static void send_canary_commit(struct sim *sim, void *who, uint64_t end_ms)
{
    struct standalone *standalone = who;
    if ((uint64_t)sim->now_ms > end_ms || sim->is_over) {
        return;
    }
    if (is_connected(standalone, rng_per_mille(&sim->rng, 100)) &&
        !channel_is_busy(&standalone->channel)) {
        classic_client_commit(sim, &standalone->channel, 8, "prover", "p0", -1, "", NULL,
                              on_canary_commit, standalone);
    }
    events_add(sim, sim->now_ms + 250, send_canary_commit, standalone, end_ms);
}

void standalones_start_canary(struct sim *sim, int64_t ms)
{
    send_canary_commit(sim, &sim->standalones[STANDALONES_MAX - 1], (uint64_t)(sim->now_ms + ms));
}

static void create_missing_topics(struct sim *sim, void *who, uint64_t what)
{
    struct standalone *standalone = who;
    char name[TEXT];
    bool is_due = what < 4000 && !sim->is_over;
    for (int i = 0; is_due && i < TOPICS; i++) {
        const struct state *state = coordinator_state(sim->reference);
        snprintf(name, sizeof name, "t%d", i);
        if (state_topic(state, span_from_cstr(name)) != NULL) {
            continue;
        }
        /* A full state can reject the topic until offsets expire. It would then raise an epoch. */
        if (sim->stage != STAGE_FAILOVER && is_connected(standalone, what % 4 == 3)) {
            create_topic(standalone, name);
        }
        events_add(sim, sim->now_ms + 150, create_missing_topics, standalone, what + 1);
        return;
    }
}

void standalones_create_topics(struct sim *sim)
{
    /* The first client to ask creates the topics. Without an operator there are no others. */
    create_missing_topics(sim, &sim->standalones[STANDALONES_MAX - 1], 0);
}

void standalones_init(struct sim *sim)
{
    const struct options *options = &sim->options;
    int count = options->simples + options->admins + options->rogues;
    ensure(count < STANDALONES_MAX);
    sim->standalones = calloc(STANDALONES_MAX, sizeof *sim->standalones);
    ensure(sim->standalones != NULL);
    for (int i = 0; i < count; i++) {
        struct standalone *standalone = &sim->standalones[i];
        standalone->sim = sim;
        standalone->number = i;
        standalone->kind = i < options->simples                     ? STANDALONE_SIMPLE
                           : i < options->simples + options->admins ? STANDALONE_ADMIN
                                                                    : STANDALONE_ROGUE;
        leader_lookup_init(sim, &standalone->leader_lookup,
                           CLASSIC_CLIENTS_MAX + standalone->number);
        channel_init(sim, &standalone->channel, CLASSIC_CLIENTS_MAX + standalone->number, 20000);
        events_add(sim, rng_below(&sim->rng, 5000), wake, standalone, 0);
    }
    struct standalone *standalone = &sim->standalones[STANDALONES_MAX - 1];
    standalone->sim = sim;
    standalone->number = STANDALONES_MAX - 1;
    leader_lookup_init(sim, &standalone->leader_lookup, CLASSIC_CLIENTS_MAX + standalone->number);
    channel_init(sim, &standalone->channel, CLASSIC_CLIENTS_MAX + standalone->number, 20000);
    channel_init(sim, &standalone->other, CLASSIC_CLIENTS_MAX + standalone->number, 20000);
}

void standalones_close(struct sim *sim)
{
    for (int i = 0; i < STANDALONES_MAX; i++) {
        leader_lookup_close(&sim->standalones[i].leader_lookup);
        channel_close(&sim->standalones[i].channel);
        channel_close(&sim->standalones[i].other);
    }
    free(sim->standalones);
    sim->standalones = NULL;
}
