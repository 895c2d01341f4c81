/* Keeps the latest report (node_report.h) of each member of the cluster, including this node.
 *
 * It requests them once a second over channels (raftlog/channel.h), so it needs neither a leader
 * nor the others' admin ports. A channel has one request in flight. Times are by the monotonic
 * clock. */
#ifndef SERVER_ADMIN_NODES_COLLECTOR_H
#define SERVER_ADMIN_NODES_COLLECTOR_H

#include <sys/queue.h>

#include "server/admin/nodes/node_report.h"
#include "server/system/alarm.h"

struct admin;
struct driver;

/* A member that is up. Valid until the next yield. */
struct reporter {
    TAILQ_ENTRY(reporter) link;
    uint64_t node_id;
    struct node_report report; /* empty unless [has_report] */
    bool has_report;
    int64_t since_ms;    /* when it came up, or [has_report] last changed */
    int64_t reported_ms; /* the report is no older than this */

    struct buf bytes;                /* of the report */
    struct raftlog_channel *channel; /* NULL: none */
    bool is_waiting;
    int64_t requested_ms;
    bool is_listed; /* during a tick: it is still a member, and up */
};

struct collector {
    struct admin *admin;
    struct alarm alarm;
    TAILQ_HEAD(, reporter) reporters;
};

/* Also runs the self-check's ticks. A node without an admin port collects nothing. */
void collector_open(struct collector *collector, struct admin *admin);
void collector_close(struct collector *collector);

/* Renews this node's own report. */
void collector_refresh_own(struct collector *collector);
/* NULL: the node was down or no member at the last tick. */
struct reporter *collector_find(const struct collector *collector, uint64_t node_id);
/* Whether the node was heard from recently, and no attempt to connect to it has failed since. */
bool collector_is_up(const struct driver *driver, uint64_t node_id);

#endif
