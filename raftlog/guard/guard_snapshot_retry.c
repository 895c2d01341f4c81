/* G15 (snapshot retry): the leader resends a snapshot that the follower is not installing.
 *
 * A follower ignores an InstallSnapshot while it writes a snapshot of its own. Unless a later send
 * fails, libraft would replicate nothing to it for 30 s: L16 (ignored snapshot). A shorter timeout
 * would resend large snapshots that are still being installed. Retries are sent one at a time,
 * until the follower's write ends.
 *
 * libraft's 30 s also include the transfer, so on a slow link it would send a second snapshot
 * behind the first: L22 (slow snapshot). The guard restarts that timeout until the first is
 * written. */
#include "raftlog/guard/guard_rules.h"
#include "rpc/base/memory.h"

struct guard_snapshot_send {
    struct raft_io_send request;
    struct raft_io_send *inner; /* libraft's */
    raft_io_send_cb cb;
    struct guard *guard;
    raft_id to;
    LIST_ENTRY(guard_snapshot_send) link;
};

/* Returns the follower's index in the configuration, or -1 if no snapshot is pending for it. */
static int find_receiver(const struct raft *raft, raft_id id)
{
    if (raft->state != RAFT_LEADER) {
        return -1;
    }
    for (unsigned i = 0; i < raft->configuration.n && i < GUARD_HELD_ACKS_MAX; i++) {
        if (raft->configuration.servers[i].id == id &&
            raft->leader_state.progress[i].state == GUARD_PROGRESS_SNAPSHOT) {
            return (int)i;
        }
    }
    return -1;
}

static void on_sent(struct raft_io_send *request, int status)
{
    struct guard_snapshot_send *send = (struct guard_snapshot_send *)request;
    struct guard *guard = send->guard;
    LIST_REMOVE(send, link);
    if (status == 0) {
        int at = find_receiver(guard->raft, send->to);
        if (at >= 0) {
            guard->snapshot_sent_ms[at] = guard->io->time(guard->io);
        }
    }
    send->cb(send->inner, status);
    free(send);
}

int guard_snapshot_retry_send(struct guard *guard,
                              struct raft_io_send *request,
                              const struct raft_message *message,
                              raft_io_send_cb cb)
{
    struct guard_snapshot_send *send = memory_alloc(sizeof *send);
    *send = (struct guard_snapshot_send){
        .inner = request, .cb = cb, .guard = guard, .to = message->server_id};
    LIST_INSERT_HEAD(&guard->snapshot_sends, send, link);
    int rv = guard->original.send(guard->io, &send->request, message, on_sent);
    if (rv != 0) {
        LIST_REMOVE(send, link);
        free(send);
    }
    return rv;
}

void guard_snapshot_retry_tick(struct guard *guard)
{
    if (!guard_has(guard, GUARD_SNAPSHOT_RETRY)) {
        return;
    }
    const struct guard_snapshot_send *send;
    LIST_FOREACH (send, &guard->snapshot_sends, link) {
        int at = find_receiver(guard->raft, send->to);
        if (at >= 0) {
            guard->raft->leader_state.progress[at].snapshot_last_send = guard->io->time(guard->io);
        }
    }
}

void guard_snapshot_retry_on_response(struct guard *guard, struct raft_message *message)
{
    const struct raft *raft = guard->raft;
    struct raft_append_entries_result *result = &message->append_entries_result;
    /* A follower also rejects heartbeats during an installation, but then reports an empty log. */
    bool is_installing = result->last_log_index == 0;
    if (!guard_has(guard, GUARD_SNAPSHOT_RETRY) || result->rejected == 0 || is_installing) {
        return;
    }
    int at = find_receiver(raft, message->server_id);
    if (at < 0) {
        return;
    }
    const struct raft_progress *progress = &raft->leader_state.progress[at];
    raft_time sent_ms = guard->snapshot_sent_ms[at];
    raft_time wait_ms = (raft_time)raft->heartbeat_timeout * GUARD_SNAPSHOT_RETRY_HEARTBEATS;
    /* libraft sets snapshot_last_send before it even reads the snapshot from the disk. */
    bool is_sent = sent_ms >= progress->snapshot_last_send;
    if (is_sent && guard->io->time(guard->io) - sent_ms >= wait_ms) {
        result->rejected = progress->snapshot_index; /* libraft ignores any other rejection */
    }
}
