/* Makes statements of the rows of metrics.def, in the function that includes this. That function
 * defines the kinds of rows that it needs. A file can include this only once.
 *
 * The list that a COUNTERS row names has two kinds of rows:
 *
 *   X(field, STABLE or EXPERIMENTAL, help)     a metric of its own
 *   LIMIT(field, name, ROUTINE or REPORTED)    a series of roster_limit_hits_total
 *
 * A limit's name is the key of its setting, or a plain name if it has none or several. A routine
 * hit only closes an idle connection or applies backpressure, so no finding or alert reports it.
 * These rows become:
 *
 *   EACH_COUNTER(prefix, status_prefix, field, value, tier, help)
 *   EACH_LIMIT(status_prefix, field, value, name, is_routine) */
#ifndef SERVER_ADMIN_METRICS_METRICS_EXPAND_H
#define SERVER_ADMIN_METRICS_METRICS_EXPAND_H

#ifndef SECTION
#define SECTION(...)
#endif
#ifndef EXPERIMENTAL_SECTION
#define EXPERIMENTAL_SECTION(...)
#endif
#ifndef EXPERIMENTAL
#define EXPERIMENTAL
#endif
#ifndef EACH_COUNTER
#define EACH_COUNTER(...)
#endif
#ifndef EACH_LIMIT
#define EACH_LIMIT(...)
#endif
#ifndef METRIC
#define METRIC(...)
#endif
#ifndef STATUS
#define STATUS(...)
#endif
#ifndef TIME
#define TIME(...)
#endif
#ifndef HISTOGRAM
#define HISTOGRAM(...)
#endif
#ifndef FAMILY
#define FAMILY(...)
#endif

#define IS_ROUTINE_ROUTINE true
#define IS_ROUTINE_REPORTED false
#define ONE_COUNTER(field, tier, help) \
    EACH_COUNTER(prefixes[0], prefixes[1], #field, counters->field, TIER_##tier, help)
#define ONE_LIMIT(field, name, kind) \
    EACH_LIMIT(prefixes[1], #field, counters->field, name, IS_ROUTINE_##kind)
#define COUNTERS(list, values, prefix, status_prefix)           \
    {                                                           \
        const char *const prefixes[] = {prefix, status_prefix}; \
        const typeof(values) *counters = &(values);             \
        (void)prefixes;                                         \
        (void)counters;                                         \
        list(ONE_COUNTER, ONE_LIMIT)                            \
    }

#include "server/admin/metrics/metrics.def"

#endif
