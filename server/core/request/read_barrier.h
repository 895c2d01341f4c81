/* Confirms leadership before a response that must not be stale (Raft thesis, section 6.4).
 *
 * A leader whose machine is paused together with its clocks cannot detect that it was replaced: R9
 * (frozen leader). A stale "no error" is harmless. But a stale fencing error makes a member drop
 * its partitions, and a stale assignment gives a partition two owners. Such a response is delayed
 * until the log has applied or confirmed something that was proposed after the request arrived,
 * which a deposed leader cannot achieve. Then the handler runs again.
 *
 * The barrier of a read or a heartbeat needs no entry: R37 (confirmed reads). Other requests get
 * one, since some take its timestamp for the current time. */
#ifndef SERVER_CORE_REQUEST_READ_BARRIER_H
#define SERVER_CORE_REQUEST_READ_BARRIER_H

#include "server/core/request/request.h"

/* Returns true if [error] needs a barrier first. The request is then delayed, and the handler must
 * return; it will run again. Call this before changing anything. */
bool read_barrier_delays_error(struct coordinator *c, struct request *req, int16_t error);
/* The same for a successful response. */
bool read_barrier_delays(struct coordinator *c, struct request *req);
/* Whether read_barrier_delays() would return true. If so, a handler must not log or count yet. */
bool read_barrier_is_needed(const struct coordinator *c);

/* A linearizable read: calls [next] after a barrier. */
void read_barrier_then(struct coordinator *c, struct request *req, request_fn *next);

/* The same for a long read, whose response is built by response_build(). */
void read_barrier_read(struct coordinator *c, struct request *req, response_builder_fn *build);

/* Proposes a barrier if proposals may be lingering, so that the log submits them now. */
void read_barrier_end_linger(struct coordinator *c);

#endif
