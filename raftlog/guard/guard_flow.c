/* G19 (flow control): a follower gets its backlog once, as fast as its connection takes it.
 *
 * libraft sends without regard to what is still waiting for the socket. It also assumes that a
 * message has all entries that it has passed, although G10 (cut messages) may have left some out.
 * The follower then rejects the next message, and libraft probes: it repeats the same entries in
 * each heartbeat interval, until the first copy is acknowledged (L21, repeated backlog).
 *
 * So the guard holds back all AppendEntries to a follower while its unwritten ones add up to a full
 * message. When a full message has been written, the guard continues with the next entry. */
#include "raftlog/guard/guard_rules.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

/* An AppendEntries with entries, which the transport has not written yet. */
struct guard_unwritten {
    struct raft_io_send request;
    struct raft_io_send *inner; /* libraft's */
    raft_io_send_cb cb;
    struct guard *guard;
    /* An id, and not an index into the configuration. The messages to a dead node wait for a dial,
     * and the node that replaces it must not wait for them. */
    raft_id to;
    raft_term term;
    raft_index last_index;
    unsigned entries;
    size_t bytes;
    LIST_ENTRY(guard_unwritten) link;
};

static bool must_wait(const struct guard *guard, raft_id to)
{
    unsigned entries = 0;
    size_t bytes = 0;
    const struct guard_unwritten *unwritten;
    LIST_FOREACH (unwritten, &guard->unwritten, link) {
        if (unwritten->to == to) {
            entries += unwritten->entries;
            bytes += unwritten->bytes;
        }
    }
    return guard_chunk_is_full(guard, entries, bytes);
}

/* Sends what follows a full message. If the log ends there, that is a heartbeat. The follower needs
 * one, because it must assume that a full message was cut. Among large entries it would otherwise
 * never learn that it is current, nor regain its vote: G8 (rejoin). */
static void continue_after(struct guard *guard, const struct guard_unwritten *written)
{
    if (guard->is_closing || !guard_leads_in(guard, written->term)) {
        return;
    }
    struct raft_progress *progress = guard_progress_of(guard->raft, written->to);
    /* A probe is only a guess, so nothing may follow it before the follower has accepted it. */
    if (progress == NULL || progress->state != GUARD_PROGRESS_PIPELINE) {
        return;
    }

    /* A response may have moved next_index meanwhile: back, or beyond this message. */
    raft_index next_index = min(progress->next_index, written->last_index + 1);
    progress->next_index = max(next_index, progress->match_index + 1);
    progress->last_send = 0;
    guard_latency_tick(guard);
}

static void on_written(struct raft_io_send *request, int status)
{
    struct guard_unwritten *written = (struct guard_unwritten *)request;
    struct guard *guard = written->guard;
    LIST_REMOVE(written, link);
    written->cb(written->inner, status); /* after a failure, libraft probes */
    if (status == 0 && guard_chunk_is_full(guard, written->entries, written->bytes)) {
        continue_after(guard, written);
    }
    free(written);
}

/* The message is dropped as a whole. Without its entries it would look like the end of the log, and
 * a follower that has lost its disk would vote too early: G8 (rejoin). */
static int hold_back(struct guard *guard, raft_id to)
{
    /* Otherwise libraft would repeat a probe with each new entry, and list the whole backlog. */
    struct raft_progress *progress = guard_progress_of(guard->raft, to);
    if (progress != NULL) {
        progress->last_send = guard->io->time(guard->io);
    }
    guard->counts[GUARD_HELD_BACK]++;
    return RAFT_NOCONNECTION; /* libraft frees its request, and leaves next_index as it is */
}

int guard_flow_send(struct guard *guard,
                    struct raft_io_send *request,
                    const struct raft_message *message,
                    raft_io_send_cb cb)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (must_wait(guard, message->server_id)) {
        return hold_back(guard, message->server_id);
    }
    if (append->n_entries == 0) {
        return guard->original.send(guard->io, request, message, cb);
    }

    struct guard_unwritten *unwritten = memory_alloc(sizeof *unwritten);
    *unwritten = (struct guard_unwritten){.inner = request,
                                          .cb = cb,
                                          .guard = guard,
                                          .to = message->server_id,
                                          .term = append->term,
                                          .last_index = append->prev_log_index + append->n_entries,
                                          .entries = append->n_entries,
                                          .bytes = guard_chunk_bytes_of(append)};
    LIST_INSERT_HEAD(&guard->unwritten, unwritten, link);
    int rv = guard->original.send(guard->io, &unwritten->request, message, on_written);
    if (rv != 0) {
        LIST_REMOVE(unwritten, link);
        free(unwritten);
    }
    return rv;
}

/* ---- On the follower ---- */

static void on_responded(struct raft_io_send *request, int status)
{
    (void)status;
    free(request);
}

/* libraft responds to new entries when it has written them. No heartbeat comes between full
 * messages, so a slow disk would make the leader step down for lack of contact. */
void guard_flow_respond(struct guard *guard, const struct raft_message *full)
{
    const struct raft *raft = guard->raft;
    /* The same as the response to a repeated message. G3 (clamped acknowledgements) applies. */
    struct raft_message response = {
        .type = RAFT_IO_APPEND_ENTRIES_RESULT,
        .server_id = full->server_id,
        .server_address = full->server_address,
        .append_entries_result = {.term = raft->current_term, .last_log_index = raft->last_stored}};
    struct raft_io_send *request = memory_new(sizeof *request);
    if (guard->io->send(guard->io, request, &response, on_responded) != 0) {
        free(request);
    }
}
