#include "server/admin/metrics/group_scan.h"

#include "rpc/base/minmax.h"
#include "server/admin/health/report.h"
#include "server/admin/metrics/top_k.h"
#include "server/core/coordinator.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/view/group_view.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/server.h"
#include "server/system/clock.h"
#include "server/system/exposition.h"

enum {
    SMALL_LAG = 1000, /* a lag below this does not raise a group's rank */
    ID_BITS = 56,     /* of a key; the bits above have the rank */
    SERIES_STEPS = 8  /* to make the labels of a series */
};

/* Lags are as large as clients like, so their sum needs more than 64 bits. */
__extension__ typedef __int128 wide_lag;

struct scanner {
    const struct exchange *exchange;
    struct group_scan *scan;
    const struct state *state;
    const struct coordinator_limits *limits;
    struct arena *arena;
    struct yield *yield;
    int64_t wall_ms;
    int32_t partitions_max;
    int32_t shard_findings_count;
    uint64_t creator; /* the last one that was looked up */
    wide_lag omitted_lag;
};

static int64_t clamped(wide_lag sum)
{
    return sum > INT64_MAX ? INT64_MAX : (int64_t)(sum < 0 ? 0 : sum);
}

static void update_peak(int64_t *peak, int64_t used, int64_t quota)
{
    *peak = max(*peak, quota == 0 ? 0 : used * 1000000 / quota);
}

static void update_quota_peaks(struct scanner *s, uint64_t creator)
{
    if (creator == s->creator) {
        return;
    }
    struct group_scan *scan = s->scan;
    struct usage usage = state_usage(s->state, creator);
    s->creator = creator;
    struct usage quota = coordinator_quota_of(s->limits, creator);
    update_peak(&scan->peak_groups, usage.groups, quota.groups);
    update_peak(&scan->peak_topics, usage.topics, quota.topics);
    update_peak(&scan->peak_partitions, usage.partitions, quota.partitions);
    update_peak(&scan->peak_offsets, usage.offsets, quota.offsets);
    update_peak(&scan->peak_bytes, usage.stored_size + usage.members_size, quota.stored_size);
}

/* ---- One group ---- */

static void add_lag(struct group_scan_group *sum, const struct lag *lag)
{
    if (lag->offsets >= 0) {
        sum->lag = clamped((wide_lag)max(sum->lag, 0) + lag->offsets);
    }
    sum->time_lag_ms = max(sum->time_lag_ms, lag->time_ms);
    if (lag->commit_age_ms >= 0 &&
        (sum->commit_age_ms < 0 || lag->commit_age_ms < sum->commit_age_ms)) {
        sum->commit_age_ms = lag->commit_age_ms;
    }
}

static const char *shard_labels(struct scanner *s, const char *group, struct shard_id id)
{
    struct shard_digits digits;
    struct span name = shard_names_of(id.topic, id.partition, &digits);
    s->yield->steps += SERIES_STEPS;
    return exposition_print(s->arena, "%s,topic=\"%.*s\",partition=\"%d\",shard=\"%.*s\"", group,
                            (int)id.topic->name.len, (const char *)id.topic->name.data,
                            id.partition, (int)name.len,
                            name.len == 0 ? "" : (const char *)name.data);
}

static void add_series(struct scanner *s,
                       const struct group_scan_series **list,
                       const char *labels,
                       const struct finding *finding,
                       int64_t value)
{
    const struct finding_kind *kind = &finding_kinds[finding->code];
    struct group_scan_series *series = arena_alloc(s->arena, sizeof *series);
    *series =
        (struct group_scan_series){exposition_print(s->arena, "%s,code=\"%s\",level=\"%s\"", labels,
                                                    kind->code, finding_severities[kind->severity]),
                                   value, *list};
    *list = series;
    s->yield->steps += SERIES_STEPS;
}

static void add_health(struct scanner *s, struct group_scan_group *sum, const struct group *group)
{
    const struct group_health *health = health_of_group(health_of(s->exchange), group);
    if (health == NULL) {
        sum->stalled_ms = sum->load_milli = -1;
        return;
    }
    sum->verdict = health_verdict(health);
    sum->severity = health->severity;
    sum->stalled_ms = health->stalled_ms;
    sum->load_milli = health->load < 1e15 ? (int64_t)(health->load * 1000 + 0.5) : INT64_MAX;
    if (health->stalled_ms < 0) {
        sum->load_milli = -1;
    }
    for (int i = 0; i < UNOWNED_REASONS; i++) {
        sum->unowned[i] = health->unowned[i];
    }
    for (int32_t i = 0; sum->labels != NULL && i < health->findings_count; i++) {
        const struct finding *finding = &health->findings[i];
        add_series(s, &sum->findings, sum->labels, finding, finding->count);
        for (int32_t k = 0; k < finding->shards_count; k++) {
            struct shard_id id = health_report_shard(s->exchange, finding->shards[k]);
            if (id.topic != NULL && s->shard_findings_count++ < s->partitions_max) {
                add_series(s, &sum->shard_findings, shard_labels(s, sum->labels, id), finding, 1);
            }
        }
    }
}

static void keep_partition(struct scanner *s,
                           const char *group,
                           const struct topic *topic,
                           int32_t partition,
                           struct lag lag)
{
    const char *labels = shard_labels(s, group, (struct shard_id){topic, partition});
    s->scan->partitions[s->scan->partitions_count++] = (struct group_scan_partition){labels, lag};
}

/* [labels]: those of a group that is shown, or NULL. If offsets are deleted during a yield, others
 * may be missed. Reading from the last row to the first would find some twice, and Prometheus
 * rejects that. */
static struct group_scan_group sum_up(struct scanner *s,
                                      const struct group_slot *slot,
                                      const char *labels)
{
    const struct group *group = slot->committed;
    struct group_scan_group sum = {
        .labels = labels,
        .members = group->members_count,
        .epoch = group->generation,
        .is_rebalancing = group_state_all[group_state_of(slot)].is_rebalancing,
        .lag = -1,
        .time_lag_ms = -1,
        .commit_age_ms = -1,
        .failing_shards = group_view_failing_shards(slot),
    };
    add_health(s, &sum, group);
    uint64_t id = group->id;
    uint32_t count = group->offsets.count;
    bool keeps =
        labels != NULL && count <= (uint32_t)(s->partitions_max - s->scan->partitions_count);
    const struct topic *topic = NULL;
    const struct offset_row *row;
    for (uint32_t at = 0; slot != NULL && count-- > 0 &&
                          (row = offsets_next(&slot->committed->offsets, &at)) != NULL;) {
        if (topic == NULL || topic->id != row->topic) {
            topic = state_topic_by_id(s->state, row->topic);
        }
        if (topic != NULL) {
            struct lag lag =
                lag_of(health_of(s->exchange), slot, topic, row->partition, row, s->wall_ms);
            add_lag(&sum, &lag);
            if (keeps && authz_may_describe(s->exchange, ACL_TOPIC, topic->name)) {
                keep_partition(s, labels, topic, row->partition, lag);
            }
        }
        if (yield_step(s->yield, offset_row_metadata(row).len)) {
            slot = state_group_by_id(s->state, id);
            topic = NULL;
        }
    }
    return sum;
}

/* First come groups that an alert may be about, then those whose lag has more digits, then those
 * with members. The result is below 256. */
static uint64_t rank_of(const struct group_scan_group *group)
{
    uint64_t urgency = group->is_rebalancing && group->severity < SEVERITY_WARNING
                           ? SEVERITY_WARNING
                           : group->severity;
    uint64_t digits = 0;
    for (int64_t lag = group->lag; lag >= SMALL_LAG; lag /= 10) {
        digits++;
    }
    return urgency << 6 | digits << 1 | (group->members > 0);
}

/* ---- All groups ---- */

/* Counts everything as omitted, and sorts the keys of the chosen groups. Returns their number. */
static int32_t choose(struct scanner *s, struct top_k *chosen)
{
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(s->state, &at)) != NULL;) {
        uint64_t id = slot->committed->id;
        s->scan->by_state[group_state_of(slot)]++;
        s->scan->omitted_groups++;
        s->scan->omitted_partitions += slot->committed->offsets.count;
        update_quota_peaks(s, slot->committed->creator);
        bool is_shown = authz_may_describe(s->exchange, ACL_GROUP, slot->committed->name);
        struct group_scan_group sum = sum_up(s, slot, NULL);
        s->omitted_lag += max(sum.lag, 0);
        if (is_shown) {
            top_k_offer(chosen, ~rank_of(&sum) << ID_BITS | id);
        }
        yield_steps(s->yield, 2);
    }
    int32_t count = chosen->count;
    for (; chosen->count > 0; yield_steps(s->yield, 1)) {
        top_k_pop(chosen);
    }
    return count;
}

static void keep_group(struct scanner *s, const struct group_slot *slot)
{
    const char *name = exposition_escape(s->arena, slot->committed->name);
    struct group_scan_group sum = sum_up(s, slot, exposition_print(s->arena, "group=\"%s\"", name));
    s->scan->groups[s->scan->groups_count++] = sum;
    s->omitted_lag -= max(sum.lag, 0);
}

static void scan_groups(struct scanner *s, int32_t limit)
{
    struct group_scan *scan = s->scan;
    struct top_k chosen = {arena_alloc_raw(s->arena, (size_t)limit * sizeof(uint64_t)), limit, 0};
    int32_t count = choose(s, &chosen);
    scan->groups = arena_alloc_raw(s->arena, (size_t)count * sizeof *scan->groups);
    scan->partitions =
        arena_alloc_raw(s->arena, (size_t)s->partitions_max * sizeof *scan->partitions);
    for (int32_t i = 0; i < count; i++, yield_steps(s->yield, SERIES_STEPS)) {
        uint64_t id = chosen.numbers[i] & ((UINT64_C(1) << ID_BITS) - 1);
        const struct group_slot *slot = state_group_by_id(s->state, id);
        if (slot != NULL) {
            keep_group(s, slot);
        }
    }
    scan->omitted_groups -= count;
    scan->omitted_lag = scan->omitted_groups == 0 ? 0 : clamped(s->omitted_lag);
    scan->omitted_partitions = max(scan->omitted_partitions - scan->partitions_count, 0);
}

const struct group_scan *group_scan_run(struct exchange *exchange)
{
    const struct config *config = exchange->server->config;
    struct scanner s = {
        .exchange = exchange,
        .scan = arena_alloc(&exchange->arena, sizeof *s.scan),
        .limits = driver_limits(&exchange->server->driver),
        .state = exchange_state(exchange),
        .arena = &exchange->arena,
        .yield = exchange->yield,
        .wall_ms = clock_wall_ms(),
        .partitions_max = (int32_t)config->metrics_partitions_max,
    };
    s.scan->is_leader = driver_is_leading(&exchange->server->driver);
    if (s.scan->is_leader) {
        uint64_t at = 0;
        for (const struct topic *topic; (topic = state_next_topic(s.state, &at)) != NULL;) {
            update_quota_peaks(&s, topic->creator);
            yield_steps(s.yield, 1);
        }
        scan_groups(&s, (int32_t)config->metrics_groups_max);
    }
    return s.scan;
}
