/* Logs a request. Changes are always logged, whether they succeed or not; beats and reads
 * only if log.level is debug.
 *
 * A change or a backup is an event of the audit log as well, unless the coordinator has told what
 * it has changed (core/call/audit.h). */
#ifndef SERVER_HTTP_AUDIT_LINE_H
#define SERVER_HTTP_AUDIT_LINE_H

struct exchange;

void audit_line_write(struct exchange *exchange);

#endif
