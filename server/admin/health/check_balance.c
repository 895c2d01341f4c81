/* Finds a member that stays far above its share of the group's load, although other members could
 * take a good part of that.
 *
 * Requirements, subscriptions, pins or one heavy shard can keep a member there for a good reason.
 * Telling the two apart costs its shards times the members. So a check examines one *suspect*, and
 * they take turns. */

#include "server/admin/health/check.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/view/member_view.h"
#include "server/core/view/shard_view.h"

constexpr double SUSPECT_SHARES = 2;
/* A move helps if the receiver stays below this part of the suspect's load per capacity. */
constexpr double RECEIVER_PART = 0.75;
/* The part of the suspect's load for which a move must help. */
constexpr double MOVABLE_PART = 0.25;
/* Load is balanced in rounds, and a move may wait for a warm-up. */
constexpr int64_t UNBALANCED_THRESHOLDS = 5;

/* A member that could take some load of one topic from the suspect. */
struct receiver {
    uint64_t lacking; /* group_requirements_lacking() */
    double room;      /* the heaviest shard whose move would help */
};

struct scales {
    struct check *check;
    double default_weight; /* of a shard with neither a weight nor a load */
    double mean;           /* the load per capacity of all members that take shards */
    const struct member_health *suspect;
    double suspect_level; /* its load per capacity */
    struct receiver *receivers;
    int32_t receivers_count;
};

/* Negative: the shard has neither a weight nor a load, or the assignor only counts shards. */
static double weight_of(const struct check *check, const struct topic *topic, int32_t partition)
{
    const struct consumer_group *consumer = check->slot->committed->consumer;
    if (consumer == nullptr || !span_equal(consumer->assignor, SPAN_LITERAL("weighted"))) {
        return -1;
    }
    int32_t weight = shard_names_label(topic, partition).weight;
    if (weight > 0) {
        return weight;
    }
    int64_t now_ms = check->track->checked_ms;
    if (!shard_view_has_load(check->slot, topic->id, partition, now_ms)) {
        return -1;
    }
    return shard_view_load(check->slot, topic->id, partition, now_ms);
}

void check_balance_track(struct check *check,
                         const struct topic *topic,
                         const struct sample *sample,
                         struct member_health *owner)
{
    double weight = weight_of(check, topic, sample->partition);
    if (weight < 0) {
        return;
    }
    owner->weight += weight;
    owner->weighed_count++;
    if (shard_names_label(topic, sample->partition).weight == 0) {
        check->reported_load += weight;
        check->reported_count++;
    }
}

static double load_of(const struct scales *scales, const struct member_health *member)
{
    int32_t unweighed_count = member->shards_count - member->weighed_count;
    return member->weight + (unweighed_count * scales->default_weight);
}

/* 0: the member has no share, because it is gone, a spare or draining. */
static int32_t capacity_of(const struct check *check, const struct member_health *listed)
{
    const struct member *member = group_member_by_id(check->slot->committed, listed->id);
    if (!check_is_present(member) || member->consumer == nullptr || consumer_is_fenced(member)) {
        return 0;
    }
    if (member_view_role(check->slot, member) != MEMBER_VIEW_ACTIVE) {
        return 0;
    }
    return consumer_is_worker(member) ? member->consumer->worker->capacity : 1;
}

/* Sets the default weight and the mean. May yield. */
static void calibrate(struct scales *scales)
{
    const struct member_health_list *members = &scales->check->result.members;
    struct member_health sum = {0};
    int64_t capacity_sum = 0;
    for (int32_t i = 0; i < members->count; i++) {
        int32_t capacity = capacity_of(scales->check, &members->at[i]);
        if (capacity > 0) {
            capacity_sum += capacity;
            sum.weight += members->at[i].weight;
            sum.weighed_count += members->at[i].weighed_count;
            sum.shards_count += members->at[i].shards_count;
        }
        check_step(scales->check, 0);
    }
    /* The assignor has the same default. */
    int32_t reported_count = scales->check->reported_count;
    scales->default_weight = reported_count > 0 ? scales->check->reported_load / reported_count : 1;
    scales->mean = capacity_sum > 0 ? load_of(scales, &sum) / (double)capacity_sum : 0;
}

/* Chooses the first suspect whose id is at least [from], if any. May yield. */
static void find_suspect(struct scales *scales, uint64_t from)
{
    const struct member_health_list *members = &scales->check->result.members;
    for (int32_t i = 0; i < members->count; i++) {
        const struct member_health *member = &members->at[i];
        int32_t capacity = member->id >= from ? capacity_of(scales->check, member) : 0;
        double level = capacity > 0 ? load_of(scales, member) / capacity : 0;
        if (level > 0 && level >= SUSPECT_SHARES * scales->mean) {
            scales->suspect = member;
            scales->suspect_level = level;
            return;
        }
        check_step(scales->check, 0);
    }
}

/* May yield. */
static void find_receivers(struct scales *scales, uint64_t topic_id)
{
    struct check *check = scales->check;
    scales->receivers_count = 0;
    for (int32_t i = 0; i < check->result.members.count; i++) {
        const struct member_health *listed = &check->result.members.at[i];
        const struct group *group = check->slot->committed;
        const struct member *member = group_member_by_id(group, listed->id);
        const struct topic *topic = state_topic_by_id(check->state, topic_id);
        int32_t capacity = capacity_of(check, listed);
        double room = (RECEIVER_PART * scales->suspect_level * capacity) - load_of(scales, listed);
        bool could_help = topic != nullptr && capacity > 0 && room > 0;
        if (could_help && member_view_has_room(check->slot, member) &&
            consumer_subscribes(group, member, topic)) {
            scales->receivers[scales->receivers_count++] =
                (struct receiver){group_requirements_lacking(group, member, topic), room};
        }
        check_step(check, could_help ? member_bytes(member) : 0);
    }
}

/* The shard's weight if its move would help, and otherwise 0. */
static double movable_weight(const struct scales *scales, uint64_t topic_id, int32_t partition)
{
    const struct check *check = scales->check;
    const struct topic *topic = state_topic_by_id(check->state, topic_id);
    if (topic == nullptr || shard_view_is_pinned(check->slot, topic_id, partition)) {
        return 0;
    }
    double known = weight_of(check, topic, partition);
    double weight = known >= 0 ? known : scales->default_weight;
    for (int32_t i = 0; i < scales->receivers_count; i++) {
        const struct receiver *receiver = &scales->receivers[i];
        bool qualifies = group_requirements_allow(topic, partition, receiver->lacking);
        if (qualifies && weight <= receiver->room) {
            return weight;
        }
    }
    return 0;
}

/* May yield. */
static bool would_moves_help(struct scales *scales)
{
    struct check *check = scales->check;
    struct arena *arena = &check->health->arena;
    const struct member *member = group_member_by_id(check->slot->committed, scales->suspect->id);
    struct range_set held = consumer_held(member, arena);
    size_t receivers_bytes = (size_t)check->result.members.count * sizeof *scales->receivers;
    scales->receivers = arena_alloc_raw(arena, receivers_bytes);

    double movable = 0;
    for (int32_t i = 0; i < held.count; i++) {
        struct range range = held.ranges[i];
        if (i == 0 || range.topic != held.ranges[i - 1].topic) {
            find_receivers(scales, range.topic);
        }
        for (int32_t partition = range.first; partition < ranges_end_of(range); partition++) {
            movable += movable_weight(scales, range.topic, partition);
            check_step(check, (size_t)scales->receivers_count * sizeof *scales->receivers);
        }
    }
    return movable >= MOVABLE_PART * load_of(scales, scales->suspect);
}

/* Whether Roster is expected to have balanced the group by now. */
static bool should_be_balanced(const struct check *check)
{
    const struct group *group = check->slot->committed;
    if (group->consumer == nullptr || check_lagging_assigns_by_topic(group)) {
        return false;
    }
    /* Shards are kept away from workers on which they have failed. */
    bool has_failures = check->findings[FINDING_EJECTED].count > 0 ||
                        check->findings[FINDING_FAILING].count > 0 ||
                        check->findings[FINDING_BACKING_OFF].count > 0;
    return check->is_settled && !has_failures && check->findings[FINDING_NOT_MONITORED].count == 0;
}

void check_balance(struct check *check)
{
    struct group_track *track = check->track;
    struct scales scales = {.check = check};
    if (should_be_balanced(check)) {
        calibrate(&scales);
        find_suspect(&scales, track->next_suspect);
    }
    if (scales.suspect == nullptr) {
        track->next_suspect = 0;
        track->balanced_ms = track->now_ms;
        return;
    }

    uint64_t id = scales.suspect->id;
    bool is_unbalanced = would_moves_help(&scales);
    if (!is_unbalanced || id != track->next_suspect) {
        track->balanced_ms = track->now_ms;
    }
    track->next_suspect = is_unbalanced ? id : id + 1;

    int64_t period_ms = UNBALANCED_THRESHOLDS * check->threshold_ms;
    if (check_elapsed_ms(check, track->balanced_ms) >= period_ms) {
        struct finding *finding = &check->findings[FINDING_UNBALANCED];
        finding->count = 1;
        check_name_member(check, FINDING_UNBALANCED, id);
        finding_set_detail(finding, "it carries %.1f times its share",
                           scales.suspect_level / scales.mean);
    }
}
