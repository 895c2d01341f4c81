#include "server/http/quota.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/network.h"
#include "server/core/store/key.h"
#include "server/http/limits.h"

static uint64_t hash_of(const struct address *address)
{
    return key_hash(span_of(address->bytes, sizeof address->bytes));
}

static bool is_of_address(const void *quota, const void *address)
{
    return memcmp(&((const struct quota *)quota)->address, address, sizeof(struct address)) == 0;
}

static struct quota *find(const struct port *port, const struct address *address)
{
    return table_find(&port->quotas, hash_of(address), is_of_address, address);
}

static bool is_of_network(const void *crowd, const void *network)
{
    return memcmp(&((const struct quota_crowd *)crowd)->network, network, sizeof(struct address)) ==
           0;
}

static struct quota_crowd *crowd_of(struct port *port, struct address address)
{
    network_from_address(address.bytes);
    struct quota_crowd *crowd =
        table_find(&port->crowds, hash_of(&address), is_of_network, &address);
    if (crowd == NULL) {
        crowd = malloc(sizeof *crowd);
        ensure(crowd != NULL);
        *crowd = (struct quota_crowd){.network = address};
        table_put(&port->crowds, hash_of(&address), crowd);
    }
    return crowd;
}

bool quota_admits(const struct port *port, struct address address)
{
    const struct quota *quota = find(port, &address);
    return quota == NULL || quota->conns_count < port->options.connections_per_ip_max ||
           quota->excess_count * 100 <
               (port->options.connections_max - quota->conns_count) * HTTP_EXCESS_PERCENT;
}

struct quota *quota_add(struct port *port, struct address address, bool *is_excess)
{
    struct quota *quota = find(port, &address);
    if (quota == NULL) {
        quota = malloc(sizeof *quota);
        ensure(quota != NULL);
        *quota = (struct quota){.address = address, .crowd = crowd_of(port, address)};
        address_format(&address, quota->host);
        table_put(&port->quotas, hash_of(&address), quota);
    }
    *is_excess = quota->conns_count >= port->options.connections_per_ip_max;
    ++*(*is_excess ? &quota->excess_count : &quota->conns_count);
    quota->crowd->conns_count++;
    return quota;
}

void quota_remove(struct port *port, struct quota *quota, bool is_excess)
{
    --*(is_excess ? &quota->excess_count : &quota->conns_count);
    if (--quota->crowd->conns_count == 0) {
        table_remove(&port->crowds, hash_of(&quota->crowd->network), quota->crowd);
        free(quota->crowd);
    }
    if (quota->conns_count + quota->excess_count == 0) {
        table_remove(&port->quotas, hash_of(&quota->address), quota);
        free(quota);
    }
}
