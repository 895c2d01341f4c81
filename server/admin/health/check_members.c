/* Checks a group's members, and finds the topics that they subscribe to. */
#include <ctype.h>

#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "server/admin/health/check.h"
#include "server/core/containers/hash.h"
#include "server/core/group/admin/group_state.h"
#include "server/core/group/runtime/session.h"
#include "server/core/state/group/group_policy.h"

enum { SETTLED_THRESHOLDS = 5, STEM_BYTES = 64 };

/* The first distinct values of a property, each with a member that has it. */
struct variants {
    int32_t count;
    uint64_t hashes[3], members[3];
};

static void add_variant(struct variants *variants, uint64_t hash, uint64_t member)
{
    for (int32_t i = 0; i < variants->count; i++) {
        if (variants->hashes[i] == hash) {
            return;
        }
    }
    if ((size_t)variants->count < sizeof variants->hashes / sizeof hash) {
        variants->hashes[variants->count] = hash;
        variants->members[variants->count++] = member;
    }
}

static void report_variants(struct finding *finding, const struct variants *variants)
{
    finding->count = 1;
    for (int32_t i = 0; i < variants->count; i++) {
        finding_add_member(finding, variants->members[i]);
    }
}

/* A client id up to its first number, which may be hexadecimal: "billing-" of "billing-f7c9-2". */
static struct span stem_of(struct span id)
{
    size_t len = 0;
    while (len < min(id.len, STEM_BYTES) && !isdigit(id.data[len])) {
        len++;
    }
    while (len > 0 && len < id.len && isxdigit(id.data[len - 1])) {
        len--;
    }
    return len == 0 ? SPAN_EMPTY : span_of(id.data, len);
}

static struct topic_track *subscribe(struct check *check, const struct topic *topic)
{
    struct topic_track *track = check_topic(check, topic);
    if (track != NULL) {
        track->is_subscribed = true;
    }
    return track;
}

/* Reads the topics of a classic subscription, or of the assignment of [owner] if that is not 0.
 * Decoding could take thirty times their size. Returns a hash of the set of names. */
static uint64_t read_classic(struct check *check, struct span bytes, uint64_t owner)
{
    uint64_t hash = 0;
    struct reader r = reader_of(bytes);
    reader_be16(&r); /* the version */
    for (uint32_t topics = reader_be32(&r); topics > 0; topics--) {
        uint16_t len = reader_be16(&r);
        const uint8_t *name = reader_take(&r, len);
        if (reader_is_failed(&r)) {
            break;
        }
        hash += hash_of_span(span_of(name, len));
        struct topic_track *track = subscribe(check, state_topic(check->state, span_of(name, len)));
        uint32_t left = owner == 0 ? 0 : reader_be32(&r);
        for (; left > 0 && !reader_is_failed(&r); left--, check_step(check, 0)) {
            uint32_t partition = reader_be32(&r);
            if (track != NULL && partition < (uint32_t)track->count) {
                track->shards[partition].classic_owner = owner;
            }
        }
        check_step(check, len);
    }
    return hash;
}

/* Tracks the member's topics, and returns a hash of its subscription. May yield. */
static uint64_t read_topics(struct check *check, const struct member *member)
{
    uint64_t id = member->id;
    if (member->consumer == NULL) {
        struct arena *arena = &check->health->arena;
        arena_reset(arena, member_bytes(member) + arena->used);
        struct span names =
            arena_copy(arena, group_member_metadata(check->slot->committed, member));
        read_classic(check, arena_copy(arena, member_assignment(member)), id);
        return read_classic(check, names, 0);
    }
    uint64_t hash = hash_of_span(member->consumer->subscription->regex);
    for (int32_t i = 0; member != NULL && member->consumer != NULL &&
                        i < member->consumer->subscription->topics_count;
         i++) {
        struct span name = member->consumer->subscription->topics[i];
        hash += hash_of_span(name);
        subscribe(check, state_topic(check->state, name));
        check_step(check, name.len);
        member = group_member_by_id(check->slot->committed, id);
    }
    return hash;
}

static void read_patterns(struct check *check)
{
    const struct consumer_group *group;
    for (int32_t i = 0, k = 0;
         (group = check->slot->committed->consumer) != NULL && i < group->patterns_count;
         check_step(check, 0)) {
        if (k < group->patterns[i].topics_count) {
            subscribe(check, state_topic_by_id(check->state, group->patterns[i].topics[k++]));
        } else {
            i++;
            k = 0;
        }
    }
}

/* Whether the rebalance of a classic group needs this member's JoinGroup or SyncGroup. */
static bool is_awaited(const struct group_slot *slot, const struct member *member)
{
    if (span_equal(group_state_name(slot), SPAN_LITERAL("CompletingRebalance"))) {
        return member->id == group_ext(slot->committed)->leader;
    }
    const struct member_session *session =
        slot->runtime == NULL ? NULL : session_of(slot->runtime, member);
    return session != NULL && session->join == NULL;
}

/* How long the present rebalance of a classic group has taken. */
static int64_t rebalancing_ms(struct check *check)
{
    struct group_track *track = check->track;
    const struct group *group = check->slot->committed;
    if (group->consumer != NULL || group->generation != track->generation ||
        !group_state_all[group_state_of(check->slot)].is_rebalancing) {
        track->generation = group->generation;
        track->stable_ms = track->now_ms;
    }
    return track->now_ms - track->stable_ms;
}

static bool is_settled(struct check *check, uint64_t members_sum)
{
    struct group_track *track = check->track;
    if (members_sum != track->members_sum) {
        track->members_sum = members_sum;
        track->members_ms = track->now_ms;
    }
    return track->now_ms - track->members_ms >=
           SETTLED_THRESHOLDS * check->threshold_ms +
               group_policy_setting(check->slot->committed, GROUP_SETTING_REBALANCE_DELAY_MS, 0);
}

void check_members(struct check *check)
{
    struct variants stems = {0};
    struct variants subscriptions = {0};
    struct finding *stuck = &check->findings[FINDING_REBALANCE_STUCK];
    int64_t waited_ms = rebalancing_ms(check);
    uint64_t sum = 0;
    /* Backwards, because a removal during a yield only shifts members to lower indexes. */
    for (int32_t at = INT32_MAX; (at = min(at, check->slot->committed->members_count) - 1) >= 0;) {
        const struct group *group = check->slot->committed;
        const struct member *member = group->members[at];
        uint64_t id = member->id;
        size_t bytes = member_bytes(member);
        sum += id;
        if (waited_ms >= check->threshold_ms && is_awaited(check->slot, member)) {
            stuck->count++;
            finding_add_member(stuck, id);
            finding_set_detail(stuck, "for %lld s", (long long)waited_ms / 1000);
        }
        if (consumer_is_worker(member)) {
            read_topics(check, member); /* pools of workers with different topics are normal */
        } else if (span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
            add_variant(&stems, hash_of_span(stem_of(member->client_id)), id);
            add_variant(&subscriptions, read_topics(check, member), id);
        }
        check_step(check, bytes);
    }
    read_patterns(check);
    check->is_settled = is_settled(check, sum);
    /* More than two stems suggest that the ids are host names. */
    if (check->is_settled && stems.count == 2) {
        report_variants(&check->findings[FINDING_SHARED_GROUP_ID], &stems);
        finding_set_detail(&check->findings[FINDING_SHARED_GROUP_ID], "the client ids differ");
    }
    if (check->is_settled && subscriptions.count > 1) {
        report_variants(&check->findings[FINDING_MIXED_SUBSCRIPTIONS], &subscriptions);
    }
}
