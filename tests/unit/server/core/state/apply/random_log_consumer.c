#include "tests/unit/server/core/state/apply/random_log_consumer.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/records/record.h"

enum { MEMBERS = 12, TOPICS = 4, RUNS = 6, PARTITIONS = 40 };

/* The bytes of two subscriptions to topic-0 and topic-1 in version 1, without and with owned
 * partitions. */
static const uint8_t SUBSCRIPTION[] = "\0\1\0\0\0\2\0\7topic-0\0\7topic-1\377\377\377\377\0\0\0\0";

static uint64_t below(struct random_log *h, uint64_t n)
{
    return random_log_random(h, n);
}

static const struct member *pick_member(struct random_log *h, const struct group *group)
{
    return group->members_count == 0 ? NULL
                                     : group->members[below(h, (uint64_t)group->members_count)];
}

static void put_member(struct random_log *h, const struct group *group, struct buf *out)
{
    char texts[6][32];
    uint64_t n = below(h, MEMBERS);
    struct span topics[3];
    struct record_member_protocol protocol = {SPAN_LITERAL("range"),
                                              span_of(SUBSCRIPTION, sizeof SUBSCRIPTION - 1)};
    snprintf(texts[0], sizeof texts[0], "member-%u", (unsigned)n);
    snprintf(texts[1], sizeof texts[1], "instance-%u", (unsigned)(n / 3));
    snprintf(texts[2], sizeof texts[2], "^topic-%u", (unsigned)below(h, 3));
    for (size_t i = 0; i < 3; i++) {
        snprintf(texts[3 + i], sizeof texts[3], "topic-%u", (unsigned)below(h, TOPICS));
        topics[i] = span_from_cstr(texts[3 + i]);
    }
    const struct member *old = below(h, 3) == 0 ? pick_member(h, group) : NULL;
    struct record_consumer_member record = {
        .group = group->id,
        .member = old == NULL ? 0 : old->id,
        .is_rejoin = old != NULL && below(h, 2) == 0,
        .epoch = group->generation + (int32_t)below(h, 8) / 4 + (old == NULL),
        .cause = CAUSE_JOIN,
        .member_id = span_from_cstr(texts[0]),
        .instance_id = n % 3 == 0 ? span_from_cstr(texts[1]) : SPAN_NULL,
        .rack_id = n % 2 == 0 ? SPAN_LITERAL("rack") : SPAN_NULL,
        .labels = n % 3 == 1 ? SPAN_LITERAL("gpu,eu") : SPAN_NULL,
        .client_host = SPAN_LITERAL("/::1"),
        .session_timeout_ms = 45000,
        .rebalance_timeout_ms = 60000,
        .topics = topics,
        .topics_count = (int32_t)below(h, 4),
        .regex = below(h, 2) == 0 ? span_from_cstr(texts[2]) : SPAN_NULL,
        .server_assignor = below(h, 3) == 0 ? SPAN_LITERAL("range") : SPAN_NULL,
        .is_classic = below(h, 2) == 0,
        .protocols = &protocol,
        .protocols_count = 1,
    };
    if (old != NULL && (!record.is_rejoin || below(h, 2) == 0)) {
        record.member_id = old->member_id;
        record.instance_id = old->instance_id;
    }
    record_append(out, RECORD_CONSUMER_MEMBER, &record);
}

static void put_removed(struct random_log *h, const struct group *group, struct buf *out)
{
    const struct member *member = pick_member(h, group);
    uint64_t ids[3] = {member == NULL ? 1 : member->id, below(h, 60), 0};
    ids[2] = ids[0];
    struct record_consumer_removed record = {.group = group->id,
                                             .members = ids,
                                             .members_count = 3,
                                             .epoch = group->generation + (below(h, 8) != 0),
                                             .cause = CAUSE_LEAVE};
    if (ids[1] % 4 == 0) {
        struct record_consumer_fenced fenced = {group->id,      ids,  3, record.epoch,
                                                CAUSE_OPERATOR, false};
        record_append(out, RECORD_CONSUMER_FENCED, &fenced);
    } else {
        record_append(out, RECORD_CONSUMER_REMOVED, &record);
    }
}

/* Some partitions of a few topics, in order. */
static int32_t choose_ranges(struct random_log *h,
                             const struct state *state,
                             struct record_range *ranges)
{
    int32_t count = 0;
    uint64_t at = 0;
    for (const struct topic *topic; (topic = state_next_topic(state, &at)) != NULL;) {
        uint64_t first = below(h, 6);
        while (count < RUNS && below(h, 2) == 0) {
            uint64_t length = 1 + below(h, 4);
            ranges[count++] = (struct record_range){topic->id, first, length};
            first += length + below(h, 3);
        }
    }
    return count;
}

static void put_target(struct random_log *h,
                       const struct state *state,
                       const struct group *group,
                       struct buf *out)
{
    struct record_range ranges[2 * MEMBERS][RUNS];
    struct record_member_target targets[2 * MEMBERS];
    int32_t count = 0;
    for (int32_t i = 0; i < group->members_count && count < 2 * MEMBERS; i++) {
        if (below(h, 3) != 0) {
            targets[count] = (struct record_member_target){.member = group->members[i]->id};
            targets[count].ranges = ranges[count];
            targets[count].ranges_count = choose_ranges(h, state, ranges[count]);
            targets[count].former = ranges[0];
            targets[count].former_count = count % 2 * targets[0].ranges_count;
            count++;
        }
    }
    int32_t epoch = group->generation + (below(h, 8) == 0);
    if (below(h, 3) != 0) {
        struct record_consumer_target record = {group->id,
                                                epoch,
                                                SPAN_LITERAL("uniform"),
                                                state_totals(state)->topics_version,
                                                targets,
                                                count,
                                                count % 2 == 0 ? CAUSE_NONE : CAUSE_WARMUP};
        record_append(out, RECORD_CONSUMER_TARGET, &record);
    }
}

/* The partitions of the member's target that nobody else holds. */
static int32_t choose_owned(const struct group *group,
                            const struct member *member,
                            struct record_range *owned)
{
    struct ranges target = consumer_target_of(member);
    int32_t count = 0;
    for (int32_t i = 0; i < target.count; i++) {
        for (int32_t k = 0; k < target.at[i].count && count < PARTITIONS; k++) {
            int32_t partition = target.at[i].first + k;
            const struct member *owner = consumer_owner(group, target.at[i].topic, partition);
            if (owner == NULL || owner == member) {
                owned[count++] = (struct record_range){target.at[i].topic, (uint64_t)partition, 1};
            }
        }
    }
    return count;
}

static void put_current(struct random_log *h,
                        const struct state *state,
                        const struct group *group,
                        struct buf *out)
{
    struct record_range owned[PARTITIONS];
    struct record_range revoking[RUNS];
    const struct member *member = pick_member(h, group);
    if (member == NULL) {
        return;
    }
    int32_t assignment = group->consumer->assignment_epoch;
    int32_t epoch = below(h, 4) == 0 ? member->consumer->epoch : assignment;
    bool is_fair = below(h, 4) != 0;
    struct record_consumer_current record = {
        .group = group->id,
        .member = member->id,
        .epoch = epoch + (below(h, 20) == 0),
        .previous_epoch = member->consumer->epoch,
        .state = (int8_t)below(h, 3),
        .is_away = below(h, 10) == 0,
        .owned = owned,
        .owned_count =
            is_fair ? choose_owned(group, member, owned) : choose_ranges(h, state, owned),
        .revoking = revoking,
    };
    struct assigned_ranges held = consumer_owned(member);
    for (; held.count > 0 && record.revoking_count < RUNS && below(h, 2) == 0;
         assigned_ranges_next(&held)) {
        revoking[record.revoking_count++] = (struct record_range){
            held.at->topic, (uint64_t)held.at->first, (uint64_t)held.at->count};
        record.owned_count = below(h, 4) == 0 ? record.owned_count : 0;
    }
    record_append(out, RECORD_CONSUMER_CURRENT, &record);
}

static void put_patterns(struct random_log *h,
                         const struct state *state,
                         const struct group *group,
                         struct buf *out)
{
    uint64_t topics[8];
    int32_t count = 0;
    uint64_t at = 0;
    for (const struct topic *topic; (topic = state_next_topic(state, &at)) != NULL && count < 8;) {
        if (below(h, 2) == 0) {
            topics[count++] = topic->id;
        }
    }
    struct record_pattern patterns[2] = {
        {SPAN_LITERAL("^topic-1"), topics, count, 0, 0},
        {SPAN_LITERAL("^topic-2"), topics, count / 2, below(h, 20), below(h, 20)},
    };
    struct record_consumer_patterns record = {
        .group = group->id,
        .seen_epoch = group->generation - (below(h, 8) == 0),
        .epoch = group->generation + (below(h, 2) == 0),
        .topics_version = state_totals(state)->topics_version,
        .patterns = patterns,
        .patterns_count = (int32_t)below(h, 3),
    };
    record_append(out, RECORD_CONSUMER_PATTERNS, &record);
}

void random_log_consumer_begin(struct random_log *history,
                               const struct group *group,
                               struct buf *records)
{
    struct record_group_upgraded record = {group->id,
                                           group->generation + (int32_t)below(history, 3)};
    record_append(records, RECORD_GROUP_UPGRADED, &record);
}

void random_log_consumer_next(struct random_log *history,
                              const struct state *state,
                              const struct group *group,
                              struct buf *records)
{
    uint64_t kind = below(history, 100);
    if (kind < 25) {
        put_member(history, group, records);
    } else if (kind < 30) {
        put_removed(history, group, records);
    } else if (kind < 55) {
        put_target(history, state, group, records);
    } else if (kind < 90) {
        put_current(history, state, group, records);
    } else if (kind < 98) {
        put_patterns(history, state, group, records);
    } else {
        struct record_group_downgraded record = {
            group->id, group->generation + (int32_t)below(history, 2), SPAN_LITERAL("range"),
            group->members_count == 0 ? SPAN_EMPTY : group->members[0]->member_id,
            below(history, 2) == 0};
        record_append(records, RECORD_GROUP_DOWNGRADED, &record);
    }
}
