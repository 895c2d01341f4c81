#include "raftlog/peer_exchange.h"

#include <inttypes.h>
#include <string.h>

#include "raftlog/clocks.h"
#include "raftlog/descriptors.h"
#include "raftlog/disk/hash_file.h"
#include "raftlog/libraft.h"
#include "raftlog/membership/cluster_identity.h"
#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "raftlog/startup/start.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

/* On the leader: records the last committed index that each peer has acknowledged. It is sent back
 * to the peer, which can then detect data loss: R18 (lost disks). */
static void record_acked_indexes(struct raftlog *log)
{
    const struct raft *raft = &log->raft;
    bool is_leader = log->is_started && raft->state == RAFT_LEADER;
    if (!is_leader || log->guard.is_ending) {
        return;
    }
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        struct peer *peer = peers_find(&log->peers, raft->configuration.servers[i].id);
        raft_index index = raft->leader_state.progress[i].match_index;
        /* A later leader may truncate uncommitted entries, which must not look like data loss. */
        index = min(index, raft->commit_index);
        if (peer != NULL && index > peer->acked_index) {
            peer->acked_index = index;
        }
    }
}

/* A peer has told us that we acknowledged all entries up to [acked_index]. If our log is shorter
 * the disk has lost some, and this node must not vote before it has them again. */
static void check_acked_index(struct raftlog *log, uint64_t peer_id, uint64_t acked_index)
{
    bool has_vote = log->startup.join_state == HELLO_VOTER ||
                    config_epoch_has_voter(&log->epoch, log->options.node_id, log->disk);
    if (!log->is_started || !has_vote || acked_index <= raftlog_libraft_last_index(log)) {
        return;
    }
    /* The marker makes the next start rejoin, which is the only recovery path: G6 (fail-stop). */
    int rv = data_dir_set_marker(&log->data, DATA_DIR_MARKER_REJOIN);
    report_fatal(&log->report,
                 "raftlog_entries_lost dir=%s last_index=%" PRIu64 " acknowledged=%" PRIu64
                 " to_node=%" PRIu64
                 " marker=%s: the disk has lost entries; after a restart this "
                 "node catches up before it votes again",
                 log->data.raft_dir, raftlog_libraft_last_index(log), acked_index, peer_id,
                 rv == 0 ? "rejoin" : uv_strerror(rv));
}

/* After startup, votes are withheld until every peer has sent its acked_index, or for one election
 * timeout (start.c). */
static void maybe_release_votes(struct raftlog *log)
{
    for (size_t i = 0; i < log->peers.count; i++) {
        if (!log->peers.items[i].has_sent_acked_index) {
            return;
        }
    }
    log->guard.hold_votes = false;
}

static void update_peer(struct raftlog *log,
                        struct peer *peer,
                        enum hello_join_state join_state,
                        uint64_t term,
                        uint64_t last_index,
                        uint64_t acked_index)
{
    peer->is_known = true;
    peer->join_state = join_state;
    peer->term = term;
    peer->last_index = last_index;
    peer->last_seen_ms = uv_now(log->loop);
    /* Messages on different connections may be reordered. */
    peer->epoch = max(peer->epoch, config_epoch_of_term(term));
    if (config_epoch_of_term(term) == log->epoch.number) { /* else it may refer to another disk */
        check_acked_index(log, peer->id, acked_index);
        peer->has_sent_acked_index = true;
    }
    maybe_release_votes(log);
    raftlog_members_serve_learners(log);
    raftlog_start_if_possible(log);
}

/* ---- Handshakes ---- */

void raftlog_peer_exchange_fill_hello(void *ctx, uint64_t peer_id, struct hello *hello)
{
    struct raftlog *log = ctx;
    record_acked_indexes(log);
    const struct peer *peer = peers_find(&log->peers, peer_id);
    const struct raftlog_peer *self = options_self(&log->options);
    *hello = (struct hello){.node_id = log->options.node_id,
                            .peer_id = peer_id,
                            .boot_id = log->boot_id,
                            .term = raftlog_libraft_term(log),
                            .last_index = raftlog_libraft_last_index(log),
                            .acked_index = peer == NULL ? 0 : peer->acked_index,
                            .wall_ms = raftlog_clocks_now_ms(log),
                            .join_state = log->startup.join_state,
                            .cluster_id = span_from_cstr(log->options.cluster_id),
                            .registration = log->options.registration,
                            .disk = log->disk,
                            .port = self->port,
                            .host = span_from_cstr(self->host),
                            .epoch = buf_span(&log->record)};
}

static const struct config_epoch *latest_epoch(const struct raftlog *log)
{
    return log->guard.is_ending ? &log->epoch_switch.next : &log->epoch;
}

static enum hello_status validate_nodes(const struct raftlog *log, const struct hello *hello)
{
    if (hello->node_id == 0 || hello->node_id > INT32_MAX) {
        return HELLO_MALFORMED;
    }
    struct config_epoch epoch;
    if (!config_epoch_decode(hello->epoch, &epoch)) {
        return HELLO_MALFORMED;
    }

    const struct cluster_identity_node us = {log->options.node_id, log->startup.join_state,
                                             latest_epoch(log)};
    const struct cluster_identity_node them = {hello->node_id, hello->join_state, &epoch};
    return cluster_identity_check(&us, &them);
}

enum hello_status raftlog_peer_exchange_validate(void *ctx, const struct hello *hello)
{
    const struct raftlog *log = ctx;
    if (!span_equal(hello->cluster_id, span_from_cstr(log->options.cluster_id))) {
        return HELLO_WRONG_CLUSTER;
    }
    if (hello->node_id == log->options.node_id) {
        /* Either this process has dialed itself, or another one has the same id. */
        return hello->boot_id == log->boot_id ? HELLO_WRONG_NODE : HELLO_ID_TAKEN;
    }
    enum hello_status status = validate_nodes(log, hello);
    if (status != HELLO_OK) {
        return status;
    }
    if (hello->peer_id != log->options.node_id) {
        return HELLO_WRONG_NODE;
    }
    /* The configuration says where each node is. So the process that responds there is the node,
     * and another one with its id is not. */
    if (log->has_control) {
        uint64_t boot_id = peer_control_boot_id(&log->control, hello->node_id);
        if (boot_id != 0 && boot_id != hello->boot_id) {
            return HELLO_ID_TAKEN;
        }
    }
    return HELLO_OK;
}

/* From epoch 1 on a node may move, or be replaced by one at another host, and tells so itself. */
struct span raftlog_peer_exchange_host_of(void *ctx, const struct hello *hello)
{
    const struct raftlog *log = ctx;
    const struct peer *peer = peers_find(&log->peers, hello->node_id);
    bool has_address = peer != NULL && peer->address.port != 0;
    if (log->epoch.number == 0 && has_address) {
        return span_from_cstr(peer->address.host);
    }
    return hello->host;
}

const char *raftlog_protection_text(enum raftlog_protection protection)
{
    static const char *const texts[] = {[RAFTLOG_PLAIN] = "none",
                                        [RAFTLOG_BY_SECRET] = "secret",
                                        [RAFTLOG_BY_CERTIFICATES] = "certificates"};
    return texts[protection];
}

static void log_protection(struct raftlog *log, const struct peer *peer)
{
    if (peer->protection != RAFTLOG_PLAIN) {
        report_log(&log->report, RAFTLOG_INFO, "raftlog_peer_encrypted node=%" PRIu64 " by=%s",
                   peer->id, raftlog_protection_text(peer->protection));
    } else if (log->options.security.mode != RAFTLOG_TLS_NEVER) {
        report_log(
            &log->report, RAFTLOG_WARN,
            "raftlog_peer_not_encrypted node=%" PRIu64
            ": anyone on the network path can read and change the log, including user credentials; "
            "set peer.tls=prefer",
            peer->id);
    }
}

/* A node with an empty disk takes the cluster's identity with the epoch. One peer may have the
 * volume of a former cluster, so the node first tries all of them. Each status repeats the
 * epoch. */
static void learn_epoch(struct raftlog *log, const struct config_epoch *epoch)
{
    if (latest_epoch(log)->identity != 0 ||
        cluster_identity_may_adopt(&log->peers, epoch->identity)) {
        raftlog_epoch_switch_learn(log, epoch);
    }
}

static void on_hello_epoch(struct raftlog *log, struct peer *peer, const struct hello *hello)
{
    struct config_epoch epoch;
    struct config_epoch_address address = config_epoch_address_of(hello->host, hello->port);
    bool is_valid = config_epoch_decode(hello->epoch, &epoch);
    ensure(is_valid); /* else raftlog_peer_exchange_validate() would have rejected it */
    peer->identity = epoch.identity;
    peer->excludes_us = config_epoch_find(&epoch, log->options.node_id) == NULL;
    peers_learn_address(peer, &address);
    learn_epoch(log, &epoch);
}

void raftlog_peer_exchange_on_hello(struct raftlog *log, const struct handshake_result *result)
{
    const struct hello *hello = &result->peer;
    struct peer *peer = raftlog_members_admit(log, hello->node_id);
    bool is_new_process = peer->boot_id != hello->boot_id;
    if (is_new_process) {
        /* It may have lost its disk, so what its predecessor has reported no longer counts. */
        peer->epoch = 0;
        peer->alive_at_ms = 0;
        report_log(&log->report, RAFTLOG_INFO,
                   "raftlog_peer_connected node=%" PRIu64 " term=%" PRIu64 " last_index=%" PRIu64
                   " join_state=%d",
                   peer->id, hello->term, hello->last_index, (int)hello->join_state);
    }
    enum raftlog_protection protection = result->socket->params.protection;
    if (is_new_process || peer->protection != protection) {
        peer->protection = protection;
        log_protection(log, peer);
    }

    peer->boot_id = hello->boot_id;
    peer->disk = hello->disk;
    peer->is_down = false;
    peer->registration.len = 0;
    buf_append(&peer->registration, hello->registration.data, hello->registration.len);
    on_hello_epoch(log, peer, hello);
    raftlog_clocks_on_hello(log, peer, hello->wall_ms);

    bool is_member = config_epoch_find(&log->epoch, peer->id) != NULL;
    if (result->purpose == HELLO_CONTROL && log->is_started && is_member) {
        log->report.events->peer_registration(log->report.ctx, peer->id, hello->registration);
    }
    update_peer(log, peer, hello->join_state, hello->term, hello->last_index, hello->acked_index);
}

/* ---- Status ---- */

void raftlog_peer_exchange_fill_status(void *ctx, uint64_t peer_id, struct peer_status *status)
{
    struct raftlog *log = ctx;
    record_acked_indexes(log);
    const struct peer *peer = peers_find(&log->peers, peer_id);
    *status = (struct peer_status){.term = raftlog_libraft_term(log),
                                   .last_index = raftlog_libraft_last_index(log),
                                   .acked_index = peer == NULL ? 0 : peer->acked_index,
                                   .applied_index = log->fsm.index,
                                   .wall_ms = raftlog_clocks_now_ms(log),
                                   .join_state = log->startup.join_state,
                                   .is_disk_low = log->is_disk_low,
                                   .mtu = raftlog_mtu_probe_verdict(log)};
    status->lacks_descriptors = raftlog_descriptors_are_exhausted(log);
    status->disk_stall = disk_stall_to_report(&log->disk_stall);
    status->is_catching_up = !log->has_been_current;
    status->disk = log->disk;
    status->epoch = buf_span(&log->record);
    divergence_fill(&log->fsm.divergence, status);
}

static void compare_hashes(struct raftlog *log, uint64_t peer_id, const struct peer_status *status)
{
    for (uint8_t i = 0; i < status->checkpoints_count; i++) {
        const struct peer_status_checkpoint *theirs = &status->checkpoints[i];
        enum divergence_result result =
            divergence_record_other(&log->fsm.divergence, peer_id, theirs->index, theirs->hash);
        switch (result) {
            case DIVERGENCE_NONE:
                break;
            case DIVERGENCE_ALARM:
                report_log(
                    &log->report, RAFTLOG_ERROR,
                    "raftlog_states_differ index=%" PRIu64 " node=%" PRIu64
                    ": two nodes hold different states at the same index, and it is not known "
                    "which is right; compare them with a third one",
                    theirs->index, peer_id);
                break;
            case DIVERGENCE_MINORITY:
                /* The saved hash is wrong too, and would keep the right release from starting. If
                 * the file remains, that release's message names it. */
                hash_file_remove(log->data.dir);
                report_fatal(
                    &log->report,
                    "raftlog_state_diverged index=%" PRIu64
                    " dir=%s: this node's state differs from that of the others, which agree; if "
                    "they run another release, start this node with theirs; otherwise keep its "
                    "data directory for analysis, then remove it so that the node rejoins",
                    theirs->index, log->data.dir);
        }
    }
}

/* False: since the hello, the two nodes have joined different clusters. */
static bool on_status_epoch(struct raftlog *log,
                            struct peer *peer,
                            const struct peer_status *status)
{
    struct config_epoch epoch;
    if (!config_epoch_decode(status->epoch, &epoch)) {
        return false;
    }
    if (cluster_identity_differs(latest_epoch(log)->identity, epoch.identity)) {
        return false;
    }
    peer->identity = epoch.identity;
    peer->disk = status->disk;
    learn_epoch(log, &epoch);
    return true;
}

void raftlog_peer_exchange_on_status(void *ctx,
                                     uint64_t peer_id,
                                     const struct peer_status *status,
                                     int64_t round_trip_ms)
{
    struct raftlog *log = ctx;
    struct peer *peer = raftlog_members_find(log, peer_id);
    if (peer == NULL) {
        return;
    }
    if (!on_status_epoch(log, peer, status)) {
        return;
    }
    /* Only a response can be dated: it was written after our request was sent. A peer's own request
     * may have been delayed for any time. */
    if (round_trip_ms >= 0) {
        peer->alive_at_ms = uv_now(log->loop) - (uint64_t)round_trip_ms;
        peer->reported_term = status->term;
        peer->reported_last_index = status->last_index;
        raftlog_confirmation_on_response(log, peer, status);
    }
    raftlog_clocks_on_response(log, peer, status->wall_ms, round_trip_ms);
    peer->is_disk_low = status->is_disk_low;
    disk_stall_on_report(&peer->disk_stall, status->disk_stall, uv_now(log->loop));
    peer->lacks_descriptors = status->lacks_descriptors;
    peer->is_catching_up = status->is_catching_up;
    peer->mtu = status->mtu;
    peer->applied_index = status->applied_index;
    if (peers_find(&log->peers, peer_id) != NULL) { /* a learner may only echo the leader's state */
        compare_hashes(log, peer_id, status);
    }
    update_peer(log, peer, status->join_state, status->term, status->last_index,
                status->acked_index);
}

static void describe_stall(const struct raftlog *log,
                           const struct disk_stall *stall,
                           struct raftlog_progress *progress)
{
    progress->is_disk_stalled = stall->is_active;
    progress->disk_stall_ms = stall->waits.longest_ms;
    progress->disk_stall_age_ms = uv_now(log->loop) - stall->seen_ms;
}

bool raftlog_progress(const struct raftlog *log,
                      uint64_t node_id,
                      struct raftlog_progress *progress)
{
    if (node_id == log->options.node_id) {
        enum peer_status_mtu mtu = raftlog_mtu_probe_verdict(log);
        *progress =
            (struct raftlog_progress){.may_vote = log->startup.join_state == HELLO_VOTER,
                                      .is_disk_low = log->is_disk_low,
                                      .lacks_descriptors = raftlog_descriptors_are_exhausted(log),
                                      .loses_large_packets = mtu == PEER_STATUS_MTU_BLACK_HOLE,
                                      .applied_index = log->fsm.index};
        describe_stall(log, &log->disk_stall, progress);
        return true;
    }
    const struct peer *peer = raftlog_members_find(log, node_id);
    if (peer == NULL || !peer->is_known) {
        return false;
    }
    *progress =
        (struct raftlog_progress){.may_vote = peer->join_state == HELLO_VOTER,
                                  .is_down = peer->is_down,
                                  .is_disk_low = peer->is_disk_low,
                                  .lacks_descriptors = peer->lacks_descriptors,
                                  .loses_large_packets = peer->mtu == PEER_STATUS_MTU_BLACK_HOLE,
                                  .silent_ms = uv_now(log->loop) - peer->alive_at_ms,
                                  .applied_index = peer->applied_index,
                                  .protection = peer->protection};
    describe_stall(log, &peer->disk_stall, progress);
    return true;
}

void raftlog_peer_exchange_tick(struct raftlog *log)
{
    record_acked_indexes(log);
    raftlog_start_if_possible(log);
}
