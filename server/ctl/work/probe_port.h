/* The HTTP server of --metrics-address: /livez, /readyz and /metrics.
 *
 * It runs on the worker's loop, so a response proves that the loop is alive. Clients cannot delay
 * heartbeats: a timer serves a fixed number of connections, with one non-blocking read each. That
 * bounds the time, memory and descriptors that they use. A connection carries one request. */
#ifndef SERVER_CTL_WORK_PROBE_PORT_H
#define SERVER_CTL_WORK_PROBE_PORT_H

struct probe_port;
struct worker;

/* Returns NULL after it has printed an error. */
struct probe_port *probe_port_new(struct worker *worker);
/* Accepts NULL. The loop must run once more afterwards. */
void probe_port_free(struct probe_port *port);

#endif
