#include "server/descriptors.h"

#include <stdio.h>
#include <sys/resource.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

/* File descriptors other than client connections: log files, peers, listeners, the event loop. */
enum { DESCRIPTORS_RESERVED = 128 };
/* The part of those that no connection gets, so that the log can always open its next file. */
enum { DESCRIPTORS_KEPT_FREE = DESCRIPTORS_RESERVED / 4 };
/* Upper bound for the gateway's broker listeners and pipes. */
enum { DESCRIPTORS_OF_GATEWAY = 8192 };

/* Admin connections beyond admin.max.requests only keep strangers from crowding out a login. They
 * get a small share, because workers and the gateway need the same descriptors for their work. */
enum { ADMIN_SHARE_DIVISOR = 8 };
/* The gateway leaves half to the workers listener, since either may carry most of the load. */
enum { GATEWAY_SHARE_DIVISOR = 2 };
/* The gateway's connections must leave room for its listeners and pipes, however low the limit. */
enum { LISTENERS_SHARE_DIVISOR = 4 };

/* Raises the limit on open files as far as possible, and returns it. */
static rlim_t raise_descriptors(void)
{
    struct rlimit limit;
    ensure(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    limit.rlim_cur = limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        ensure(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    }
    return min(limit.rlim_cur, INT32_MAX);
}

static int64_t descriptors_beside_clients(const struct config *config)
{
    return (int64_t)raise_descriptors() - config->connections_max - DESCRIPTORS_RESERVED;
}

int64_t descriptors_for_admin(const struct config *config)
{
    int64_t limit = descriptors_beside_clients(config) / ADMIN_SHARE_DIVISOR;
    limit = max(limit, config->admin_requests_max);
    limit = min(limit, config->admin_connections_max);
    return config->has_admin ? limit : 0;
}

int64_t descriptors_spare(const struct config *config)
{
    return descriptors_beside_clients(config) - descriptors_for_admin(config);
}

/* An upstream connection for each Kafka client, and both ends of each proxied connection. */
static int64_t gateway_sockets(const struct config *config)
{
    return config->connections_max + 2 * config->gateway_connections_max;
}

int64_t descriptors_for_gateway(const struct config *config)
{
    int64_t spare = descriptors_spare(config);
    int64_t share = config->has_workers ? spare / GATEWAY_SHARE_DIVISOR : spare;
    int64_t wanted = gateway_sockets(config) + DESCRIPTORS_OF_GATEWAY;
    return config->gateway.is_on ? min(wanted, share) : 0;
}

/* If descriptors are scarce, the share for listeners and pipes is set aside first. The rest is
 * divided in proportion to the connection limits. */
int64_t descriptors_for_upstream(const struct config *config)
{
    int64_t wanted = gateway_sockets(config);
    int64_t available = descriptors_for_gateway(config);
    available -= min(available / LISTENERS_SHARE_DIVISOR, DESCRIPTORS_OF_GATEWAY);
    if (available >= wanted) {
        return config->connections_max;
    }
    return available * config->connections_max / wanted;
}

bool descriptors_check(const struct config *config, char *message, size_t message_len)
{
    int64_t max = (int64_t)raise_descriptors();
    int64_t needed = max - descriptors_spare(config);
    if (max >= needed) {
        return true;
    }
    snprintf(message, message_len,
             "max.connections=%lld needs %llu open files, but the limit is %llu; raise the limit "
             "(LimitNOFILE= in a systemd unit, ulimit -Hn in a shell) or lower max.connections",
             (long long)config->connections_max, (unsigned long long)needed,
             (unsigned long long)max);
    return false;
}

int descriptors_ceiling(void)
{
    return (int)raise_descriptors() - DESCRIPTORS_KEPT_FREE;
}
