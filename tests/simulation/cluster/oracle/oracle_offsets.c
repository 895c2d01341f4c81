/* Checks that offsets are linearizable, with one register per group and partition. Each commit
 * carries a unique number as its offset and in its metadata. From the log, the oracle knows when it
 * took effect, and so which values a read may return. An offset without metadata is one that the
 * group's start has stored. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/cluster/oracle/oracle_policy.h"

struct op *oracle_new_op(struct sim *sim)
{
    struct oracle *oracle = sim->oracle;
    if (oracle->ops_count == oracle->ops_cap) {
        oracle->ops_cap = oracle->ops_cap * 2 + 256;
        oracle->ops = realloc(oracle->ops, oracle->ops_cap * sizeof *oracle->ops);
        ensure(oracle->ops != NULL);
    }
    struct op *op = &oracle->ops[oracle->ops_count++];
    *op = (struct op){.id = oracle->ops_count};
    return op;
}

struct op *oracle_op(struct sim *sim, int64_t id)
{
    struct oracle *oracle = sim->oracle;
    return id < 1 || (size_t)id > oracle->ops_count ? NULL : &oracle->ops[id - 1];
}

static struct cell *find_cell(struct sim *sim,
                              const char *group,
                              const char *topic,
                              int32_t partition)
{
    struct cell *cell = sim->oracle->cells;
    while (cell != NULL && (cell->partition != partition || strcmp(cell->group, group) != 0 ||
                            strcmp(cell->topic, topic) != 0)) {
        cell = cell->next;
    }
    return cell;
}

static struct cell *find_or_add_cell(struct sim *sim,
                                     const struct group *group,
                                     const struct topic *topic,
                                     int32_t partition)
{
    char group_name[TEXT];
    char topic_name[TEXT];
    oracle_text(group_name, group->name);
    oracle_text(topic_name, topic->name);
    struct cell *cell = find_cell(sim, group_name, topic_name, partition);
    if (cell != NULL) {
        return cell;
    }
    cell = calloc(1, sizeof *cell);
    ensure(cell != NULL);
    memcpy(cell->group, group_name, TEXT);
    memcpy(cell->topic, topic_name, TEXT);
    cell->partition = partition;
    cell->next = sim->oracle->cells;
    sim->oracle->cells = cell;
    return cell;
}

/* What struct version holds for an offset that is stored with this metadata. */
static int64_t value_of(int64_t offset, struct span metadata)
{
    bool is_start = offset >= 0 && metadata.len <= 0;
    return is_start ? -2 - offset : offset;
}

static void put_version(struct sim *sim, struct cell *cell, int64_t op)
{
    if (cell->count == cell->cap) {
        cell->cap = cell->cap * 2 + 8;
        cell->versions = realloc(cell->versions, cell->cap * sizeof *cell->versions);
        ensure(cell->versions != NULL);
    }
    cell->versions[cell->count++] = (struct version){sim->position, op};
}

static int64_t last_of(const struct cell *cell)
{
    return cell->count == 0 ? -1 : cell->versions[cell->count - 1].op;
}

/* Checks that exactly the right commits are fenced. What counts is what the client has sent,
 * whatever the record says. */
static void check_fence(struct sim *sim, const struct op *op, const struct group *group)
{
    const struct member *member = group_find_member(group, span_from_cstr(op->member_id));
    if (op->generation < 0 && group->members_count == 0) {
        return;
    }
    if (member == NULL || op->generation != group->generation) {
        sim_fail(sim, "commit %" PRIu64 " of %s at generation %d was accepted in generation %d",
                 op->id, op->member_id, op->generation, group->generation);
    }
    if (op->instance_id[0] != 0 &&
        !span_equal(member->instance_id, span_from_cstr(op->instance_id))) {
        sim_fail(sim, "commit %" PRIu64 " was accepted for an instance that is another's", op->id);
    }
}

/* In a consumer group, a commit is stored only if it comes from the owner, or if the partition has
 * none. */
static void check_owner(struct sim *sim,
                        const struct op *op,
                        const struct group *group,
                        const struct topic *topic,
                        int32_t partition)
{
    const struct member *member = group_find_member(group, span_from_cstr(op->member_id));
    if ((sim->options.has_policies &&
         oracle_policy_check_commit(sim, op, group, topic, partition)) ||
        (op->generation < 0 && group->members_count == 0)) {
        return;
    }
    if (member == NULL || op->generation > member->consumer->epoch) {
        sim_fail(sim, "commit %" PRIu64 " of %s at epoch %d was accepted at %d", op->id,
                 op->member_id, op->generation, member == NULL ? -1 : member->consumer->epoch);
    }
    const struct assigned_range *own = owners_held_range(member, topic->id, partition);
    if (op->generation < member->consumer->epoch && (own == NULL || own->epoch > op->generation)) {
        sim_fail(sim, "commit %" PRIu64 " of %s at epoch %d was accepted at %d, but it %s", op->id,
                 op->member_id, op->generation, member->consumer->epoch,
                 own == NULL ? "does not hold the partition" : "got the partition later");
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *other = group->members[i];
        if (other != member && owners_held_range(other, topic->id, partition) != NULL) {
            sim_fail(sim, "commit %" PRIu64 " of %s was accepted, but %.*s holds the partition",
                     op->id, op->member_id, (int)other->member_id.len,
                     (const char *)other->member_id.data);
        }
    }
}

/* Whether the commit may be acknowledged without being stored: it has the member's present epoch,
 * and the partition is another member's or between two owners. */
static bool may_ignore(const struct op *op,
                       const struct group *group,
                       const struct topic *topic,
                       int32_t partition)
{
    const struct member *member = group_find_member(group, span_from_cstr(op->member_id));
    if (member == NULL || member->consumer == NULL || op->generation != member->consumer->epoch ||
        owners_held_range(member, topic->id, partition) != NULL) {
        return false;
    }
    return consumer_owner(group, topic->id, partition) != NULL ||
           group_policy_pause(group, topic->id, partition) != NULL ||
           group_policy_of_topic(group, POLICY_SEEK, topic->id).count > 0 ||
           (consumer_phase(group) != CONSUMER_RECONCILED && group_subscribes(group, topic));
}

static int64_t op_of(struct span metadata)
{
    char text[TEXT];
    oracle_text(text, metadata);
    return strncmp(text, "op", 2) == 0 ? strtoll(text + 2, NULL, 10) : -1;
}

void oracle_offset_written(struct sim *sim,
                           const struct group *group,
                           const struct topic *topic,
                           int32_t partition,
                           struct span metadata)
{
    struct op *op = oracle_op(sim, op_of(metadata));
    if (op == NULL) {
        sim_fail(sim, "an offset that nobody committed");
    }
    if (op->is_rejected || op->position != 0) {
        sim_fail(sim, "commit %" PRIu64 " took effect %s", op->id,
                 op->is_rejected ? "though it was rejected" : "twice");
    }
    if (group->consumer != NULL) {
        check_owner(sim, op, group, topic, partition);
    } else {
        check_fence(sim, op, group);
    }
    op->position = sim->position;
    put_version(sim, find_or_add_cell(sim, group, topic, partition), (int64_t)op->id);
}

void oracle_offset_started(struct sim *sim,
                           const struct group *group,
                           const struct topic *topic,
                           const struct offset_row *row)
{
    struct cell *cell = find_or_add_cell(sim, group, topic, row->partition);
    /* A start that has replaced an offset gets no version, so oracle_check_cells() reports it. */
    if (last_of(cell) == -1) {
        put_version(sim, cell, value_of(row->offset, offset_row_metadata(row)));
    }
}

void oracle_offset_skipped(struct sim *sim,
                           const struct group *group,
                           const struct topic *topic,
                           int32_t partition,
                           struct span metadata,
                           bool is_rewind)
{
    struct op *op = oracle_op(sim, op_of(metadata));
    if (op != NULL) {
        op->may_be_ignored = is_rewind || may_ignore(op, group, topic, partition);
    }
}

void oracle_offsets_gone(struct sim *sim, const char *group, const char *topic, int32_t partition)
{
    for (struct cell *cell = sim->oracle->cells; cell != NULL; cell = cell->next) {
        bool is_meant = (group == NULL || strcmp(group, cell->group) == 0) &&
                        (topic == NULL || strcmp(topic, cell->topic) == 0) &&
                        (partition == -1 || partition == cell->partition);
        if (is_meant && last_of(cell) != -1) {
            put_version(sim, cell, -1);
        }
    }
}

/* Whether the partition had this value at some position from [low] to [high]. */
static bool had(const struct cell *cell, int64_t op, uint64_t low, uint64_t high)
{
    int64_t before = -1;
    bool is_found = false;
    for (size_t i = 0; i < cell->count && cell->versions[i].position <= high; i++) {
        if (cell->versions[i].position <= low) {
            before = cell->versions[i].op;
        } else {
            is_found = is_found || cell->versions[i].op == op;
        }
    }
    return is_found || before == op;
}

void oracle_check_read(struct sim *sim,
                       const char *group,
                       struct span topic,
                       int32_t partition,
                       int64_t offset,
                       struct span metadata,
                       uint64_t low,
                       uint64_t high)
{
    char name[TEXT];
    oracle_text(name, topic);
    const struct cell *cell = find_cell(sim, group, name, partition);
    sim->oracle->reads++;
    int64_t value = value_of(offset, metadata);
    if (value >= -1 && op_of(metadata) != offset) {
        sim_fail(sim, "a read of %s shows offset %" PRId64 " with another's metadata", name,
                 offset);
    }
    bool is_right = cell == NULL ? offset == -1 : had(cell, value, low, high);
    if (!is_right) {
        sim_fail(sim,
                 "a read of %s/%s-%d shows %" PRId64 ", which it was not between %" PRIu64
                 " and %" PRIu64 "; now it is %" PRId64,
                 group, name, partition, offset, low, high, cell == NULL ? -1 : last_of(cell));
    }
}

static bool is_listed(const struct cell *cell,
                      const struct offset_fetch_response_topic *topics,
                      int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (!span_equal(topics[i].name, span_from_cstr(cell->topic))) {
            continue;
        }
        for (int32_t k = 0; k < topics[i].partitions_count; k++) {
            if (topics[i].partitions[k].partition_index == cell->partition) {
                return true;
            }
        }
    }
    return false;
}

void oracle_check_complete(struct sim *sim,
                           const char *group,
                           const struct offset_fetch_response_topic *topics,
                           int32_t count,
                           uint64_t low,
                           uint64_t high)
{
    for (const struct cell *cell = sim->oracle->cells; cell != NULL; cell = cell->next) {
        if (strcmp(cell->group, group) == 0 && !had(cell, -1, low, high) &&
            !is_listed(cell, topics, count)) {
            sim_fail(sim, "a read of all offsets of %s lacks %s-%d", group, cell->topic,
                     cell->partition);
        }
    }
}

void oracle_check_cells(struct sim *sim)
{
    const struct state *state = coordinator_state(sim->reference);
    for (const struct cell *cell = sim->oracle->cells; cell != NULL; cell = cell->next) {
        const struct group_slot *slot = state_group(state, span_from_cstr(cell->group));
        const struct topic *topic = state_topic(state, span_from_cstr(cell->topic));
        const struct offset_row *row =
            slot == NULL || topic == NULL
                ? NULL
                : offsets_find(&slot->committed->offsets, topic->id, cell->partition);
        int64_t offset = row == NULL ? -1 : value_of(row->offset, offset_row_metadata(row));
        if (offset != last_of(cell)) {
            sim_fail(sim, "%s/%s-%d is %" PRId64 " and should be %" PRId64, cell->group,
                     cell->topic, cell->partition, offset, last_of(cell));
        }
    }
}
