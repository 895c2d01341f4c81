#include "raftlog/peer/peers.h"

#include <string.h>

#include "raftlog/peer/peer_control.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

void peers_close(struct peers *peers)
{
    for (size_t i = 0; i < peers->count; i++) {
        buf_close(&peers->items[i].registration);
    }
    free(peers->items);
    *peers = (struct peers){.items = NULL};
}

struct peer *peers_find(const struct peers *peers, uint64_t id)
{
    for (size_t i = 0; i < peers->count; i++) {
        if (peers->items[i].id == id) {
            return &peers->items[i];
        }
    }
    return NULL;
}

struct peer *peers_add(struct peers *peers, const struct peer *peer)
{
    if (peers->items == NULL) {
        peers->items = memory_new_array(CONFIG_EPOCH_NODES_MAX, sizeof *peers->items);
    }
    ensure(peers->count < CONFIG_EPOCH_NODES_MAX);
    peers->items[peers->count] = *peer;
    return &peers->items[peers->count++];
}

struct peer peers_take(struct peers *peers, uint64_t id)
{
    struct peer *found = peers_find(peers, id);
    struct peer peer = {.id = id};
    if (found != NULL) {
        peer = *found;
        *found = peers->items[--peers->count];
    }
    return peer;
}

bool peers_is_active(const struct peer *peer, uint64_t now_ms)
{
    return peer->is_known && now_ms - peer->last_seen_ms <= PEER_CONTROL_SILENCE_MS;
}

void peers_learn_address(struct peer *peer, const struct config_epoch_address *address)
{
    if (peer->address.port == 0) {
        peer->address = *address;
    } else if (address->port != peer->address.port ||
               strcmp(address->host, peer->address.host) != 0) {
        peer->other = *address;
    }
}

void peers_on_dial_failure(struct peer *peer, bool may_move)
{
    struct config_epoch_address failed = peer->address;
    peer->is_down = true;
    peer->failed_dials++;
    if (may_move && peer->other.port != 0) {
        peer->address = peer->other;
        peer->other = failed;
    }
}
