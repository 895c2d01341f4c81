#include "server/net/sources.h"

#include <string.h>

#include "rpc/base/memory.h"
#include "rpc/base/network.h"
#include "server/core/containers/key_hash.h"

static uint64_t hash_of(const struct address *address)
{
    return key_hash(span_of(address->bytes, sizeof address->bytes));
}

/* Both kinds of entry begin with their address. */
static bool has_address(const void *entry, const void *address)
{
    return memcmp(entry, address, sizeof(struct address)) == 0;
}

struct source *sources_find(const struct sources *sources, const struct address *address)
{
    return table_find(&sources->addresses, hash_of(address), has_address, address);
}

static struct source_network *network_of(struct sources *sources, struct address address)
{
    network_from_address(address.bytes);
    struct source_network *network =
        table_find(&sources->networks, hash_of(&address), has_address, &address);
    if (network == NULL) {
        network = memory_alloc(sizeof *network);
        *network = (struct source_network){.address = address};
        TAILQ_INIT(&network->unauth);
        table_put(&sources->networks, hash_of(&address), network);
    }
    return network;
}

struct source *sources_add(struct sources *sources, struct address address)
{
    struct source *source = sources_find(sources, &address);
    if (source == NULL) {
        source = memory_alloc(sizeof *source);
        *source = (struct source){.address = address, .network = network_of(sources, address)};
        TAILQ_INIT(&source->evictable);
        address_format(&address, source->host);
        source->kafka_host[0] = '/';
        address_format(&address, source->kafka_host + 1);
        table_put(&sources->addresses, hash_of(&address), source);
    }
    source->conns_count++;
    source->network->conns_count++;
    return source;
}

void sources_remove(struct sources *sources, struct source *source)
{
    struct source_network *network = source->network;
    network->conns_count--;
    if (network->conns_count == 0) {
        table_remove(&sources->networks, hash_of(&network->address), network);
        free(network);
    }

    source->conns_count--;
    if (source->conns_count == 0) {
        table_remove(&sources->addresses, hash_of(&source->address), source);
        free(source);
    }
}

void sources_count_flood_step(struct source *source,
                              const char *listener,
                              struct log_rate *lines,
                              int64_t now_ms)
{
    struct source_network *network = source->network;
    if (now_ms - network->flood_began_ms >= SOURCES_FLOOD_MS) {
        network->flood_began_ms = now_ms;
        network->flood_steps = 0;
    }
    network->flood_steps++;
    if (network->flood_steps == SOURCES_FLOOD_STEPS) {
        log_limited(lines, LOG_LEVEL_WARN,
                    "unauthenticated_flood listener=%s client=%s connections=%zu", listener,
                    source->host, network->conns_count);
    }
}

void sources_close(struct sources *sources)
{
    table_close(&sources->addresses);
    table_close(&sources->networks);
}
