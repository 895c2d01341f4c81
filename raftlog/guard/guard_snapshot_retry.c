/* G15 (snapshot retry): the leader resends a snapshot that the follower is not installing.
 *
 * A follower ignores an InstallSnapshot while it writes a snapshot of its own. Unless a later send
 * fails, libraft would replicate nothing to it for 30 s: L16 (ignored snapshot). A shorter timeout
 * would resend large snapshots that are still being installed. Retries are sent one at a time,
 * until the follower's write ends. */
#include "raftlog/guard/guard_rules.h"
#include "rpc/base/memory.h"

struct snapshot_send {
    struct raft_io_send request;
    struct raft_io_send *inner; /* libraft's */
    raft_io_send_cb cb;
    struct guard *guard;
    raft_id to;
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
    struct snapshot_send *send = (struct snapshot_send *)request;
    struct guard *guard = send->guard;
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
    struct snapshot_send *send = memory_alloc(sizeof *send);
    *send = (struct snapshot_send){
        .inner = request, .cb = cb, .guard = guard, .to = message->server_id};
    int rv = guard->original.send(guard->io, &send->request, message, on_sent);
    if (rv != 0) {
        free(send);
    }
    return rv;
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
