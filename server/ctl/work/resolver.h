/* Resolves the nodes' names in the background, and keeps each one's last answer (last_good.h).
 *
 * Each lookup has a thread of its own, and a name has at most one lookup at a time. In libuv's
 * thread pool, a silent name server would delay the other names, and the exit. */
#ifndef SERVER_CTL_WORK_RESOLVER_H
#define SERVER_CTL_WORK_RESOLVER_H

#include <stdint.h>
#include <uv.h>

#define RESOLVER_NO_TIMEOUT UINT64_MAX

struct resolver;
struct resolver_name;

/* [on_wait_end] is called from the loop: see resolver_await(). */
struct resolver *resolver_new(uv_loop_t *loop, void (*on_wait_end)(void *ctx), void *ctx);
/* Abandons the lookups that still run. The loop must run once more afterwards. */
void resolver_free(struct resolver *resolver);

/* Returns the name in a node's [url], which lives as long as the resolver. Returns NULL if the host
 * needs no lookup, because it is an address or localhost. */
struct resolver_name *resolver_find(struct resolver *resolver, const char *url);

/* Starts a lookup, unless one runs. */
void resolver_start(struct resolver_name *name);

/* The same, and calls on_wait_end() when the lookup has ended, or after [timeout_ms]. */
void resolver_await(struct resolver_name *name, uint64_t timeout_ms);
/* Ends the wait without that call. */
void resolver_cancel_wait(struct resolver *resolver);

/* "host:port" */
const char *resolver_authority(const struct resolver_name *name);
/* The last answer as CURLOPT_RESOLVE takes it, such as "10.0.0.1,[::1]"; NULL: there was none. */
const char *resolver_addresses(const struct resolver_name *name);

/* Whether the newest lookup has succeeded. */
bool resolver_is_current(const struct resolver_name *name);
/* Whether it has also returned [ip]. */
bool resolver_confirms(const struct resolver_name *name, const char *ip);

#endif
