/* A node judges itself by its own metrics, with the thresholds of deploy/monitoring/alerts.yml, and
 * writes its report (node_report.h). Times are by the monotonic clock. */
#ifndef SERVER_ADMIN_NODES_SELF_CHECK_H
#define SERVER_ADMIN_NODES_SELF_CHECK_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "server/admin/metrics/limit_hits.h"

struct admin;

enum { SELF_CHECK_MINUTES = 10 };

/* The values of some counters at one time. */
struct self_sample {
    int64_t at_ms;
    uint64_t leader_changes, audit_lines_lost;
    uint64_t writes, slow_writes;
    int64_t busy_us;
    struct limit_hits limits;
};

struct self_check {
    int64_t started_ms;
    int64_t brokers_reached_ms;                     /* when it last reached all served brokers */
    struct self_sample samples[SELF_CHECK_MINUTES]; /* a ring, with one for each minute */
    size_t samples_count;                           /* since the start */
};

/* Also begins to count the log's warnings. */
void self_check_init(struct admin *admin);
/* Call this about once a second, while the log is open. */
void self_check_tick(struct admin *admin);
/* Appends this node's report. [ctx] is the struct admin. */
void self_check_write(void *ctx, struct buf *out);
/* Appends the findings that follow from the growth of the counters between two samples. */
void self_check_compare(struct buf *out,
                        const struct self_sample *before,
                        const struct self_sample *now);

#endif
