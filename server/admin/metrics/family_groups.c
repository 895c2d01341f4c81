/* Labelled metrics about groups. */
#include <string.h>

#include "server/admin/metrics/family.h"
#include "server/core/state/records/record.h"

enum { SERIES_STEPS = 2 };

static void put_causes(struct exposition *out, const char *protocol, const uint64_t counts[CAUSES])
{
    for (enum rebalance_cause cause = CAUSE_NONE + 1; cause < CAUSES; cause++) {
        const char *labels = exposition_print(out->arena, "protocol=\"%s\",cause=\"%s\"", protocol,
                                              rebalance_cause_name(cause));
        exposition_whole(out, labels, counts[cause]);
    }
}

void family_groups_rebalances(struct exposition *out, const struct coordinator_counters *core)
{
    put_causes(out, "classic", core->classic_rebalances);
    put_causes(out, "consumer", core->consumer_rebalances);
}

void family_groups_states(struct exposition *out, const struct group_scan *scan)
{
    for (int i = 0; i < GROUP_STATES; i++) {
        const struct group_state *state = &group_state_all[i];
        const char *labels =
            exposition_print(out->arena, "protocol=\"%s\",state=\"%s\"", state->type, state->name);
        exposition_whole(out, labels, scan->by_state[i]);
    }
}

/* Writes one series, and may yield. */
static void put_series(struct exposition *out,
                       const char *labels,
                       int64_t value,
                       enum exposition_unit unit)
{
    exposition_value(out, labels, value, unit);
    yield_steps(out->yield, SERIES_STEPS + (int64_t)(strlen(labels) / YIELD_STEP_BYTES));
}

/* The same for the int64_t at the offset [field] of [row]. */
static void put_field(struct exposition *out,
                      const char *labels,
                      const void *row,
                      size_t field,
                      enum exposition_unit unit)
{
    int64_t value;
    memcpy(&value, (const char *)row + field, sizeof value);
    put_series(out, labels, value, unit);
}

void family_groups_each(struct exposition *out,
                        const struct group_scan *scan,
                        size_t field,
                        enum exposition_unit unit)
{
    for (int32_t i = 0; i < scan->groups_count; i++) {
        put_field(out, scan->groups[i].labels, &scan->groups[i], field, unit);
    }
}

void family_groups_partitions(struct exposition *out,
                              const struct group_scan *scan,
                              size_t field,
                              enum exposition_unit unit)
{
    for (int32_t i = 0; i < scan->partitions_count; i++) {
        put_field(out, scan->partitions[i].labels, &scan->partitions[i].lag, field, unit);
    }
}

void family_groups_unowned(struct exposition *out, const struct group_scan *scan)
{
    static const char *const reasons[UNOWNED_REASONS] = {"paused", "backing_off", "no_subscriber",
                                                         "limit",  "unassigned",  "missing_label"};
    for (int32_t i = 0; i < scan->groups_count; i++) {
        const struct group_scan_group *group = &scan->groups[i];
        if (group->stalled_ms < 0) {
            continue; /* the health monitor has no result for it */
        }
        for (int k = 0; k < UNOWNED_REASONS; k++) {
            if (k == UNOWNED_MISSING_LABEL && group->unowned[k] == 0) {
                continue; /* most groups have no requirements, and need no series for them */
            }
            const char *labels =
                exposition_print(out->arena, "%s,reason=\"%s\"", group->labels, reasons[k]);
            put_series(out, labels, group->unowned[k], EXPOSITION_WHOLE);
        }
    }
}

void family_groups_health(struct exposition *out, const struct group_scan *scan)
{
    for (int32_t i = 0; i < scan->groups_count; i++) {
        const struct group_scan_group *group = &scan->groups[i];
        if (group->verdict != NULL) {
            const char *labels =
                exposition_print(out->arena, "%s,health=\"%s\"", group->labels, group->verdict);
            put_series(out, labels, 1, EXPOSITION_WHOLE);
        }
    }
}

void family_groups_findings(struct exposition *out,
                            const struct group_scan *scan,
                            enum family_findings kind)
{
    for (int32_t i = 0; i < scan->groups_count; i++) {
        const struct group_scan_series *series =
            kind == FAMILY_BY_SHARD ? scan->groups[i].shard_findings : scan->groups[i].findings;
        for (; series != NULL; series = series->next) {
            put_series(out, series->labels, series->value, EXPOSITION_WHOLE);
        }
    }
}
