/* Snapshots: what is frozen does not change, a restored state equals the original, and a damaged
 * snapshot is rejected. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/core/containers/cow_array.h"
#include "server/core/limits.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/restore_fence.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/random_log.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

TestSuite(snapshot, .fini = leaks_abort);

enum { SEEDS = 20, STEPS = 400 };

static struct buf encode(struct state *state)
{
    struct buf bytes = BUF_EMPTY;
    void *frozen = state_freeze(state);
    state_encode(frozen, &bytes);
    state_release(state, frozen);
    /* The accounted size bounds the snapshot, apart from the header, the end row and nodes. */
    const struct state_totals *totals = state_totals(state);
    cr_assert_leq((int64_t)bytes.len, totals->stored_size + totals->members_size +
                                          (int64_t)totals->rebalance_history_bytes + 300);
    return bytes;
}

static bool is_equal(const struct buf *a, const struct buf *b)
{
    return span_equal(buf_span(a), buf_span(b));
}

/* Guarantee 7, [identical replicas]: the live state, a replay of the log, and a snapshot with the
 * rest of the log have the same hash. */
Test(snapshot, restore_and_later_entries_give_the_same_state_as_a_full_replay)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random_log runtime, suffix, replay;
        struct state *one = state_new();
        struct state *other = state_new();
        struct state *third = state_new();
        random_log_init(&runtime, seed);
        random_log_init(&replay, seed);
        uint64_t cut = 1 + seed * 17 % STEPS;
        for (uint64_t i = 0; i < cut; i++) {
            cr_assert_geq(random_log_step(&runtime, one, NULL), 0);
            state_check(one);
        }
        struct buf snapshot = encode(one);
        cr_assert_eq(state_restore(other, buf_span(&snapshot)), 0);
        state_check(other);
        cr_assert_eq(state_totals(other)->hash, state_totals(one)->hash);
        cr_assert_eq(state_totals(other)->stored_size, state_totals(one)->stored_size);
        cr_assert_eq(state_totals(other)->members_size, state_totals(one)->members_size);
        struct buf again = encode(other);
        cr_assert(is_equal(&snapshot, &again), "seed %u: other bytes", (unsigned)seed);
        suffix = runtime;
        for (uint64_t i = cut; i < STEPS; i++) {
            random_log_step(&runtime, one, NULL);
            random_log_step(&suffix, other, NULL);
            cr_assert_eq(state_totals(other)->hash, state_totals(one)->hash, "seed %u, step %u",
                         (unsigned)seed, (unsigned)i);
        }
        for (uint64_t i = 0; i < STEPS; i++) {
            random_log_step(&replay, third, NULL);
        }
        cr_assert_eq(state_totals(third)->hash, state_totals(one)->hash);
        struct buf last = encode(one);
        struct buf last_replayed = encode(third);
        cr_assert(is_equal(&last, &last_replayed));
        state_check(one);
        state_check(other);
        buf_close(&snapshot);
        buf_close(&again);
        buf_close(&last);
        buf_close(&last_replayed);
        state_free(one);
        state_free(other);
        state_free(third);
    }
}

/* R8 (large decisions). A random log is rarely cut between two parts. */
Test(snapshot, has_the_parts_of_an_incomplete_record)
{
    struct state *one = state_new();
    struct state *other = state_new();
    struct record_group_created created = {.name = SPAN_LITERAL("g")};
    struct record_part chunk = {.is_first = true, .bytes = SPAN_LITERAL("m")};
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_GROUP_CREATED, &created);
    record_append(&records, RECORD_PART, &chunk);
    cr_assert_eq(state_apply(one, 1, 1, 0, buf_span(&records), NULL, 0), 2);
    struct buf snapshot = encode(one);
    cr_assert_eq(state_restore(other, buf_span(&snapshot)), 0);
    cr_assert_gt(state_totals(other)->members_size, 0, "of the chunk");
    buf_close(&records);
    buf_close(&snapshot);
    state_free(one);
    state_free(other);
}

struct seen {
    bool has_members, has_pending, has_offsets, has_assignment, is_changed;
    bool has_nodes, has_high, has_merged, has_retired;
    bool has_granted, has_started;
    bool has_owned, has_revoking, has_target, has_pattern, has_classic;
    bool has_ending, has_resting;
};

static void look_at_member(struct seen *seen, const struct member *member)
{
    seen->has_owned |= consumer_owned(member).count > 1;
    seen->has_revoking |= consumer_revoking(member).count > 0;
    seen->has_target |= consumer_target_of(member).count > 1;
    seen->has_classic |= member->consumer->is_classic;
}

static void look_at_group(struct seen *seen, const struct group *group)
{
    seen->has_members |= group->members_count > 16;
    seen->has_pending |= group->pending_count > 0;
    seen->has_offsets |= group->offsets.count > 16;
    seen->has_assignment |= group->has_assignment;
    seen->is_changed |= group->is_changed;
    seen->has_granted |= group_shards_of(group)->granted.count > 0;
    seen->has_started |= group_shards_of(group)->started.count > 0;
    for (int32_t i = 0; group->consumer != NULL && i < group->members_count; i++) {
        look_at_member(seen, group->members[i]);
    }
    for (int32_t i = 0; group->consumer != NULL && i < group->consumer->patterns_count; i++) {
        seen->has_pattern |= group->consumer->patterns[i].topics_count > 0;
    }
}

static void look_at_topic(struct seen *seen, const struct topic *topic)
{
    seen->has_high |= topic_high_offset(topic, 0) > 0;
    for (int32_t p = 0; p < topic->partitions_count; p++) {
        struct shard_label label = shard_names_label(topic, p);
        seen->has_ending |= label.phase == SHARD_ENDING;
        seen->has_resting |= label.phase == SHARD_VACANT && label.from_ms > 0;
        seen->has_merged |= lineage_shard(topic, p)->parents[1] >= 0;
        seen->has_retired |= lineage_shard(topic, p)->state == SHARD_RETIRED;
    }
}

/* Makes sure that the random histories do change something. */
Test(snapshot, histories_reach_all_kinds_of_rows)
{
    struct seen seen = {0};
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct random_log history;
        struct state *state = state_new();
        random_log_init(&history, seed);
        for (int i = 0; i < STEPS; i++) {
            random_log_step(&history, state, NULL);
            uint64_t at = 0;
            for (struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
                look_at_group(&seen, slot->committed);
            }
            at = 0;
            for (const struct topic *topic; (topic = state_next_topic(state, &at)) != NULL;) {
                look_at_topic(&seen, topic);
            }
            at = 0;
            seen.has_nodes |= state_next_node(state, &at) != NULL;
        }
        state_free(state);
    }
    cr_assert(seen.has_members && seen.has_pending && seen.has_offsets && seen.has_assignment);
    cr_assert(seen.is_changed && seen.has_nodes && seen.has_high && seen.has_merged);
    cr_assert(seen.has_retired && seen.has_owned && seen.has_revoking && seen.has_target);
    cr_assert(seen.has_granted && seen.has_started && seen.has_ending && seen.has_resting);
    cr_assert(seen.has_pattern && seen.has_classic);
}

/* The snapshot has the bytes of the moment when it was frozen, whatever is applied before they are
 * encoded. */
Test(snapshot, is_of_the_moment_it_was_frozen)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random_log history;
        struct state *state = state_new();
        random_log_init(&history, seed);
        for (int round = 0; round < 8; round++) {
            for (int i = 0; i < 60; i++) {
                random_log_step(&history, state, NULL);
            }
            struct buf before = encode(state);
            struct buf after = BUF_EMPTY;
            void *frozen = state_freeze(state);
            for (int i = 0; i < 60; i++) {
                random_log_step(&history, state, NULL);
                state_check(state);
            }
            state_encode(frozen, &after);
            state_release(state, frozen);
            state_check(state);
            cr_assert(is_equal(&before, &after), "seed %u", (unsigned)seed);
            buf_close(&before);
            buf_close(&after);
        }
        state_free(state);
    }
}

/* The name is stored in the slot, and the group's newest copy is younger than the snapshot. */
Test(snapshot, keeps_the_name_of_a_group_that_is_changed_and_then_deleted)
{
    struct state *state = state_new();
    struct group_slot *slot =
        state_add_group(state, group_new(&state->cow, state->next_id++, SPAN_LITERAL("gone")));
    struct buf before = encode(state);
    struct buf after = BUF_EMPTY;
    void *frozen = state_freeze(state);
    state_edit_group(state, slot);
    state_remove_group(state, slot);
    state_add_group(state, group_new(&state->cow, state->next_id++, SPAN_LITERAL("next")));
    state_encode(frozen, &after);
    state_release(state, frozen);
    cr_assert(is_equal(&before, &after));
    buf_close(&before);
    buf_close(&after);
    state_free(state);
}

/* A backup is made beside a snapshot, and either may end first. The groups fill several pages. */
Test(snapshot, two_versions_are_frozen_at_a_time)
{
    struct state_fixture t;
    struct random_log history;
    struct buf before[2];
    void *frozen[2] = {NULL, NULL};
    state_fixture_init(&t);
    for (int i = 0; i < 2 * COW_ARRAY_PAGE_ITEMS - 1; i++) {
        char name[20];
        snprintf(name, sizeof name, "filler-%d", i);
        state_fixture_group(&t, name);
    }
    random_log_init(&history, 1);
    for (int round = 0; round < 20; round++) {
        int which = round % 3 == 0;
        if (frozen[which] != NULL) {
            struct buf after = BUF_EMPTY;
            state_encode(frozen[which], &after);
            state_release(t.state, frozen[which]);
            cr_assert(is_equal(&before[which], &after), "round %d", round);
            struct state *copy = state_new();
            cr_assert_eq(state_restore(copy, buf_span(&after)), 0);
            state_free(copy);
            buf_close(&before[which]);
            buf_close(&after);
        }
        if (round < 18) {
            before[which] = encode(t.state);
            frozen[which] = state_freeze(t.state);
        }
        for (int i = 0; i < 40; i++) {
            random_log_step(&history, t.state, NULL);
        }
    }
    state_fixture_close(&t);
}

static void assert_fenced(const struct state *old, const struct state *new, int32_t restores)
{
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(old, &at)) != NULL;) {
        const struct group *group = state_group(new, slot->committed->name)->committed;
        cr_assert_eq(group->generation, slot->committed->generation + restores * FENCE_GENERATIONS);
        cr_assert_eq(group->members_count + group->pending_count, 0);
        cr_assert_eq(group->offsets.count, slot->committed->offsets.count);
        cr_assert(group->consumer == NULL ||
                  group->consumer->assignment_epoch == group->generation);
    }
    cr_assert_geq(state_totals(new)->epoch_base, state_totals(old)->owner_epoch);
    cr_assert_eq(fence_restores(state_totals(new)->index), restores);
    cr_assert_geq(state_totals(new)->epoch_base, owner_epoch_of_batch(state_totals(old)));
}

Test(snapshot, owner_epochs_follow_the_clock_and_exceed_the_backup)
{
    const int64_t now_ms = INT64_C(1800000000000);
    uint64_t base = owner_epoch_base(now_ms, 0);
    cr_assert_eq(owner_epoch_base(now_ms + 1, 0), base + 1024);
    cr_assert_eq(owner_epoch_base(now_ms, base - 1), base);
    cr_assert_gt(owner_epoch_base(now_ms, base), base + UINT32_MAX);
    cr_assert_gt(owner_epoch_base(0, base), base + UINT32_MAX);
    cr_assert_eq(owner_epoch_base(-1, 0), 0);
    cr_assert_lt(owner_epoch_base(INT64_MAX, 0), UINT64_C(1) << 52);
}

Test(snapshot, is_sound_behind_the_fence_of_a_restore)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random_log history;
        struct state *old = state_new();
        struct state *new = state_new();
        random_log_init(&history, seed);
        for (int i = 0; i < STEPS; i++) {
            random_log_step(&history, old, NULL);
        }
        struct buf bytes = encode(old);
        cr_assert_eq(state_restore(new, buf_span(&bytes)), 0);
        for (int32_t restores = 1; restores <= FENCE_RESTORES_MAX; restores *= 10) {
            cr_assert(state_fence(new, restores));
            state_check(new);
            buf_close(&bytes);
            bytes = encode(new);
            cr_assert_eq(state_restore(new, buf_span(&bytes)), 0);
            assert_fenced(old, new, restores);
        }
        buf_close(&bytes);
        state_free(old);
        state_free(new);
    }
}

Test(snapshot, copies_nothing_that_no_snapshot_holds)
{
    struct state_fixture t;
    state_fixture_init(&t);
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    uint64_t h = state_fixture_group(&t, "h");
    state_fixture_commit(&t, g, 0, -1, topic, 0, 1, "");
    const struct group *group = state_fixture_facts(&t, g);
    state_fixture_commit(&t, g, 0, -1, topic, 1, 1, "");
    cr_assert_eq(state_fixture_facts(&t, g), group, "no snapshot");
    const struct group *other = state_fixture_facts(&t, h);
    void *frozen = state_freeze(t.state);
    state_fixture_commit(&t, g, 0, -1, topic, 2, 1, "");
    const struct group *copy = state_fixture_facts(&t, g);
    cr_assert_neq(copy, group);
    cr_assert_eq(group->offsets.count, 2);
    state_fixture_commit(&t, g, 0, -1, topic, 3, 1, "");
    cr_assert_eq(state_fixture_facts(&t, g), copy, "once per snapshot");
    cr_assert_eq(state_fixture_facts(&t, h), other, "not touched");
    state_release(t.state, frozen);
    state_fixture_commit(&t, g, 0, -1, topic, 2, 2, "");
    cr_assert_eq(state_fixture_facts(&t, g), copy);
    state_fixture_close(&t);
}

/* A follower may have to install a snapshot while it makes one itself. */
Test(snapshot, can_be_replaced_while_frozen)
{
    struct random_log history, beside;
    struct state *state = state_new();
    struct state *leader = state_new();
    random_log_init(&history, 1);
    random_log_init(&beside, 2);
    for (int i = 0; i < 100; i++) {
        random_log_step(&history, state, NULL);
        random_log_step(&beside, leader, NULL);
    }
    struct buf before = encode(state);
    struct buf newer = encode(leader);
    struct buf after = BUF_EMPTY;
    void *frozen = state_freeze(state);
    cr_assert_eq(state_restore(state, buf_span(&newer)), 0);
    random_log_step(&beside, state, NULL);
    state_check(state);
    state_encode(frozen, &after);
    state_release(state, frozen);
    cr_assert(is_equal(&before, &after));
    state_check(state);
    buf_close(&before);
    buf_close(&newer);
    buf_close(&after);
    state_free(state);
    state_free(leader);
}

static struct buf sample(uint64_t seed)
{
    struct random_log history;
    struct state *state = state_new();
    random_log_init(&history, seed);
    for (int i = 0; i < 60; i++) {
        random_log_step(&history, state, NULL);
    }
    struct buf bytes = encode(state);
    state_free(state);
    return bytes;
}

static void reject(struct state *state, struct span bytes)
{
    uint64_t hash = state_totals(state)->hash;
    cr_assert_eq(state_restore(state, bytes), -1);
    cr_assert_eq(state_totals(state)->hash, hash, "the state is unchanged");
}

Test(snapshot, truncated_anywhere_is_rejected)
{
    struct buf bytes = sample(3);
    struct state *state = state_new();
    for (size_t len = 0; len < bytes.len; len++) {
        uint8_t *exact = malloc(len + 1);
        memcpy(exact, bytes.data, len);
        exact = realloc(exact, len == 0 ? 1 : len);
        reject(state, span_of(exact, len));
        free(exact);
    }
    buf_put_u8(&bytes, 0);
    reject(state, buf_span(&bytes));
    bytes.len--;
    cr_assert_eq(state_restore(state, buf_span(&bytes)), 0, "whole, it is not");
    state_free(state);
    buf_close(&bytes);
}

Test(snapshot, is_read_ahead_in_steps_while_the_old_facts_stay)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed += 6) {
        struct buf old = sample(seed + SEEDS);
        struct buf bytes = sample(seed);
        struct state *state = state_new();
        cr_assert_eq(state_restore(state, buf_span(&old)), 0);
        for (uint64_t i = 0; i < seed; i++) {
            cr_assert(state_read_ahead(state, buf_span(&bytes), 1));
        }
        state_read_ahead(state, SPAN_NULL, 0);
        size_t steps = 0;
        for (; state_read_ahead(state, buf_span(&bytes), 1); steps++) {
            struct buf meanwhile = encode(state);
            cr_assert(is_equal(&meanwhile, &old));
            buf_close(&meanwhile);
        }
        cr_assert_gt(steps, bytes.len / 8, "a step reads a row, or adds up a word");
        cr_assert_eq(state_restore(state, buf_span(&bytes)), 0);
        state_check(state);
        struct buf again = encode(state);
        cr_assert(is_equal(&again, &bytes));
        state_free(state);
        buf_close(&again);
        buf_close(&bytes);
        buf_close(&old);
    }
}

/* How many sweeps follow when a snapshot has replaced so many groups, or topics. */
static int count_sweeps(int count, bool are_topics)
{
    struct state_fixture t;
    state_fixture_init(&t);
    struct buf empty = encode(t.state);
    for (int i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof name, "%d", i);
        struct record_topic_created topic = {.name = text(name), .partitions = 1};
        memcpy(topic.uuid.bytes, &(int){i + 1}, sizeof i);
        if (are_topics) {
            record_append(&t.records, RECORD_TOPIC_CREATED, &topic);
        } else {
            record_append(&t.records, RECORD_GROUP_CREATED,
                          &(struct record_group_created){.name = topic.name});
        }
    }
    cr_assert_eq(state_apply(t.state, 1, 1, 1, buf_span(&t.records), NULL, 0), count);
    struct buf before = encode(t.state);
    struct buf frozen_bytes = BUF_EMPTY;
    void *frozen = state_freeze(t.state);
    cr_assert_eq(state_restore(t.state, buf_span(&empty)), 0);
    cr_assert_eq(state_totals(t.state)->groups, 0);
    int sweeps = 0;
    for (; state_has_garbage(t.state); sweeps++) {
        state_sweep(t.state);
    }
    state_encode(frozen, &frozen_bytes);
    state_release(t.state, frozen);
    cr_assert(is_equal(&frozen_bytes, &before));
    state_fixture_close(&t);
    buf_close(&frozen_bytes);
    buf_close(&before);
    buf_close(&empty);
    return sweeps;
}

Test(snapshot, the_groups_and_topics_that_it_replaces_are_freed_in_slices)
{
    for (int are_topics = 0; are_topics <= 1; are_topics++) {
        cr_assert_eq(count_sweeps(LIMIT_SCAN_BATCH - 1, are_topics), 0);
        cr_assert_eq(count_sweeps(LIMIT_SCAN_BATCH, are_topics), 1);
        cr_assert_eq(count_sweeps(2 * LIMIT_SCAN_BATCH + 1, are_topics), 2);
    }
}

Test(snapshot, with_any_bit_flipped_is_rejected)
{
    struct buf bytes = sample(4);
    struct state *state = state_new();
    for (size_t i = 0; i < bytes.len * 8; i++) {
        bytes.data[i / 8] ^= (uint8_t)(1 << i % 8);
        reject(state, buf_span(&bytes));
        bytes.data[i / 8] ^= (uint8_t)(1 << i % 8);
    }
    state_free(state);
    buf_close(&bytes);
}

Test(snapshot, damaged_at_random_is_rejected)
{
    struct random_log random;
    struct state *state = state_new();
    random_log_init(&random, 99);
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct buf bytes = sample(seed);
        struct buf damaged = BUF_EMPTY;
        for (int i = 0; i < 300; i++) {
            damaged.len = 0;
            buf_append(&damaged, bytes.data, bytes.len);
            for (uint64_t n = 1 + random_log_random(&random, 5); n > 0; n--) {
                size_t at = random_log_random(&random, damaged.len);
                size_t len = random_log_random(&random, 20);
                size_t from = random_log_random(&random, damaged.len);
                len = at + len > damaged.len ? damaged.len - at : len;
                len = from + len > damaged.len ? damaged.len - from : len;
                memmove(damaged.data + at, damaged.data + from, len);
            }
            if (!is_equal(&bytes, &damaged)) {
                reject(state, buf_span(&damaged));
            }
        }
        buf_close(&bytes);
        buf_close(&damaged);
    }
    state_free(state);
}

/* Two states that differ in a single field have different hashes and different bytes. */
Test(snapshot, carries_every_field)
{
    struct state_fixture t;
    state_fixture_init(&t);
    uint64_t g = state_fixture_group(&t, "g");
    struct record_member_protocol protocol = {text("range"), text("meta")};
    struct record_member member = {
        .member_id = text("m"),
        .instance_id = text("i"),
        .client_id = text("c"),
        .client_host = text("/h"),
        .session_timeout_ms = 1,
        .rebalance_timeout_ms = 2,
        .joined_without_id = true,
        .protocols = &protocol,
        .protocols_count = 1,
    };
    struct record_generation record = {.group = g,
                                       .generation = 3,
                                       .protocol_type = text("consumer"),
                                       .protocol_name = text("range"),
                                       .leader = text("m"),
                                       .members = &member,
                                       .members_count = 1};
    state_fixture_put(&t, RECORD_GENERATION, &record);
    state_fixture_assign(&t, g, 3);
    struct buf bytes = state_fixture_snapshot(&t);
    struct state *other = state_new();
    cr_assert_eq(state_restore(other, buf_span(&bytes)), 0);
    const struct group *a = state_fixture_facts(&t, g);
    const struct group *b = state_group_by_id(other, g)->committed;
    const struct member *m = a->members[0];
    const struct member *n = b->members[0];
    cr_assert(span_equal(a->name, b->name) && a->version == b->version);
    cr_assert(a->generation == b->generation && group_ext(a)->leader == group_ext(b)->leader);
    cr_assert(span_equal(group_protocol_type(a), group_protocol_type(b)));
    cr_assert(span_equal(group_protocol_name(a), group_protocol_name(b)));
    cr_assert(a->has_assignment && b->has_assignment && a->bytes == b->bytes);
    cr_assert(m->id == n->id && span_equal(m->member_id, n->member_id));
    cr_assert(span_equal(m->instance_id, n->instance_id));
    cr_assert(span_equal(m->client_id, n->client_id));
    cr_assert(span_equal(m->client_host, n->client_host));
    cr_assert_eq(n->session_timeout_ms, 1);
    cr_assert_eq(n->rebalance_timeout_ms, 2);
    cr_assert(n->joined_without_id);
    cr_assert(span_equal(n->protocols->at[0].name, text("range")));
    cr_assert(span_equal(n->protocols->at[0].metadata, text("meta")));
    cr_assert(span_equal(member_assignment(n), text("m")));
    buf_close(&bytes);
    state_free(other);
    state_fixture_close(&t);
}
