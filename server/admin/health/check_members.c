/* Checks a group's members, and finds the topics that they subscribe to. */

#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "server/admin/health/check.h"
#include "server/core/containers/hash.h"
#include "server/core/group/admin/group_state.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/runtime/session.h"
#include "server/core/state/group/group_policy.h"
#include "server/gateway/gateway.h"
#include "server/gateway/metadata/metadata_sync.h"
#include "server/server.h"

enum { SETTLED_THRESHOLDS = 5 };

static struct topic_track *subscribe(struct check *check, const struct topic *topic)
{
    struct topic_track *track = check_topic(check, topic);
    if (track != NULL) {
        track->is_subscribed = true;
    }
    return track;
}

/* Also notes a topic that is not found. report.c needs the detail to be its name. */
static struct topic_track *subscribe_by_name(struct check *check, struct span name, uint64_t member)
{
    const struct topic *topic = state_topic(check->state, name);
    if (topic != NULL || name.len == 0) {
        return subscribe(check, topic);
    }
    struct finding *finding = &check->findings[FINDING_MISSING_TOPIC];
    if (finding->members_count == 0) {
        finding_set_detail(finding, "%.*s", (int)name.len, (const char *)name.data);
    }
    finding_add_member(finding, member);
    return NULL;
}

/* A topic may be created after its consumers start, and a gateway then has to learn of it. */
static void check_missing(struct check *check)
{
    const struct server *server = check->health->server;
    const struct gateway *gateway = server->to_kafka;
    struct finding *finding = &check->findings[FINDING_MISSING_TOPIC];
    if (finding->members_count == 0) {
        check->track->resolved_ms = check->track->now_ms;
    } else if (gateway != NULL &&
               metadata_sync_status(gateway->metadata_sync)->problem != METADATA_SYNC_OK) {
        check_await(check, FINDING_MISSING_TOPIC);
    } else {
        int64_t refresh_ms = gateway == NULL ? 0 : server->config->gateway_refresh_ms;
        finding->count = check_lasts(check, FINDING_MISSING_TOPIC, check->track->resolved_ms,
                                     check->brief_ms + refresh_ms);
    }
}

/* Reads the topics of a classic member's subscription or assignment.
 * Decoding could take thirty times their size. Returns a hash of the set of names. */
static uint64_t read_classic(struct check *check,
                             struct span bytes,
                             uint64_t member,
                             bool is_assignment)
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
        struct topic_track *track = subscribe_by_name(check, span_of(name, len), member);
        uint32_t left = is_assignment ? reader_be32(&r) : 0;
        for (; left > 0 && !reader_is_failed(&r); left--, check_step(check, 0)) {
            uint32_t partition = reader_be32(&r);
            if (track != NULL && partition < (uint32_t)track->count) {
                track->shards[partition].classic_owner = member;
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
        read_classic(check, arena_copy(arena, member_assignment(member)), id, true);
        return read_classic(check, names, id, false);
    }
    uint64_t hash = hash_of_span(member->consumer->subscription->regex);
    for (int32_t i = 0; member != NULL && member->consumer != NULL &&
                        i < member->consumer->subscription->topics_count;
         i++) {
        struct span name = member->consumer->subscription->topics[i];
        hash += hash_of_span(name);
        subscribe_by_name(check, name, id);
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

/* Whether the present rebalance of a classic group takes too long. */
static bool is_stuck(struct check *check)
{
    struct group_track *track = check->track;
    const struct group *group = check->slot->committed;
    bool is_rebalancing =
        group->consumer == NULL && group_state_all[group_state_of(check->slot)].is_rebalancing;
    if (!is_rebalancing || group->generation != track->generation) {
        track->generation = group->generation;
        track->stable_ms = track->now_ms;
    }
    return is_rebalancing &&
           check_lasts(check, FINDING_REBALANCE_STUCK, track->stable_ms, check->threshold_ms);
}

/* A new leader learns of hangs and failures from each worker's next heartbeat. */
static void await_heartbeat(struct check *check, const struct member *member)
{
    const struct group_runtime *runtime = check->slot->runtime;
    const struct member_session *session = runtime == NULL ? NULL : session_of(runtime, member);
    if (check->is_inherited &&
        (session == NULL || (session->consumer->is_inherited && session->consumer->heard_ms < 0))) {
        check_await(check, FINDING_STALLED);
        check_await(check, FINDING_FAILING);
    }
}

void check_members(struct check *check)
{
    struct finding *mixed = &check->findings[FINDING_MIXED_SUBSCRIPTIONS];
    uint64_t first_hash = 0;
    struct finding *stuck = &check->findings[FINDING_REBALANCE_STUCK];
    bool is_late = is_stuck(check);
    int64_t waited_ms = check->track->now_ms - check->track->stable_ms;
    uint64_t sum = 0;
    /* Backwards, because a removal during a yield only shifts members to lower indexes. */
    for (int32_t at = INT32_MAX; (at = min(at, check->slot->committed->members_count) - 1) >= 0;) {
        const struct group *group = check->slot->committed;
        const struct member *member = group->members[at];
        uint64_t id = member->id;
        size_t bytes = member_bytes(member);
        sum += id;
        if (is_late && is_awaited(check->slot, member)) {
            stuck->count++;
            finding_add_member(stuck, id);
            finding_set_detail(stuck, "for %lld s", (long long)waited_ms / 1000);
        }
        if (consumer_is_worker(member)) {
            if (!member->consumer->is_away) {
                await_heartbeat(check, member);
            } else if (consumer_target_of(member).count > 0) {
                finding_add_member(&check->findings[FINDING_UNOWNED], id); /* its reservation */
            }
            read_topics(check, member); /* pools of workers with different topics are normal */
        } else if (span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
            check->track->poll_ms = member->rebalance_timeout_ms;
            uint64_t hash = read_topics(check, member);
            first_hash = mixed->members_count == 0 ? hash : first_hash;
            if (mixed->members_count == 0 || hash != first_hash) {
                finding_add_member(mixed, id);
            }
        }
        check_step(check, bytes);
    }
    read_patterns(check);
    check_missing(check);
    if (sum != check->track->members_sum) {
        check->track->members_sum = sum;
        check->track->members_ms = check->track->now_ms;
    }
    int64_t settle_ms =
        SETTLED_THRESHOLDS * check->threshold_ms +
        group_policy_setting(check->slot->committed, GROUP_SETTING_REBALANCE_DELAY_MS, 0);
    check->is_settled = check->track->now_ms - check->track->members_ms >= settle_ms;
    mixed->count = mixed->members_count > 1 && check_lasts(check, FINDING_MIXED_SUBSCRIPTIONS,
                                                           check->track->members_ms, settle_ms);
}
