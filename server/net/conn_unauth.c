#include "server/net/conn_unauth.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"

/* The deadline heap serves as a priority queue: the network with the most unauthenticated
 * connections has the earliest "time". */
static void rank(struct conns_unauth *unauth, struct source_network *network)
{
    /* Without clearing it, the heap would reorder a postponed entry only when that is due. */
    deadline_clear(&unauth->ranks, &network->rank);
    deadline_set(&unauth->ranks, &network->rank, INT32_MAX - network->unauth_count);
}

static void on_largest(void *largest, struct deadline *deadline)
{
    *(struct source_network **)largest = container_of(deadline, struct source_network, rank);
}

/* Returns one of CONN_UNAUTH_CLIENTS keys for fair queues (stochastic fair queueing). They are
 * multicast addresses, which no other client has. */
static struct address client_key_of(const struct source_network *network)
{
    uint64_t hash = key_hash(span_of(network->address.bytes, sizeof network->address.bytes));
    return (struct address){.bytes = {0xff, (uint8_t)(hash % CONN_UNAUTH_CLIENTS)}};
}

static void set_bytes(struct conn *conn, size_t bytes)
{
    struct conns_unauth *unauth = &conn->conns->unauth;
    if (conn->unauth_bytes == 0 && bytes > 0) {
        TAILQ_INSERT_TAIL(&unauth->large, conn, unauth_large);
    } else if (conn->unauth_bytes > 0 && bytes == 0) {
        TAILQ_REMOVE(&unauth->large, conn, unauth_large);
    }
    unauth->bytes = unauth->bytes - conn->unauth_bytes + bytes;
    conn->unauth_bytes = bytes;
}

void conn_unauth_add(struct conn *conn)
{
    struct conns_unauth *unauth = &conn->conns->unauth;
    struct source_network *network = conn->source->network;
    if (network->unauth_count == 0) {
        deadline_init(&network->rank, on_largest);
    }
    conn->is_unauth = true;
    conn->socket.client = client_key_of(network);
    TAILQ_INSERT_TAIL(&network->unauth, conn, in_network);
    TAILQ_INSERT_TAIL(&unauth->all, conn, unauth);
    unauth->count++;
    network->unauth_count++;
    rank(unauth, network);
}

void conn_unauth_remove(struct conn *conn)
{
    struct conns_unauth *unauth = &conn->conns->unauth;
    if (!conn->is_unauth) {
        return;
    }
    struct source_network *network = conn->source->network;
    conn->is_unauth = false;
    TAILQ_REMOVE(&network->unauth, conn, in_network);
    TAILQ_REMOVE(&unauth->all, conn, unauth);
    unauth->count--;
    set_bytes(conn, 0);
    network->unauth_count--;
    if (network->unauth_count > 0) {
        rank(unauth, network);
    } else {
        deadline_clear(&unauth->ranks, &network->rank);
    }
}

static void count_flood_step(struct conn *conn)
{
    struct conns *conns = conn->conns;
    sources_count_flood_step(conn->source, conn->listener->name, &conns->unauth.floods,
                             (int64_t)uv_now(conns->loop));
}

void conn_unauth_count_step(struct conn *conn)
{
    if (!conn->is_unauth) {
        return;
    }
    if (conn->unauth_steps < CONN_UNAUTH_LOGIN_STEPS) {
        conn->unauth_steps++;
    } else {
        count_flood_step(conn);
    }
}

void conn_unauth_count_close(struct conn *conn)
{
    if (conn->is_unauth) {
        count_flood_step(conn);
    }
}

void conn_unauth_update_bytes(struct conn *conn)
{
    if (!conn->is_unauth) {
        return;
    }
    size_t allowed = min(conn->charged, MEMORY_BUDGET_ALLOWANCE_BYTES);
    set_bytes(conn, conn->charged - allowed);
}

bool conn_unauth_is_over_budget(const struct conns *conns)
{
    return conns->unauth.bytes > conns->budget.max / 100 * CONN_UNAUTH_BUDGET_PERCENT;
}

bool conn_unauth_is_flood(const struct conn *conn)
{
    return conn->is_unauth && conn->source->network->unauth_count > CONN_UNAUTH_FLOOD;
}

struct conn *conn_unauth_oldest_of_address(const struct conn *conn)
{
    struct conn *other = TAILQ_FIRST(&conn->source->network->unauth);
    while (other != NULL && other->source != conn->source) {
        other = TAILQ_NEXT(other, in_network);
    }
    return other;
}

struct conn *conn_unauth_victim(struct conns *conns)
{
    /* Running one deadline takes the top network off the heap, so it is put back afterwards. */
    struct source_network *largest = NULL;
    deadlines_run(&conns->unauth.ranks, &largest, INT32_MAX, 1);
    if (largest == NULL) {
        return NULL;
    }
    rank(&conns->unauth, largest);
    return TAILQ_FIRST(&largest->unauth);
}
