#include "server/net/conn_strangers.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/network.h"
#include "server/core/store/key.h"

/* The strangers of one network. */
struct conn_clan {
    struct address network;
    struct conn_queue conns; /* the oldest first */
    int64_t count;
    struct deadline rank; /* The heap of deadlines sorts clans: a larger one is due earlier. */
};

static uint64_t hash_of(const struct address *address)
{
    return key_hash(span_of(address->bytes, sizeof address->bytes));
}

static bool has_network(const void *clan, const void *network)
{
    return memcmp(&((const struct conn_clan *)clan)->network, network, sizeof(struct address)) == 0;
}

static struct conn_clan *find(const struct conn *conn)
{
    struct address network = conn->address;
    network_from_address(network.bytes);
    return table_find(&conn->conns->strangers.clans, hash_of(&network), has_network, &network);
}

static void rank(struct conns_strangers *strangers, struct conn_clan *clan)
{
    deadline_clear(&strangers->ranks, &clan->rank); /* or it would move only when it is due */
    deadline_set(&strangers->ranks, &clan->rank, INT32_MAX - clan->count);
}

static void on_largest(void *largest, struct deadline *deadline)
{
    *(struct conn_clan **)largest = container_of(deadline, struct conn_clan, rank);
}

void conn_strangers_enter(struct conn *conn)
{
    struct conns_strangers *strangers = &conn->conns->strangers;
    struct conn_clan *clan = find(conn);
    if (clan == NULL) {
        clan = calloc(1, sizeof *clan);
        ensure(clan != NULL);
        clan->network = conn->address;
        network_from_address(clan->network.bytes);
        TAILQ_INIT(&clan->conns);
        deadline_init(&clan->rank, on_largest);
        table_put(&strangers->clans, hash_of(&clan->network), clan);
    }
    conn->clan = clan;
    conn->accepted_ms = (int64_t)uv_now(conn->conns->loop);
    TAILQ_INSERT_TAIL(&clan->conns, conn, in_clan);
    TAILQ_INSERT_TAIL(&strangers->all, conn, stranger);
    strangers->count++;
    clan->count++;
    rank(strangers, clan);
}

void conn_strangers_leave(struct conn *conn)
{
    struct conns_strangers *strangers = &conn->conns->strangers;
    struct conn_clan *clan = conn->clan;
    if (clan == NULL) {
        return;
    }
    conn->clan = NULL;
    TAILQ_REMOVE(&clan->conns, conn, in_clan);
    TAILQ_REMOVE(&strangers->all, conn, stranger);
    strangers->count--;
    if (--clan->count > 0) {
        rank(strangers, clan);
        return;
    }
    deadline_clear(&strangers->ranks, &clan->rank);
    table_remove(&strangers->clans, hash_of(&clan->network), clan);
    free(clan);
}

bool conn_strangers_is_in_crowd(const struct conn *conn)
{
    return conn->clan != NULL && conn->clan->count > CONN_STRANGERS_CROWD;
}

struct conn *conn_strangers_neighbour(const struct conn *conn)
{
    struct conn_clan *clan = find(conn);
    struct conn *other = clan == NULL ? NULL : TAILQ_FIRST(&clan->conns);
    while (other != NULL && memcmp(&other->address, &conn->address, sizeof conn->address) != 0) {
        other = TAILQ_NEXT(other, in_clan);
    }
    return other;
}

struct conn *conn_strangers_worst(struct conns *conns)
{
    struct conn_clan *largest = NULL;
    deadlines_run(&conns->strangers.ranks, &largest, INT32_MAX, 1);
    if (largest == NULL) {
        return NULL;
    }
    rank(&conns->strangers, largest);
    return TAILQ_FIRST(&largest->conns);
}
