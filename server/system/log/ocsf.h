/* An audit event as one line of JSON, in the Open Cybersecurity Schema Framework 1.3.
 * acls.md lists the fields. The line is ASCII, whatever bytes the event has. */
#ifndef SERVER_SYSTEM_LOG_OCSF_H
#define SERVER_SYSTEM_LOG_OCSF_H

#include "rpc/base/buf.h"
#include "server/core/request/audit_event.h"

/* Where, when and how often the event has happened. */
struct ocsf_stamp {
    const char *cluster_id;
    int64_t node_id;
    uint64_t sequence; /* of the line */
    int64_t wall_ms;
    uint64_t count;
};

/* Appends the line and its newline. */
void ocsf_write(struct buf *line, const struct audit_event *event, const struct ocsf_stamp *stamp);

#endif
