#include "raftlog/membership/members.h"

#include "raftlog/membership/voters.h"
#include "raftlog/raftlog_state.h"

static_assert((int)RAFTLOG_NODES_MAX == 2 * CONFIG_EPOCH_NODES_MAX + 1,
              "members, learners and this node");

struct peer *raftlog_members_find(const struct raftlog *log, uint64_t id)
{
    struct peer *peer = peers_find(&log->peers, id);
    if (peer != NULL) {
        return peer;
    }
    return peers_find(&log->learners, id);
}

static void forget_oldest_learner(struct raftlog *log)
{
    struct peers *learners = &log->learners;
    const struct peer *oldest = &learners->items[0];
    for (size_t i = 1; i < learners->count; i++) {
        if (learners->items[i].last_seen_ms < oldest->last_seen_ms) {
            oldest = &learners->items[i];
        }
    }
    if (log->is_started) {
        guard_epoch_drop_learner(&log->guard, oldest->id);
    }
    struct peer gone = peers_take(learners, oldest->id);
    buf_close(&gone.registration);
}

static struct peer *add_learner(struct raftlog *log, struct peer learner)
{
    if (log->learners.count == CONFIG_EPOCH_NODES_MAX) {
        forget_oldest_learner(log);
    }
    learner.acked_index = 0;
    return peers_add(&log->learners, &learner);
}

struct peer *raftlog_members_admit(struct raftlog *log, uint64_t id)
{
    struct peer *peer = raftlog_members_find(log, id);
    if (peer != NULL) {
        return peer;
    }
    return add_learner(log, (struct peer){.id = id});
}

static void add_member(struct raftlog *log, struct peer peer, const struct config_epoch_node *node)
{
    if (peer.listed_disk != node->disk) { /* what another disk has acknowledged means nothing */
        peer.listed_disk = node->disk;
        peer.acked_index = 0;
    }
    if (log->epoch.number > 0 || peer.address.port == 0) {
        peers_learn_address(&peer, &node->address);
    }
    peers_add(&log->peers, &peer);
}

void raftlog_members_rebuild(struct raftlog *log)
{
    struct peers before = log->peers;
    log->peers = (struct peers){.items = NULL};
    for (size_t i = 0; i < log->epoch.count; i++) {
        const struct config_epoch_node *node = &log->epoch.nodes[i];
        if (node->id == log->options.node_id) {
            continue;
        }
        /* What is known of the node is kept, whether it was a member or a learner. */
        bool was_member = peers_find(&before, node->id) != NULL;
        struct peer peer = peers_take(was_member ? &before : &log->learners, node->id);
        add_member(log, peer, node);
    }

    /* Removed members become learners, so that they can still redirect their clients. */
    while (before.count > 0) {
        struct peer removed = peers_take(&before, before.items[0].id);
        add_learner(log, removed);
    }
    peers_close(&before);

    log->record.len = 0;
    config_epoch_encode(&log->epoch, &log->record);
    log->fsm.recovery_hint = raftlog_recovery_hint(log->epoch.count);
    raftlog_voters_encode(log);
}

void raftlog_members_announce(struct raftlog *log)
{
    void (*tell)(void *, uint64_t, struct span) = log->report.events->peer_registration;
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    for (size_t i = 0; i < log->epoch.former_count; i++) {
        tell(log->report.ctx, log->epoch.former[i], SPAN_EMPTY);
    }
    size_t count = raftlog_nodes(log, nodes);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].is_member && nodes[i].registration.len > 0) {
            tell(log->report.ctx, nodes[i].id, nodes[i].registration);
        }
    }
}

bool raftlog_members_is_up(const struct raftlog *log, const struct peer *peer)
{
    return peers_is_active(peer, uv_now(log->loop)) && !peer->is_down;
}

bool raftlog_members_keeps_up(const struct raftlog *log, uint64_t id)
{
    uint64_t match = guard_epoch_match(&log->guard, id);
    return match > 0 && match + MEMBERS_LAG_ENTRIES_MAX >= log->raft.commit_index;
}

/* A node without a leader may have missed epochs, so it dials every node that it knows. */
bool raftlog_members_is_dialed(const struct raftlog *log, const struct peer *peer)
{
    if (log->guard.leader_id == 0) {
        return true;
    }
    bool is_member = peers_find(&log->peers, peer->id) != NULL;
    return is_member || peers_is_active(peer, uv_now(log->loop));
}

void raftlog_members_serve_learners(struct raftlog *log)
{
    if (!log->is_started) {
        return;
    }
    for (size_t i = 0; i < log->learners.count; i++) {
        struct peer *learner = &log->learners.items[i];
        bool is_served = raftlog_members_is_up(log, learner) && learner->epoch == log->epoch.number;
        /* A new process may have less than the last one has acknowledged. */
        if (!is_served || learner->served_boot_id != learner->boot_id) {
            guard_epoch_drop_learner(&log->guard, learner->id);
        }
        if (is_served) {
            learner->served_boot_id = learner->boot_id;
            guard_epoch_add_learner(&log->guard, learner->id);
        }
    }
}

/* ---- For the owner ---- */

static bool is_excluded_by_peer(const struct raftlog *log)
{
    for (size_t i = 0; i < log->peers.count; i++) {
        if (log->peers.items[i].excludes_us) {
            return true;
        }
    }
    return false;
}

bool raftlog_members_has_self(const struct raftlog *log)
{
    /* Until a new node starts, its epoch comes from its own configuration, which always lists it.
     * Only its peers can tell that it is not a member. */
    if (!log->is_started && is_excluded_by_peer(log)) {
        return false;
    }
    return config_epoch_find(&log->epoch, log->options.node_id) != NULL;
}

static struct raftlog_node describe(const struct raftlog *log, uint64_t id, bool is_member)
{
    const struct peer *peer = raftlog_members_find(log, id);
    if (peer != NULL) {
        return (struct raftlog_node){.id = id,
                                     .is_member = is_member,
                                     .host = peer->address.host,
                                     .port = peer->address.port,
                                     .registration = buf_span(&peer->registration)};
    }
    const struct raftlog_peer *self = options_self(&log->options);
    return (struct raftlog_node){.id = id,
                                 .is_member = raftlog_members_has_self(log),
                                 .host = self->host,
                                 .port = self->port,
                                 .registration = log->options.registration};
}

size_t raftlog_nodes(const struct raftlog *log, struct raftlog_node nodes[RAFTLOG_NODES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < log->epoch.count; i++) {
        nodes[count++] = describe(log, log->epoch.nodes[i].id, /* is_member */ true);
    }
    if (config_epoch_find(&log->epoch, log->options.node_id) == NULL) {
        nodes[count++] = describe(log, log->options.node_id, /* is_member */ false);
    }
    for (size_t i = 0; i < log->learners.count; i++) {
        if (raftlog_members_is_up(log, &log->learners.items[i])) {
            nodes[count++] = describe(log, log->learners.items[i].id, /* is_member */ false);
        }
    }
    return count;
}
