/* What a node tells the others about itself: its replication status, its own findings, its repeated
 * warnings, and the clients that it has rejected.
 *
 * A report is a sequence of items, each with a type and a length. A reader skips unknown types,
 * unknown findings and the rest of a longer item, so a later release can add to it. Times are sent
 * as ages, so the nodes' clocks need not agree. */
#ifndef SERVER_ADMIN_NODES_NODE_REPORT_H
#define SERVER_ADMIN_NODES_NODE_REPORT_H

#include "raftlog/raftlog.h"
#include "server/admin/health/finding.h"
#include "server/system/log/rejections.h"
#include "server/system/log/warnings.h"

enum cluster_code {
#define CLUSTER_FINDING(id_, ...) CLUSTER_##id_,
#include "server/admin/nodes/findings.def"
#undef CLUSTER_FINDING
    CLUSTER_CODES
};

struct cluster_finding_kind {
    const char *code;
    enum severity severity;
    const char *events; /* separated by spaces */
    const char *advice;
};
extern const struct cluster_finding_kind node_report_kinds[CLUSTER_CODES];

struct node_replication {
    uint64_t leader_id; /* 0: it knows none */
    bool has_caught_up; /* since its start */
    uint64_t lag_ms;    /* since it was last known to be current, or else since its start */
};

enum { NODE_REPORT_FINDINGS = 64 };

/* Its strings borrow from the encoded report. */
struct node_report {
    struct node_replication replication;
    struct node_finding {
        enum cluster_code code;
        struct span message;
    } findings[NODE_REPORT_FINDINGS];
    size_t findings_count;
    uint64_t unreachable[RAFTLOG_NODES_MAX];
    size_t unreachable_count;
    struct warning warnings[WARNINGS_ENTRIES];
    size_t warnings_count;
    struct rejection rejections[REJECTIONS_MAX];
    size_t rejections_count;
};

/* These append items to an encoded report. */
void node_report_put_replication(struct buf *out, struct node_replication replication);
void node_report_put_unreachable(struct buf *out, uint64_t node_id);
void node_report_put_finding(struct buf *out, enum cluster_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Appends the warnings and rejections of this process. */
void node_report_put_events(struct buf *out);

/* Returns false if [bytes] are malformed. Items that exceed an array are dropped. */
bool node_report_decode(struct node_report *report, struct span bytes);

#endif
