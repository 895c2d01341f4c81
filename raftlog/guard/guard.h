/* The guard works around known bugs of libraft 0.15.0 without patching it. libraft does all I/O
 * through the function pointers of struct raft_io, and the guard wraps them.
 *
 * invariants.md has the rules and the bugs that they address. Tests disable individual rules
 * to reproduce each bug.
 *
 * Call order: raft_init(), guard_attach(), raft_start(), guard_poll(). The guard uses
 * raft->data. */
#ifndef RAFTLOG_GUARD_H
#define RAFTLOG_GUARD_H

#include <raft.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftlog/config_epoch.h"

enum guard_rule {
    GUARD_BARRIER = 0x001,  /* G1 (barrier) */
    GUARD_OWN_TERM = 0x002, /* G2 (own term first) */
    GUARD_CLAMP_SYNC =
        0x004, /* G3 (clamped acknowledgements), in the response to an AppendEntries */
    GUARD_CLAMP_ASYNC = 0x008, /* G3, in a response that is sent when the disk has written */
    GUARD_CLAMP_SNAP = 0x010,  /* G3, in the response to an InstallSnapshot */
    GUARD_REAL_TERM = 0x020,   /* G4 (real term) */
    GUARD_ONE_VOTE = 0x040,    /* G5 (one vote) */
    GUARD_FAIL_STOP = 0x080,   /* G6 (fail-stop) */
    GUARD_NOBODY = 0x100,      /* G7 (no message to node 0) */
    GUARD_REJOIN = 0x200,      /* G8 (rejoin) */
    GUARD_COMPACTED = 0x400,   /* G9 (compacted entries) */
    GUARD_VALIDATED = 0x7ff, /* all rules above; the named seeds of tests/unit/raftlog need these */
    GUARD_ONE_TRUNCATE = 0x800, /* G11 (one truncation) */
    GUARD_CHUNK = 0x1000,       /* G10 (cut messages) */
    GUARD_HOLD_ACKS = 0x2000,   /* G2 keeps early acknowledgements for later; else it drops them */
    /* G3 treats a snapshot as the leader's confirmation if we already have its last entry, and
     * installs it if we have another entry at that index. */
    GUARD_KNOWN_SNAP = 0x4000,
    GUARD_QUICK_PROBE = 0x8000,       /* a new leader retries a rejected append immediately */
    GUARD_SPLIT_VOTE = 0x10000,       /* G14 (split votes) */
    GUARD_SNAPSHOT_RETRY = 0x20000,   /* G15 (snapshot retry) */
    GUARD_HARD_STATE_FIRST = 0x40000, /* G16 (hard state first) */
    GUARD_SLOW_ELECTION = 0x80000,    /* G17 (slow elections) */
    GUARD_FLOW_CONTROL = 0x100000,    /* G19 (flow control) */
    GUARD_HOLD_COMPACTION = 0x200000, /* G20 (held compaction) */
    GUARD_ALL = 0x3fffff
};

/* Indexes into guard->counts: how often each rule took effect. */
enum guard_count {
    GUARD_CLAMPED,
    GUARD_CLAMPED_LATE,
    GUARD_CLAMPED_SNAPSHOT,
    GUARD_EARLY_ACK,
    GUARD_SENT_REAL_TERM,
    GUARD_SECOND_VOTE,
    GUARD_TO_NOBODY,
    GUARD_NO_VOTE,
    GUARD_BARRIER_RETRY,
    GUARD_SKIPPED,
    GUARD_CHUNKED,
    GUARD_EARLY_ELECTION,
    GUARD_APPLY_DEFERRED,
    GUARD_YIELDED,
    GUARD_LATE_WIN,
    GUARD_HELD_BACK,
    GUARD_COUNTS
};

enum {
    /* How long a disk may take, in ticks of libraft (one per heartbeat), so that time in which the
     * process was stopped does not count. After that the process exits (G6, fail-stop). */
    GUARD_APPEND_TICKS_MAX = 600,
    GUARD_SNAPSHOT_TICKS_MAX = 12000,
    GUARD_TRUNCATE_TICKS_MAX = 60, /* from when the writes before the truncation are done */
    /* G10 (cut messages): an AppendEntries ends with the entry that makes it this large, or with
     * this many. Both are part of the protocol (peer/peer_message.h). */
    GUARD_CHUNK_BYTES_MAX = 128 << 10,
    GUARD_CHUNK_ENTRIES_MAX = 1024,
    /* After the leader dies, followers campaign one by one, (election timeout / this) apart. */
    GUARD_ELECTION_STAGGER_DIVISOR = 3,
    /* G18 (impaired nodes last): such a node campaigns this many election timeouts later. By then
     * the timer of each other node has expired. */
    GUARD_IMPAIRED_DELAY_TIMEOUTS = 2,
    /* G2 (own term first): the maximum number of nodes with a deferred acknowledgement. */
    GUARD_HELD_ACKS_MAX = 32,
    /* G15 (snapshot retry): for this long after a snapshot was sent, responses may predate it. */
    GUARD_SNAPSHOT_RETRY_HEARTBEATS = 10,
    /* G20 (held compaction): a follower that has been silent for longer counts as gone. */
    GUARD_LIVE_HEARTBEATS = 30,
    /* G13 (apply budget): a loop iteration stops applying entries at this cost, ... */
    GUARD_APPLY_BUDGET_COST_MAX = 256 << 10,
    /* ... unless the backlog would exceed this. That applies backpressure to a node that is slower
     * than its leader, and bounds its memory. */
    GUARD_APPLY_BACKLOG_BYTES_MAX = 256 << 20
};

/* Callbacks. They run on the loop's thread inside libraft, so they must not call libraft. */
struct guard_events {
    /* G6 (fail-stop): [what] has failed. Must not return, since writes that are queued after a
     * failed one must not reach the disk. (It may return where GUARD_FAIL_STOP is off.) */
    void (*fatal)(void *ctx, const char *what);
    /* G8 (rejoin): this node has caught up. Before this returns, the owner must have saved that
     * this node may vote. */
    void (*rejoined)(void *ctx);
    /* This node has won an election. */
    void (*stepped_up)(void *ctx, raft_term term);
    /* G1 (barrier): the new leader's barrier has committed, so all entries of earlier terms are
     * applied. */
    void (*serving)(void *ctx, raft_term term);
    void (*stepped_down)(void *ctx);
    /* [id] leads; 0: this node knows of no leader. */
    void (*leader)(void *ctx, raft_id id);
    /* L8 (torn truncation): the log is about to be truncated at [index]. Before this returns, the
     * owner must have saved that. Non-zero: that failed. NULL: it is not saved. */
    int (*truncating)(void *ctx, raft_index index);
    /* G11 (one truncation): does the log on disk end before [index] by now, durably? 1: yes; 0: not
     * yet; negative: unknown. NULL: truncations are done when truncate() returns. */
    int (*truncated)(void *ctx, raft_index index);
    /* L17 (torn installation): the leader's snapshot up to [index] is about to replace the log, or
     * has replaced it. Before these return, the owner must have saved that. Non-zero: that failed.
     * NULL: it is not saved. */
    int (*installing)(void *ctx, raft_index index);
    int (*installed)(void *ctx, raft_index index);
    /* This node enters [term], or votes for [vote] in it (0: it has not voted). Before this
     * returns, the owner must have saved both; libraft's files are written afterwards. Non-zero:
     * that failed. NULL: they are not saved. Unlike the others, this may run in the thread pool,
     * one call at a time. */
    int (*hard_state)(void *ctx, raft_term term, raft_id vote);
    /* Called in each tick in which a write is in progress (guard_disk_wait_ms()). May be NULL. */
    void (*waiting)(void *ctx);
    /* An append has completed. May be NULL. */
    void (*written)(void *ctx, int64_t took_us);
};

/* G2 (own term first): an acknowledgement that has come too early to be counted. */
struct guard_held_ack {
    raft_id from;
    struct raft_append_entries_result ack;
};

struct guard_term_vote {
    raft_term term;   /* 0: none was set since the start */
    raft_id vote;     /* 0: none */
    bool is_new_term; /* no earlier write had this term */
};

/* G16 (hard state first) */
struct guard_hard_state {
    struct guard_term_vote latest;  /* as libraft has set it */
    bool is_changed;                /* since the last write began */
    bool is_writing;                /* the thread pool then owns the fields below */
    struct guard_term_vote writing; /* of the last write */
    const char *failure;            /* static text, if that write has failed */
    struct raft_io_async_work work;
};

/* G17 (slow elections): the votes of a candidate that has returned to the pre-vote. */
struct guard_ballot {
    raft_term term;   /* 0: there is no such election, or this node has given it up */
    uint32_t granted; /* one bit per configuration index, where the voters come first */
};

/* G13 (apply budget) */
struct guard_apply_budget {
    size_t cost_max; /* tests lower these two */
    uint64_t backlog_bytes_max;
    size_t spent;           /* in this iteration */
    raft_index committed;   /* the true commit index; libraft's may be lower */
    uint64_t backlog_bytes; /* of the commands up to there that are not applied */
    bool drops_responses;   /* set while libraft handles a synthetic message */
};

struct guard {
    struct raft *raft;
    struct raft_io *io;
    struct raft_io original; /* the function pointers before the guard replaced them */
    raft_io_tick_cb tick;    /* libraft's own functions, ... */
    raft_io_recv_cb recv;    /* ... which the guard calls */
    const struct guard_events *events;
    void *ctx;
    unsigned rules;   /* enum guard_rule */
    bool is_closing;  /* libraft is shutting down, so errors are expected */
    bool hold_votes;  /* no votes for now; the owner sets and clears it */
    bool is_impaired; /* G18 (impaired nodes last); the owner sets and clears it */

    const struct raft_message *handling; /* the message that libraft is handling, or NULL */

    /* The state last reported through [events]. */
    raft_term leading_term; /* this node leads in this term; 0: it does not lead */
    raft_id leader_id;

    uint32_t commit_unsent; /* one bit per configuration index: guard_broadcast_commit() */

    /* G1 (barrier) */
    raft_term barrier_term; /* libraft has taken a barrier in this term ... */
    raft_term serving_term; /* ... and in this term one has committed */

    /* G2 (own term first) */
    raft_term ready_term; /* an entry that this leader wrote in this term is durable */
    struct guard_held_ack held[GUARD_HELD_ACKS_MAX];
    unsigned held_count;

    /* G3 (clamped acknowledgements): in this term its leader has confirmed our log up to here. */
    raft_term verified_term;
    raft_index verified;

    /* G8 (rejoin) */
    bool is_rejoining;        /* this node may not vote yet */
    raft_index rejoin_target; /* how far there is to catch up; 0: not known yet */

    /* G10 (cut messages) */
    unsigned chunk_entries_max; /* tests lower it */
    bool is_handling_cut; /* the sender may have shortened the message that is being handled */

    /* G11 (one truncation) */
    raft_index truncating;       /* where the log is being truncated; 0: it is not */
    struct guard_write *waiting; /* writes that wait for that or for the hard state, in order */
    struct guard_write *last_waiting; /* valid unless [waiting] is NULL */

    /* G12 (one epoch). The owner sets the last three. */
    const struct config_epoch *epoch; /* NULL: epoch 0, whose voters libraft finds in its log */
    uint64_t disk;
    const struct raft_configuration *initial_voters;
    bool is_ending; /* a later epoch is known, so this node takes no more part in its own */
    raft_index closed_after; /* the closing entry after this one is applied; 0: none is */

    struct guard_apply_budget apply_budget;

    /* G14 (split votes): the start of the last election round in which this node yielded. */
    raft_time yielded_round_ms;

    /* G15 (snapshot retry): when the last snapshot was sent completely, by configuration index. */
    raft_time snapshot_sent_ms[GUARD_HELD_ACKS_MAX];
    /* The snapshots that are still being sent. */
    LIST_HEAD(, guard_snapshot_send) snapshot_sends;

    /* G19 (flow control) */
    LIST_HEAD(, guard_unwritten) unwritten;

    /* G20 (held compaction): when a follower's process last exited, by configuration index. */
    raft_time died_ms[GUARD_HELD_ACKS_MAX];

    struct guard_hard_state hard_state;
    struct guard_ballot ballot;

    /* guard_lag.c */
    raft_time current_ms;       /* all is applied that a leader had committed by then */
    raft_index reported_commit; /* a leader's commit index that was not applied yet, ... */
    raft_term reported_term;    /* ... that leader's term, ... */
    raft_time reported_ms;      /* ... and when it arrived */
    raft_time responded_ms[GUARD_HELD_ACKS_MAX]; /* of each voter, to this node as its leader */

    /* Writes in progress. */
    unsigned appends;           /* of entries */
    unsigned puts;              /* of snapshots, ... */
    unsigned installs;          /* ... and how many of these replace the log */
    unsigned truncates_pending; /* truncations after which no write has completed yet, ... */
    unsigned truncates_alone;   /* ... and how many of these have no write after them at all */
    unsigned append_ticks;      /* since the oldest write was begun, or one completed */
    unsigned outpaced_ticks;    /* of these, the ones in which guard_acks_outpace_leader() */
    unsigned truncate_ticks;    /* since the truncation is all that is in progress */
    unsigned put_ticks;

    unsigned long long counts[GUARD_COUNTS];
};

/* Wraps [io] of [raft], which must be initialised and not started. All must outlive it. */
void guard_attach(struct guard *guard,
                  struct raft *raft,
                  struct raft_io *io,
                  unsigned rules,
                  bool is_rejoining,
                  const struct guard_events *events,
                  void *ctx);

/* raftlog_lag_ms(). */
raft_time guard_lag_ms(struct guard *guard);

/* Reports libraft's state changes through the callbacks. The guard polls after every message, tick
 * and write. The caller must poll after each of its own libraft calls, such as raft_start(). */
void guard_poll(struct guard *guard);

/* Like guard_poll(), but reports only a lost leadership. libraft may step down and then apply
 * entries within one of its functions, so the owner calls this before it looks at an entry. */
void guard_poll_step_down(struct guard *guard);

/* Starts deferred writes: G11 (one truncation) and G16 (hard state first). Call at the end of each
 * loop iteration, never from within libraft. Also runs on every tick. */
void guard_flush_writes(struct guard *guard);

/* For how long writes have been in progress without one of them completing; 0: there are none. It
 * is counted in ticks, and rounded down. */
unsigned guard_disk_wait_ms(const struct guard *guard);

/* On a leader: the part of guard_disk_wait_ms() in which a majority without this node already had
 * the entry that it is writing. That majority could elect a leader and commit. */
unsigned guard_disk_outpaced_ms(const struct guard *guard);

/* G13 (apply budget): call for each applied entry. Every libraft call still applies at least
 * one. */
void guard_apply_budget_charge(struct guard *guard, size_t cost);
/* Continues applying a backlog. Call at the end of each loop iteration, never from within libraft.
 * Returns true if more remains, so the loop should not block. */
bool guard_apply_budget_poll(struct guard *guard);

/* G20 (held compaction): whether this node leads, and a live follower would need a further snapshot
 * if the log were now cut to the last [trailing] applied entries. */
bool guard_compaction_would_cut_off(const struct guard *guard, size_t trailing);

/* Reports that the process of node [id] has exited, so that it holds nothing back. */
void guard_compaction_on_died(struct guard *guard, raft_id id);

/* Whether libraft is replacing files of its log. It must not be closed then: it would free memory
 * that the thread pool still works with. */
bool guard_is_rewriting(const struct guard *guard);

/* Reports that the process of node [id] has exited: its connections broke and its port refuses new
 * ones. If it was the leader, this node starts granting votes and campaigns soon, instead of
 * waiting one to two election timeouts. Raft's safety does not depend on election timing, and if
 * the leader is alive, its followers reject the vote. */
void guard_leader_died(struct guard *guard, raft_id id);

/* Sends a heartbeat now to each follower of guard->commit_unsent that has stored all that is
 * committed, and takes it out of that set. Never call this from within libraft. */
void guard_broadcast_commit(struct guard *guard);

/* The term of an entry of our log; 0: the log does not have it. */
raft_term guard_verified_term_at(const struct raft_log *log, raft_index index);

/* Whether this node leads, and the barrier of its term has committed (G1, barrier). */
bool guard_is_serving(const struct guard *guard);

/* ---- G12 (one epoch). Only the queries may be called from within libraft. ---- */

/* Whether no entries are being written or removed, and the term is durable. */
bool guard_epoch_is_idle(const struct guard *guard);

/* Makes libraft a follower in [epoch], which must be persisted and must outlive the guard. Requires
 * guard_epoch_is_idle(), or that libraft is not started. [disk] is this node's disk id. */
void guard_epoch_begin(struct guard *guard, const struct config_epoch *epoch, uint64_t disk);

/* Whether this disk has the base of [epoch]. */
bool guard_epoch_has_base(const struct guard *guard, const struct config_epoch *epoch);

/* Campaigns now, if this node may. */
void guard_epoch_campaign(struct guard *guard);

/* An active leader replicates to learners, but they do not count towards a majority. */
void guard_epoch_add_learner(struct guard *guard, raft_id id);
void guard_epoch_drop_learner(struct guard *guard, raft_id id);

/* As the leader: the last entry that a voter or learner has acknowledged; 0: none. */
raft_index guard_epoch_match(const struct guard *guard, raft_id id);

/* Adds a node with a new id to a list of libraft. */
void guard_epoch_add_server(struct raft_configuration *to, raft_id id, int role);

#endif
