#include "server/net/conn_user.h"

#include "server/core/store/key.h"

/* The user's hash takes the place of an address. */
static struct address key_of(const struct conn *conn)
{
    struct address key = {0};
    uint64_t hash = key_hash(conn->principal->name);
    memcpy(key.bytes, &hash, sizeof hash);
    return key;
}

bool conn_user_admits(struct conn *conn)
{
    struct conns *conns = conn->conns;
    if (conn->is_counted || !principal_is_user(conn->principal)) {
        return true;
    }
    struct address key = key_of(conn);
    size_t most = conns->limits.connections_per_user_max;
    if (most > 0 && addresses_count(&conns->users, &key) >= most) {
        struct log_text user;
        conns->counters.limit_per_user++;
        log_limited(&conns->rates.limit_per_user, LOG_LEVEL_WARN,
                    "limit key=max.connections.per.user effect=closed user=\"%s\" client=%s",
                    log_text(&user, conn->principal->name), conn->client_host);
        return false;
    }
    addresses_add(&conns->users, &key);
    conn->is_counted = true;
    return true;
}

void conn_user_forget(struct conn *conn)
{
    if (conn->is_counted) {
        struct address key = key_of(conn);
        addresses_remove(&conn->conns->users, &key);
    }
}
