#include "raftlog/members.h"

#include "raftlog/internal.h"
#include "raftlog/voters.h"

_Static_assert((int)RAFTLOG_NODES_MAX == 2 * ERA_NODES_MAX + 1, "members, guests and this node");

struct peer *raftlog_members_find(const struct raftlog *log, uint64_t id)
{
    struct peer *peer = peers_find(&log->peers, id);
    return peer != NULL ? peer : peers_find(&log->guests, id);
}

static struct peer *add_guest(struct raftlog *log, struct peer guest)
{
    struct peers *guests = &log->guests;
    if (guests->count == ERA_NODES_MAX) {
        struct peer *oldest = &guests->items[0];
        for (size_t i = 1; i < guests->count; i++) {
            oldest =
                guests->items[i].heard_at_ms < oldest->heard_at_ms ? &guests->items[i] : oldest;
        }
        if (log->is_started) {
            guard_era_drop_guest(&log->guard, oldest->id);
        }
        struct peer gone = peers_take(guests, oldest->id);
        buf_close(&gone.card);
    }
    guest.remembered = 0;
    return peers_add(guests, &guest);
}

struct peer *raftlog_members_admit(struct raftlog *log, uint64_t id)
{
    struct peer *peer = raftlog_members_find(log, id);
    return peer != NULL ? peer : add_guest(log, (struct peer){.id = id});
}

static void add_member(struct raftlog *log, struct peer peer, const struct era_node *node)
{
    if (peer.listed_disk != node->disk) { /* what another disk has acknowledged means nothing */
        peer.listed_disk = node->disk;
        peer.remembered = 0;
    }
    if (log->era.number > 0 || peer.address.port == 0) {
        peers_learn_address(&peer, &node->address);
    }
    peers_add(&log->peers, &peer);
}

void raftlog_members_arrange(struct raftlog *log)
{
    struct peers before = log->peers;
    log->peers = (struct peers){.items = NULL};
    for (size_t i = 0; i < log->era.count; i++) {
        const struct era_node *node = &log->era.nodes[i];
        struct peers *from = peers_find(&before, node->id) != NULL ? &before : &log->guests;
        if (node->id != log->options.node_id) {
            add_member(log, peers_take(from, node->id), node);
        }
    }
    while (before.count > 0) {
        add_guest(log, peers_take(&before, before.items[0].id));
    }
    peers_close(&before);
    log->record.len = 0;
    era_encode(&log->era, &log->record);
    log->fsm.remedy = raftlog_remedy(log->era.count);
    raftlog_voters_encode(log);
}

void raftlog_members_announce(struct raftlog *log)
{
    void (*tell)(void *, uint64_t, struct span) = log->report.events->peer_card;
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    for (size_t i = 0; i < log->era.former_count; i++) {
        tell(log->report.ctx, log->era.former[i], SPAN_EMPTY);
    }
    for (size_t i = 0, count = raftlog_nodes(log, nodes); i < count; i++) {
        if (nodes[i].is_member && nodes[i].card.len > 0) {
            tell(log->report.ctx, nodes[i].id, nodes[i].card);
        }
    }
}

bool raftlog_members_is_up(const struct raftlog *log, const struct peer *peer)
{
    return peers_is_heard(peer, uv_now(log->loop)) && !peer->is_down;
}

bool raftlog_members_keeps_up(const struct raftlog *log, uint64_t id)
{
    uint64_t match = guard_era_match(&log->guard, id);
    return match > 0 && match + MEMBERS_LAG_ENTRIES_MAX >= log->raft.commit_index;
}

/* A node that knows of no leader may have slept through eras, so it asks all that it knows. */
bool raftlog_members_is_dialed(const struct raftlog *log, const struct peer *peer)
{
    return peers_find(&log->peers, peer->id) != NULL || peers_is_heard(peer, uv_now(log->loop)) ||
           log->guard.leader_id == 0;
}

void raftlog_members_serve_guests(struct raftlog *log)
{
    for (size_t i = 0; log->is_started && i < log->guests.count; i++) {
        struct peer *guest = &log->guests.items[i];
        bool is_served = raftlog_members_is_up(log, guest) && guest->era == log->era.number;
        /* A new process may have less than the last one has acknowledged. */
        if (!is_served || guest->served_boot_id != guest->boot_id) {
            guard_era_drop_guest(&log->guard, guest->id);
        }
        if (is_served) {
            guest->served_boot_id = guest->boot_id;
            guard_era_add_guest(&log->guard, guest->id);
        }
    }
}

/* ---- For the owner ---- */

bool raftlog_members_has_self(const struct raftlog *log)
{
    bool is_left_out = false;
    for (size_t i = 0; !log->is_started && i < log->peers.count; i++) {
        is_left_out = is_left_out || log->peers.items[i].leaves_us_out;
    }
    return !is_left_out && era_find(&log->era, log->options.node_id) != NULL;
}

static struct raftlog_node describe(const struct raftlog *log, uint64_t id, bool is_member)
{
    const struct peer *peer = raftlog_members_find(log, id);
    if (peer != NULL) {
        return (struct raftlog_node){id, is_member, peer->address.host, peer->address.port,
                                     buf_span(&peer->card)};
    }
    const struct raftlog_peer *self = options_self(&log->options);
    return (struct raftlog_node){id, raftlog_members_has_self(log), self->host, self->port,
                                 log->options.card};
}

size_t raftlog_nodes(const struct raftlog *log, struct raftlog_node nodes[RAFTLOG_NODES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < log->era.count; i++) {
        nodes[count++] = describe(log, log->era.nodes[i].id, true);
    }
    if (era_find(&log->era, log->options.node_id) == NULL) {
        nodes[count++] = describe(log, log->options.node_id, false);
    }
    for (size_t i = 0; i < log->guests.count; i++) {
        if (raftlog_members_is_up(log, &log->guests.items[i])) {
            nodes[count++] = describe(log, log->guests.items[i].id, false);
        }
    }
    return count;
}
