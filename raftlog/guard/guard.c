#include "raftlog/guard/guard.h"

#include <stddef.h>

#include "raftlog/guard/guard_rules.h"

/* The guard reads libraft's structures. They are those of 0.15.0 on 64-bit machines; with any other
 * layout the build must fail rather than the log. */
#define AT(type, member, offset) \
    static_assert(offsetof(type, member) == (offset), #type "." #member " is not where it was")
static_assert(sizeof(struct raft) == 656, "struct raft is not that of libraft 0.15.0");
static_assert(sizeof(struct raft_io) == 408, "struct raft_io is not that of libraft 0.15.0");
static_assert(sizeof(struct raft_log) == 72, "struct raft_log is not that of libraft 0.15.0");
static_assert(sizeof(struct raft_message) == 88, "struct raft_message is not that of 0.15.0");
static_assert(sizeof(struct raft_entry) == 40, "struct raft_entry is not that of 0.15.0");
static_assert(sizeof(struct raft_fsm) == 56, "struct raft_fsm is not that of 0.15.0");
static_assert(sizeof(struct raft_progress) == 56, "struct raft_progress is not that of 0.15.0");
AT(struct raft, data, 0);
AT(struct raft, io, 16);
AT(struct raft, id, 32);
AT(struct raft, current_term, 48);
AT(struct raft, voted_for, 56);
AT(struct raft, log, 64);
AT(struct raft, configuration, 136);
AT(struct raft, commit_index, 184);
AT(struct raft, last_applied, 192);
AT(struct raft, last_stored, 200);
AT(struct raft, state, 208);
AT(struct raft, follower_state, 216);
AT(struct raft, leader_state, 216);
AT(struct raft, election_timer_start, 280);
AT(struct raft, transfer, 288);
AT(struct raft, snapshot, 296);
AT(struct raft_log, entries, 0);
AT(struct raft_log, size, 8);
AT(struct raft_log, front, 16);
AT(struct raft_log, back, 24);
AT(struct raft_log, offset, 32);
AT(struct raft_log, snapshot, 56);
AT(struct raft_progress, match_index, 16);
AT(struct raft_progress, recent_recv, 48);
AT(struct raft_io, send, 344);
AT(struct raft_io, async_work, 400);
#undef AT

static void on_tick(struct raft_io *io)
{
    struct guard *guard = guard_of(io);
    guard_snapshot_retry_tick(guard);
    /* All that a follower's tick does is to start elections. A node that has lost data must not
     * campaign, since a candidate votes for itself: G8 (rejoin). */
    if (!guard->is_rejoining && guard_epoch_tick(guard)) {
        if (guard_candidate_admit_tick(guard)) {
            guard->tick(io);
        }
    }
    guard_disk_tick(guard);
    guard_flush_writes(guard);
    guard_poll(guard);
}

static int start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct guard *guard = guard_of(io);
    guard->tick = tick;
    guard->recv = recv;
    int rv = guard_epoch_start(guard);
    if (rv != 0) {
        return rv;
    }
    return guard->original.start(io, msecs, on_tick, guard_network_receive);
}

void guard_attach(struct guard *guard,
                  struct raft *raft,
                  struct raft_io *io,
                  unsigned rules,
                  bool is_rejoining,
                  const struct guard_events *events,
                  void *ctx)
{
    *guard = (struct guard){.raft = raft,
                            .io = io,
                            .original = *io,
                            .events = events,
                            .ctx = ctx,
                            .rules = rules,
                            .chunk_entries_max = GUARD_CHUNK_ENTRIES_MAX,
                            .apply_budget = {.cost_max = GUARD_APPLY_BUDGET_COST_MAX,
                                             .backlog_bytes_max = GUARD_APPLY_BACKLOG_BYTES_MAX},
                            .is_rejoining = is_rejoining && (rules & GUARD_REJOIN) != 0};
    raft->data = guard;
    io->start = start;
    guard_network_attach(guard);
    guard_disk_attach(guard);
    guard_hard_state_attach(guard);
}
