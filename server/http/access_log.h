/* The HTTP access log. Writes are always logged, whether they succeed or not. Heartbeats and reads
 * are logged only at the debug level.
 *
 * Writes and backups also go to the audit log, unless the coordinator has already audited the
 * change (core/request/change_set.h). */
#ifndef SERVER_HTTP_ACCESS_LOG_H
#define SERVER_HTTP_ACCESS_LOG_H

#include <stdint.h>

#include "rpc/base/span.h"

struct exchange;

void access_log_write(struct exchange *exchange);

/* Keeps for the doctor that a sync's list was rejected. access_log_write() does so for an error
 * response, and the route's handler for a list that was rejected in part. */
void access_log_note_rejected_list(const struct exchange *exchange,
                                   int16_t error,
                                   struct span reason);

#endif
