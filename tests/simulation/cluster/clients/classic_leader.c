#include "tests/simulation/cluster/clients/classic_leader.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"

/* A member of the group: the subscription that it has sent, and its assignment. */
struct planned_member {
    char member_id[TEXT];
    int16_t version;
    int32_t generation; /* the generation in which it got its partitions */
    int names;          /* as in struct subscription */
    struct partition_set claimed, given;
    int load; /* partitions that it was given, and those that it may expect the next time */
};

struct classic_plan {
    struct uuid topics[TOPICS];
    int32_t partitions[TOPICS]; /* 0: there is no such topic */
    int count;
    struct planned_member planned_members[];
};

const struct topic *classic_leader_topic(const struct sim *sim, int i)
{
    char name[TEXT];
    snprintf(name, sizeof name, "t%d", i);
    return state_topic(coordinator_state(sim->reference), span_from_cstr(name));
}

/* ---- Subscriptions ---- */

static int number_of(struct span topic)
{
    return topic.len == 2 && topic.data[0] == 't' ? topic.data[1] - '0' : TOPICS;
}

static void read_member(const struct classic_plan *plan,
                        const struct join_group_response_member *member,
                        struct planned_member *planned)
{
    struct arena arena;
    struct consumer_protocol_subscription reported;
    arena_init(&arena, SIZE_MAX);
    ensure(consumer_protocol_read_subscription(member->metadata, &arena, &reported));
    oracle_text(planned->member_id, member->member_id);
    planned->version = consumer_protocol_version(member->metadata);
    planned->generation = reported.generation_id;
    for (int32_t i = 0; i < reported.topics_count; i++) {
        planned->names |= 1 << number_of(reported.topics[i]);
    }
    for (int32_t i = 0; i < reported.owned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *owned = &reported.owned_partitions[i];
        int t = number_of(owned->topic);
        for (int32_t k = 0; k < owned->partitions_count; k++) {
            if (owned->partitions[k] < plan->partitions[t]) {
                partition_set_add(&planned->claimed, plan->topics[t], owned->partitions[k]);
            }
        }
    }
    arena_close(&arena);
}

/* ---- Assignment ---- */

static bool is_claimed(struct classic_plan *plan, struct uuid topic, int32_t partition)
{
    for (int i = 0; i < plan->count; i++) {
        if (partition_set_find(&plan->planned_members[i].claimed, topic, partition) != NULL) {
            return true;
        }
    }
    return false;
}

static bool subscribes(const struct classic_plan *plan,
                       const struct planned_member *planned,
                       struct uuid topic)
{
    for (int t = 0; t < TOPICS; t++) {
        if ((planned->names >> t & 1) != 0 && uuid_equal(plan->topics[t], topic)) {
            return true;
        }
    }
    return false;
}

/* Returns NULL if no member subscribes to the topic. */
static struct planned_member *least_loaded(struct classic_plan *plan, struct uuid topic)
{
    struct planned_member *least = NULL;
    for (int i = 0; i < plan->count; i++) {
        struct planned_member *planned = &plan->planned_members[i];
        if (subscribes(plan, planned, topic) && (least == NULL || planned->load < least->load)) {
            least = planned;
        }
    }
    return least;
}

static void keep(struct classic_plan *plan, struct planned_member *planned)
{
    for (int i = 0; i < planned->claimed.count; i++) {
        const struct partition_entry *at = &planned->claimed.all[i];
        if (subscribes(plan, planned, at->topic)) {
            partition_set_add(&planned->given, at->topic, at->partition);
            planned->load++;
        }
    }
}

static void give_free(struct classic_plan *plan)
{
    for (int t = 0; t < TOPICS; t++) {
        for (int32_t p = 0; p < plan->partitions[t]; p++) {
            struct planned_member *planned = least_loaded(plan, plan->topics[t]);
            if (planned != NULL && !is_claimed(plan, plan->topics[t], p)) {
                partition_set_add(&planned->given, plan->topics[t], p);
                planned->load++;
            }
        }
    }
}

/* A member with more partitions than others gives some back. The next generation decides who gets
 * them. */
static void even_out(struct classic_plan *plan, struct planned_member *planned)
{
    for (int i = planned->given.count - 1; i >= 0; i--) {
        struct partition_entry at = planned->given.all[i];
        struct planned_member *least = least_loaded(plan, at.topic);
        if (least->load + 1 < planned->load &&
            partition_set_find(&planned->claimed, at.topic, at.partition) != NULL) {
            partition_set_remove(&planned->given, i);
            planned->load--;
            least->load++;
        }
    }
}

/* A static member that has missed a generation may claim what another member has got meanwhile. As
 * with Kafka's sticky assignor, the newer owner keeps it. */
static void drop_forfeited(struct sim *sim,
                           struct classic_plan *plan,
                           struct planned_member *planned)
{
    for (int k = planned->claimed.count - 1; k >= 0; k--) {
        struct partition_entry at = planned->claimed.all[k];
        if (!owners_has_forfeited(sim, planned->member_id, at.topic, at.partition)) {
            continue;
        }
        partition_set_remove(&planned->claimed, k);
        if (!is_claimed(plan, at.topic, at.partition)) {
            partition_set_add(&planned->claimed, at.topic, at.partition);
        }
    }
}

/* Guarantee 3 in a classic group: if two members claim a partition, a leader has given it to
 * both. */
static void check_claims(struct sim *sim, struct classic_plan *plan)
{
    for (int i = 0; i < plan->count; i++) {
        for (int k = 0; k < plan->planned_members[i].claimed.count; k++) {
            const struct partition_entry *at = &plan->planned_members[i].claimed.all[k];
            for (int j = i + 1; j < plan->count; j++) {
                if (partition_set_find(&plan->planned_members[j].claimed, at->topic,
                                       at->partition) != NULL) {
                    sim_fail(sim, "%s and %s join with the same partition %d",
                             plan->planned_members[i].member_id, plan->planned_members[j].member_id,
                             at->partition);
                }
            }
        }
    }
}

void classic_leader_plan(struct subscriber *subscriber, const struct join_group_response *joined)
{
    size_t count = (size_t)joined->members_count;
    struct classic_plan *plan = calloc(1, sizeof *plan + count * sizeof plan->planned_members[0]);
    ensure(plan != NULL);
    for (int t = 0; t < TOPICS; t++) {
        const struct topic *topic = classic_leader_topic(subscriber->sim, t);
        if (topic != NULL) {
            plan->topics[t] = topic->uuid;
            plan->partitions[t] = topic->partitions_count;
        }
    }
    plan->count = joined->members_count;
    for (int i = 0; i < plan->count; i++) {
        read_member(plan, &joined->members[i], &plan->planned_members[i]);
    }
    for (int i = 0; i < plan->count; i++) {
        drop_forfeited(subscriber->sim, plan, &plan->planned_members[i]);
        keep(plan, &plan->planned_members[i]);
    }
    check_claims(subscriber->sim, plan);
    give_free(plan);
    for (int i = 0; i < plan->count; i++) {
        even_out(plan, &plan->planned_members[i]);
    }
    classic_leader_forget(subscriber);
    subscriber->classic.plan = plan;
}

void classic_leader_forget(struct subscriber *subscriber)
{
    free(subscriber->classic.plan);
    subscriber->classic.plan = NULL;
}

bool classic_leader_is_outdated(const struct subscriber *subscriber)
{
    const struct classic_plan *plan = subscriber->classic.plan;
    for (int t = 0; plan != NULL && t < TOPICS; t++) {
        const struct topic *topic = classic_leader_topic(subscriber->sim, t);
        int32_t count = topic == NULL ? 0 : topic->partitions_count;
        if (count != plan->partitions[t] ||
            (topic != NULL && !uuid_equal(topic->uuid, plan->topics[t]))) {
            return true;
        }
    }
    return false;
}

/* ---- SyncGroup encoding ---- */

static struct span assignment_of(const struct classic_plan *plan,
                                 const struct planned_member *planned,
                                 struct arena *arena)
{
    static const char *const names[TOPICS] = {"t0", "t1", "t2"};
    struct consumer_protocol_topic_partition topics[TOPICS] = {0};
    struct consumer_protocol_assignment assignment = {.assigned_partitions = topics,
                                                      .user_data = SPAN_NULL};
    int32_t partitions[TOPICS][PARTITION_SET_MAX];
    struct buf bytes = BUF_EMPTY;
    for (int t = 0; t < TOPICS; t++) {
        struct consumer_protocol_topic_partition *out =
            &topics[assignment.assigned_partitions_count];
        *out = (struct consumer_protocol_topic_partition){.topic = span_from_cstr(names[t]),
                                                          .partitions = partitions[t]};
        for (int i = 0; i < planned->given.count; i++) {
            if (plan->partitions[t] > 0 &&
                uuid_equal(planned->given.all[i].topic, plan->topics[t])) {
                out->partitions[out->partitions_count++] = planned->given.all[i].partition;
            }
        }
        assignment.assigned_partitions_count += out->partitions_count > 0;
    }
    consumer_protocol_write_assignment(&bytes, planned->version, &assignment);
    struct span copy = arena_copy(arena, buf_span(&bytes));
    buf_close(&bytes);
    return copy;
}

void classic_leader_fill(const struct subscriber *subscriber,
                         struct message *message,
                         struct sync_group_request *request)
{
    const struct classic_plan *plan = subscriber->classic.plan;
    if (plan == NULL) {
        return;
    }
    struct sync_group_request_assignment *list =
        arena_alloc(&message->arena, (size_t)plan->count * sizeof *list);
    for (int i = 0; i < plan->count; i++) {
        char text[2 * TEXT];
        list[i].member_id =
            arena_copy(&message->arena, span_from_cstr(plan->planned_members[i].member_id));
        list[i].assignment = assignment_of(plan, &plan->planned_members[i], &message->arena);
        oracle_assignment_text(text, list[i].assignment);
        oracle_assigned(subscriber->sim, text);
    }
    request->assignments = list;
    request->assignments_count = plan->count;
}
