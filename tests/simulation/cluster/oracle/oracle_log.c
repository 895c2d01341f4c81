/* Checks log records: each proposal needs a cause, and applying a record has only its stated
 * effect. */
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/state/records/record.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/cluster/oracle/oracle_policy.h"
#include "tests/simulation/cluster/oracle/oracle_removals.h"
#include "tests/simulation/cluster/oracle/oracle_seek.h"
#include "tests/simulation/cluster/oracle/oracle_shards.h"
#include "tests/simulation/cluster/oracle/oracle_start.h"

typedef void record_look_fn(struct sim *sim, void *ctx, const struct record *record);

/* The parts of split records so far. They are consecutive, both as proposals and in the log. */
struct parts {
    size_t len;
    uint8_t bytes[16 << 20];
};

/* Split records are checked with their last part. */
static void each_record(struct sim *sim,
                        struct parts *parts,
                        struct span records,
                        record_look_fn *observe,
                        void *ctx)
{
    struct reader reader = reader_of(records);
    struct arena arena;
    struct record record;
    arena_init(&arena, SIZE_MAX);
    while (record_read(&reader, &arena, &record) > 0) {
        if (record.type == RECORD_PART) {
            const struct record_part *part = record.body;
            size_t at = part->is_first ? 0 : parts->len;
            parts->len = at + part->bytes.len;
            ensure(parts->len <= sizeof parts->bytes);
            memcpy(parts->bytes + at, part->bytes.data, part->bytes.len);
            if (part->is_last) {
                each_record(sim, parts, span_of(parts->bytes, parts->len), observe, ctx);
            }
        } else {
            observe(sim, ctx, &record);
        }
    }
    arena_close(&arena);
}

/* ---- Proposed ---- */

static bool is_named(const struct record_member *members, int32_t count, uint64_t id)
{
    for (int32_t i = 0; i < count; i++) {
        if (members[i].id == id) {
            return true;
        }
    }
    return false;
}

static void inspect_proposed(struct sim *sim, void *ctx, const struct record *record)
{
    const struct machine *machine = ctx;
    const struct state *state = coordinator_state(machine->core);
    if (record->type == RECORD_MEMBERS_REMOVED) {
        const struct record_members_removed *removed = record->body;
        const struct group *group = state_group_by_id(state, removed->group)->committed;
        for (int32_t i = 0; i < removed->members_count; i++) {
            const struct member *member = group_member_by_id(group, removed->members[i]);
            if (member != NULL) {
                oracle_check_removal(sim, machine, group, member, removed->cause == CAUSE_REJOIN);
            }
        }
    } else if (record->type == RECORD_CONSUMER_REMOVED) {
        removals_proposed(sim, machine, record->body);
    } else if (record->type == RECORD_GENERATION) {
        const struct record_generation *next = record->body;
        const struct group *group = state_group_by_id(state, next->group)->committed;
        for (int32_t i = 0; i < group->members_count; i++) {
            const struct member *member = group->members[i];
            if (next->members_count == 0 && member->joined_without_id) {
                /* no client has learned the id of the last one, R3 (unlearned member ids) */
                continue;
            }
            if (!is_named(next->members, next->members_count, member->id)) {
                oracle_check_removal(sim, machine, group, member, true);
            }
        }
    }
}

void oracle_proposed(struct sim *sim, const struct machine *machine, struct span records)
{
    static struct parts parts;
    each_record(sim, &parts, records, inspect_proposed, (void *)(uintptr_t)machine);
}

/* ---- Applied ---- */

struct applying {
    uint64_t group; /* what 0 means */
    bool is_after;
    bool is_about_owners; /* consumer groups may have changed */
    bool is_about_rules;  /* an operator's rules may have changed */
};

static const struct state *reference(const struct sim *sim)
{
    return coordinator_state(sim->reference);
}

static const struct group *group_of(const struct sim *sim,
                                    const struct applying *applying,
                                    uint64_t id)
{
    const struct group_slot *slot =
        state_group_by_id(reference(sim), id == 0 ? applying->group : id);
    return slot == NULL ? NULL : slot->committed;
}

static void inspect_topic(struct sim *sim,
                          const struct group *group,
                          const struct record_offsets *record,
                          const struct record_topic_offsets *offsets)
{
    const struct topic *topic = state_topic_by_id(reference(sim), offsets->topic);
    for (int32_t i = 0; topic != NULL && i < offsets->offsets_count; i++) {
        const struct record_offset *offset = &offsets->offsets[i];
        const struct offset_row *row =
            offsets_find(&group->offsets, topic->id, (int32_t)offset->partition);
        if (row != NULL && span_equal(offset_row_metadata(row), offset->metadata)) {
            oracle_offset_written(sim, group, topic, (int32_t)offset->partition, offset->metadata);
        } else {
            bool is_rewind = record->member != 0 && row != NULL && offset->offset < row->offset;
            oracle_offset_skipped(sim, group, topic, (int32_t)offset->partition, offset->metadata,
                                  is_rewind);
        }
    }
}

static void inspect_offsets(struct sim *sim,
                            const struct applying *applying,
                            const struct record_offsets *record)
{
    const struct group *group = group_of(sim, applying, record->group);
    for (int32_t i = 0; group != NULL && i < record->topics_count; i++) {
        inspect_topic(sim, group, record, &record->topics[i]);
    }
}

static void inspect_started_topic(struct sim *sim,
                                  const struct group *group,
                                  const struct record_topic_start *start)
{
    const struct topic *topic = state_topic_by_id(reference(sim), start->topic);
    for (int32_t i = 0; topic != NULL && i < start->offsets_count; i++) {
        const struct record_offset *offset = &start->offsets[i];
        const struct offset_row *row =
            offsets_find(&group->offsets, topic->id, (int32_t)offset->partition);
        if (row != NULL && row->offset == offset->offset) {
            oracle_offset_started(sim, group, topic, row);
        }
    }
}

static void inspect_started(struct sim *sim,
                            const struct applying *applying,
                            const struct record_topics_started *record)
{
    const struct group *group = group_of(sim, applying, record->group);
    for (int32_t i = 0; group != NULL && i < record->topics_count; i++) {
        inspect_started_topic(sim, group, &record->topics[i]);
    }
}

/* The wall clock has gone on since the leader decided this. Offsets that were due then are due
 * now. */
static void check_expiry(struct sim *sim,
                         const struct group *group,
                         const struct topic *topic,
                         const struct offset_row *row)
{
    int64_t now_ms = sim->wall_ms_max;
    int64_t base_ms = offset_row_commit_ms(row);
    if (group_ext(group)->empty_since_ms > base_ms) {
        base_ms = group_ext(group)->empty_since_ms;
    }
    int64_t due_ms = offset_row_expire_ms(row) >= 0
                         ? offset_row_expire_ms(row)
                         : base_ms + sim->options.limits.offsets_retention_ms;
    if (offset_row_expire_ms(row) < 0) {
        int64_t kept_ms = oracle_policy_used_ms(sim, group, topic->id, row->partition) +
                          sim->options.limits.offsets_retention_ms;
        due_ms = kept_ms > due_ms ? kept_ms : due_ms;
    }
    bool is_protected = group->members_count > 0 &&
                        (group_phase(group) != GROUP_STABLE || group_subscribes(group, topic));
    bool is_progress = row->offset > 0 && offset_row_expire_ms(row) < 0;
    if (is_progress && sim->options.limits.keeps_progress) {
        sim_fail(sim, "offset %lld expired without a retention", (long long)row->offset);
    }
    if (due_ms > now_ms || is_protected) {
        sim_fail(sim, "offset %lld of a group of %d members expired %lld ms %s",
                 (long long)row->offset, group->members_count, (long long)(due_ms - now_ms),
                 is_protected ? "though it is in use" : "too soon");
    }
}

static void inspect_expired(struct sim *sim,
                            const struct applying *applying,
                            const struct record_offsets_expired *record)
{
    const struct group *group = group_of(sim, applying, record->group);
    for (int32_t i = 0; group != NULL && i < record->offsets_count; i++) {
        const struct record_expired_offset *expired = &record->offsets[i];
        const struct topic *topic = state_topic_by_id(reference(sim), expired->topic);
        const struct offset_row *row =
            offsets_find(&group->offsets, expired->topic, (int32_t)expired->partition);
        char key[TEXT];
        char names[2][TEXT];
        snprintf(key, sizeof key, "expiring/%llu/%llu/%llu", (unsigned long long)group->id,
                 (unsigned long long)expired->topic, (unsigned long long)expired->partition);
        if (topic == NULL) {
            continue;
        }
        oracle_text(names[0], group->name);
        oracle_text(names[1], topic->name);
        if (!applying->is_after) {
            dict_set_number(sim->oracle->dict, key, row == NULL ? -1 : row->offset);
            if (row != NULL && offset_row_version(row) == expired->version &&
                group->version == record->version) {
                check_expiry(sim, group, topic, row);
            }
        } else if (row == NULL && dict_number(sim->oracle->dict, key, -1) != -1) {
            oracle_offsets_gone(sim, names[0], names[1], (int32_t)expired->partition);
        }
    }
}

static void inspect_deleted(struct sim *sim,
                            const struct applying *applying,
                            const struct record_offsets_deleted *record)
{
    const struct group *group = group_of(sim, applying, record->group);
    const struct topic *topic = state_topic_by_id(reference(sim), record->topic);
    for (int32_t i = 0; group != NULL && topic != NULL && i < record->partitions_count; i++) {
        int32_t partition = (int32_t)record->partitions[i];
        char names[2][TEXT];
        oracle_text(names[0], group->name);
        oracle_text(names[1], topic->name);
        if (offsets_find(&group->offsets, topic->id, partition) != NULL) {
            sim_fail(sim, "an offset was deleted and is still there");
        }
        oracle_offsets_gone(sim, names[0], names[1], partition);
    }
}

/* What is deleted with a group or a topic. Its name is kept until the record is applied. */
static void inspect_end(struct sim *sim,
                        const char *kind,
                        uint64_t id,
                        struct span name,
                        bool is_there)
{
    char key[TEXT];
    char text[TEXT];
    snprintf(key, sizeof key, "ending/%s/%llu", kind, (unsigned long long)id);
    if (is_there) {
        oracle_text(text, name);
        dict_set(sim->oracle->dict, key, text);
        return;
    }
    const char *was = dict_get(sim->oracle->dict, key);
    bool is_group = strcmp(kind, "group") == 0;
    if (was != NULL && was[0] != 0) {
        oracle_offsets_gone(sim, is_group ? was : NULL, is_group ? NULL : was, -1);
        dict_set(sim->oracle->dict, key, "");
    }
}

static void before_apply(struct sim *sim, void *ctx, const struct record *record)
{
    struct applying *applying = ctx;
    if (record->type == RECORD_GROUP_CREATED) {
        const struct record_group_created *created = record->body;
        const struct group_slot *slot = state_group(reference(sim), created->name);
        applying->group = slot == NULL ? 0 : slot->committed->id;
    } else if (record->type == RECORD_MEMBERS_REMOVED) {
        const struct record_members_removed *removed = record->body;
        const struct group *group = group_of(sim, applying, removed->group);
        if (group != NULL) {
            oracle_record_removal(sim, group, removed);
        }
    } else if (record->type == RECORD_OFFSETS_EXPIRED) {
        inspect_expired(sim, applying, record->body);
    } else if (record->type == RECORD_SHARDS_GRANTED) {
        const struct record_shards_granted *handed = record->body;
        const struct group *group = group_of(sim, applying, handed->group);
        if (group != NULL) {
            oracle_shards_before_grant(sim, group, handed);
        }
    } else if (record->type == RECORD_CONSUMER_REMOVED) {
        const struct record_consumer_removed *removed = record->body;
        const struct group *group = group_of(sim, applying, removed->group);
        if (group != NULL) {
            owners_apply(sim, group, removed);
        }
    } else if (record->type == RECORD_CONSUMER_FENCED) {
        const struct record_consumer_fenced *fenced = record->body;
        const struct group *group = group_of(sim, applying, fenced->group);
        struct record_consumer_removed removed = {.members = fenced->members,
                                                  .members_count = fenced->members_count,
                                                  .cause = CAUSE_OPERATOR};
        if (group != NULL) {
            owners_apply(sim, group, &removed);
        }
    } else if (record->type == RECORD_GROUP_DELETED) {
        const struct record_group_deleted *deleted = record->body;
        const struct group *group = group_of(sim, applying, deleted->group);
        if (group != NULL) {
            inspect_end(sim, "group", group->id, group->name, true);
        }
    } else if (record->type == RECORD_TOPIC_DELETED) {
        const struct record_topic_deleted *deleted = record->body;
        const struct topic *topic = state_topic_by_id(reference(sim), deleted->topic);
        if (topic != NULL) {
            inspect_end(sim, "topic", topic->id, topic->name, true);
        }
    }
}

static void note_downgrade(struct sim *sim,
                           struct applying *applying,
                           const struct record_group_downgraded *record)
{
    const struct group *group = group_of(sim, applying, record->group);
    if (group != NULL && group->consumer == NULL) {
        oracle_record_downgrade(sim, group);
    }
}

static void after_apply(struct sim *sim, void *ctx, const struct record *record)
{
    struct applying *applying = ctx;
    const struct group *group = NULL;
    applying->is_about_owners |=
        (record->type >= RECORD_GROUP_UPGRADED && record->type <= RECORD_GROUP_DOWNGRADED) ||
        (sim->options.classics > 0 && record->type != RECORD_OFFSETS);
    applying->is_about_rules |= record->type == RECORD_GROUP_POLICY ||
                                record->type == RECORD_GROUP_DELETED ||
                                record->type == RECORD_TOPIC_DELETED;
    switch (record->type) {
        case RECORD_GROUP_CREATED:
            group = state_group(reference(sim),
                                ((const struct record_group_created *)record->body)->name)
                        ->committed;
            applying->group = group->id;
            break;
        case RECORD_GENERATION:
            group =
                group_of(sim, applying, ((const struct record_generation *)record->body)->group);
            if (group != NULL) {
                oracle_record_generation(sim, group);
                owners_began(sim, group);
            }
            break;
        case RECORD_ASSIGNMENT:
            group =
                group_of(sim, applying, ((const struct record_assignment *)record->body)->group);
            if (group != NULL) {
                oracle_record_assignment(sim, group);
            }
            break;
        case RECORD_MEMBER_REPLACED:
            group = group_of(sim, applying,
                             ((const struct record_member_replaced *)record->body)->group);
            if (group != NULL) {
                oracle_record_generation(sim, group);
            }
            break;
        case RECORD_GROUP_DOWNGRADED:
            note_downgrade(sim, applying, record->body);
            break;
        case RECORD_SHARDS_GRANTED:
            group = group_of(sim, applying,
                             ((const struct record_shards_granted *)record->body)->group);
            if (group != NULL) {
                oracle_shards_after_grant(sim, group, record->body);
            }
            break;
        case RECORD_OFFSETS:
            inspect_offsets(sim, applying, record->body);
            break;
        case RECORD_TOPICS_STARTED:
            inspect_started(sim, applying, record->body);
            break;
        case RECORD_OFFSETS_EXPIRED:
            inspect_expired(sim, applying, record->body);
            break;
        case RECORD_OFFSETS_DELETED:
            inspect_deleted(sim, applying, record->body);
            break;
        case RECORD_GROUP_DELETED: {
            uint64_t id = ((const struct record_group_deleted *)record->body)->group;
            if (group_of(sim, applying, id) == NULL) {
                inspect_end(sim, "group", id, SPAN_NULL, false);
            }
            break;
        }
        case RECORD_TOPIC_DELETED: {
            uint64_t id = ((const struct record_topic_deleted *)record->body)->topic;
            inspect_end(sim, "topic", id, SPAN_NULL, false);
            break;
        }
        default:
            break;
    }
}

void oracle_applies(struct sim *sim, struct span records)
{
    struct applying applying = {.is_after = false};
    static struct parts parts;
    each_record(sim, &parts, records, before_apply, &applying);
}

void oracle_applied(struct sim *sim, struct span records)
{
    struct applying applying = {.is_after = true};
    static struct parts parts;
    each_record(sim, &parts, records, after_apply, &applying);
    if (applying.is_about_owners) {
        owners_applied(sim);
    }
    if (sim->options.has_policies) {
        oracle_seek_applied(sim);
        oracle_policy_applied(sim);
        oracle_policy_check_rules(sim, applying.is_about_rules);
    }
    if (sim->options.has_starts) {
        oracle_start_applied(sim);
    }
}
