#include "server/net/conn_user.h"

#include "rpc/base/network.h"
#include "server/core/containers/key_hash.h"
#include "server/net/conn_unauth.h"
#include "server/system/ip_text.h"

enum { BURST_MS = 1000 }; /* a user may open the connections of this time at once */

struct address conn_user_key(const struct principal *who)
{
    struct address key = {0};
    uint64_t hash = key_hash(who->name);
    memcpy(key.bytes, &hash, sizeof hash);
    return key;
}

struct address conn_user_client_key(const struct principal *who)
{
    struct address address;
    memcpy(address.bytes, who->address, sizeof address.bytes);
    if (!principal_is_user(who)) {
        return address;
    }

    network_from_address(address.bytes);
    uint64_t hash = key_hash(who->name) ^ key_hash(span_of(address.bytes, sizeof address.bytes));
    struct address key = {0};
    memcpy(key.bytes, &hash, sizeof hash);
    return key;
}

static const char *reject(struct log_rate *lines, const char *limit, const struct principal *who)
{
    struct log_text user;
    char host[IP_TEXT_BYTES];
    log_limited(lines, LOG_LEVEL_WARN, "limit key=%s effect=closed user=\"%s\" client=%s", limit,
                log_text(&user, who->name), ip_text(host, who->address));
    return limit;
}

const char *conn_user_add(struct conns *conns, const struct principal *who, bool is_new)
{
    if (!principal_is_user(who)) {
        return NULL;
    }
    struct address key = conn_user_key(who);
    size_t max = conns->limits.connections_per_user_max;
    if (max > 0 && addresses_count(&conns->users, &key) >= max) {
        conns->counters.limit_per_user++;
        return reject(&conns->rates.limit_per_user, "max.connections.per.user", who);
    }

    size_t rate = conns->limits.connection_rate_per_user_max;
    if (is_new && rate > 0) {
        int64_t wait_ms = token_buckets_take(&conns->logins, key_hash(who->name),
                                             (int64_t)uv_now(conns->loop), (double)rate, BURST_MS);
        if (wait_ms > 0) {
            conns->counters.limit_user_rate++;
            return reject(&conns->rates.limit_user_rate, "max.connection.creation.rate.per.user",
                          who);
        }
    }

    addresses_add(&conns->users, &key);
    return NULL;
}

void conn_user_remove(struct conns *conns, const struct principal *who)
{
    if (principal_is_user(who)) {
        struct address key = conn_user_key(who);
        addresses_remove(&conns->users, &key);
    }
}

void conn_user_attach(struct conn *conn)
{
    conn->socket.client = conn_user_client_key(conn->principal);
    const char *exceeded_limit = conn_user_add(conn->conns, conn->principal, true);
    conn->is_counted = exceeded_limit == NULL;
    conn->is_excess = !conn->is_counted;
    if (conn->is_counted) {
        conn_unauth_remove(conn);
    }
}

void conn_user_detach(struct conn *conn)
{
    if (conn->is_counted) {
        conn_user_remove(conn->conns, conn->principal);
    }
}
