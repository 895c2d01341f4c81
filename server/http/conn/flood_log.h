/* Names in the log a source network that keeps a port busy without logging in. It only observes.
 *
 * After a failover, thousands of workers may connect through one load balancer, and that is no
 * flood. So the steps that a login needs (HTTP_LOGIN_STEPS) do not count. Further steps of the
 * connection do, and so does its end. */
#ifndef SERVER_HTTP_CONN_FLOOD_LOG_H
#define SERVER_HTTP_CONN_FLOOD_LOG_H

struct http_conn;

/* Counts a step after which [conn] still lacks a login. [is_last]: the connection ends with it. */
void flood_log_count_step(struct http_conn *conn, bool is_last);

#endif
