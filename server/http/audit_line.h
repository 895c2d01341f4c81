/* Logs a request. Changes are always logged, whether they succeed or not; beats and reads
 * only if log.level is debug. */
#ifndef SERVER_HTTP_AUDIT_LINE_H
#define SERVER_HTTP_AUDIT_LINE_H

struct exchange;

void audit_line_write(struct exchange *exchange);

#endif
