/* Applies the guard's rules to every message that libraft sends or receives. */
#include "raftlog/guard/guard_rules.h"

/* Frees what was allocated for a message that libraft will not see. */
static void drop(struct raft_message *message)
{
    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        if (message->append_entries.n_entries > 0) {
            raft_free(message->append_entries.entries[0].batch);
        }
        raft_free(message->append_entries.entries);
    } else if (message->type == RAFT_IO_INSTALL_SNAPSHOT) {
        raft_configuration_close(&message->install_snapshot.conf);
        raft_free(message->install_snapshot.data.base);
    }
}

/* False: libraft must not see this message. */
static bool admit(struct guard *guard, struct raft_message *message)
{
    if (!guard_epoch_admit(guard, message)) {
        return false;
    }
    switch (message->type) {
        case RAFT_IO_APPEND_ENTRIES_RESULT:
            guard_latency_probe(guard, message);
            guard_snapshot_retry_on_response(guard, message);
            return guard_acks_admit(guard, message);
        case RAFT_IO_REQUEST_VOTE:
            guard_split_vote_on_request(guard, &message->request_vote);
            return !guard_votes_reject(guard, &message->request_vote);
        case RAFT_IO_REQUEST_VOTE_RESULT:
            guard_candidate_on_vote(guard, message);
            return guard_split_vote_admit(guard, &message->request_vote_result);
        case RAFT_IO_TIMEOUT_NOW: /* leadership transfer */
            /* This starts an election at once, in which the node would vote for itself: G8
             * (rejoin). */
            return !guard->is_rejoining && !guard->hold_votes;
        case RAFT_IO_APPEND_ENTRIES:
            return guard_compacted_skip(guard, &message->append_entries);
        default:
            return true;
    }
}

void guard_network_receive(struct raft_io *io, struct raft_message *message)
{
    struct guard *guard = guard_of(io);
    bool is_append = message->type == RAFT_IO_APPEND_ENTRIES;
    /* This comes before admit(), since G9 (compacted entries) shortens the message, too. */
    guard->is_handling_cut = is_append && guard_chunk_may_be_cut(guard, &message->append_entries);
    if (!admit(guard, message)) {
        drop(message);
        return;
    }
    guard_lag_on_message(guard, message);
    if (is_append && guard_has(guard, GUARD_CHUNK)) {
        /* libraft commits up to the last entry of its own log, whether the leader has confirmed
         * that or not. Raft's rule is "up to the last new entry" (figure 2 of the paper), which
         * makes a difference once messages are shortened. */
        guard_chunk_limit_commit(&message->append_entries);
    }

    /* libraft responds and writes from within this call, and the rules need to know the cause. */
    struct raft_message copy = *message;
    guard->handling = &copy;
    if (message->type == RAFT_IO_INSTALL_SNAPSHOT && guard_has(guard, GUARD_KNOWN_SNAP)) {
        guard_verified_force_install(guard, &message->install_snapshot);
    }
    raft_index last_index = raft_last_index(guard->raft);
    guard->recv(io, message);
    guard->handling = NULL;

    bool is_writing = raft_last_index(guard->raft) > last_index;
    if (guard->is_handling_cut && is_writing && guard_has(guard, GUARD_FLOW_CONTROL)) {
        guard_flow_respond(guard, &copy);
    }
    guard_poll(guard);
}

/* G7 (no message to node 0): whether this message has no receiver. When a disk has written, libraft
 * sends the acknowledgement to follower_state.current_leader. That is unset while there is no
 * leader, and other memory altogether once this node is a candidate or leads itself. */
static bool is_to_nobody(const struct guard *guard, const struct raft_message *message)
{
    bool is_late = message->type == RAFT_IO_APPEND_ENTRIES_RESULT && guard->handling == NULL;
    if (is_late && guard->raft->state != RAFT_FOLLOWER) {
        return true;
    }
    return message->server_id == 0 || message->server_address == NULL;
}

static int send_message(struct raft_io *io,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb cb)
{
    struct guard *guard = guard_of(io);
    struct raft_message copy = *message;
    if (guard->apply_budget.drops_responses) {
        return RAFT_NOCONNECTION;
    }
    if (guard_has(guard, GUARD_NOBODY) && is_to_nobody(guard, &copy)) {
        guard->counts[GUARD_TO_NOBODY]++;
        return RAFT_NOCONNECTION; /* libraft frees its request and continues */
    }
    /* G16 (hard state first). To libraft the message is lost. An error would make it free the
     * entries of an AppendEntries twice. The node does not lead, so [cb] only frees [request]. */
    if (guard_hard_state_is_pending(guard)) {
        cb(request, RAFT_CANCELED);
        return 0;
    }
    if (copy.type == RAFT_IO_APPEND_ENTRIES_RESULT && copy.append_entries_result.rejected == 0) {
        guard_verified_clamp(guard, &copy.append_entries_result);
    } else if (copy.type == RAFT_IO_REQUEST_VOTE_RESULT) {
        guard_votes_set_real_term(guard, &copy.request_vote_result);
    } else if (copy.type == RAFT_IO_APPEND_ENTRIES && guard_has(guard, GUARD_CHUNK)) {
        guard_chunk_cut(guard, &copy.append_entries);
        if (guard_has(guard, GUARD_FLOW_CONTROL)) {
            return guard_flow_send(guard, request, &copy, cb);
        }
    } else if (copy.type == RAFT_IO_INSTALL_SNAPSHOT) {
        /* The receiver accepts no other list, and takes the real voters from its epoch: G12 (one
         * epoch). */
        if (guard->epoch != NULL) {
            copy.install_snapshot.conf = *guard->initial_voters;
        }
        return guard_snapshot_retry_send(guard, request, &copy, cb);
    }
    return guard->original.send(io, request, &copy, cb);
}

void guard_network_attach(struct guard *guard)
{
    guard->io->send = send_message;
}
