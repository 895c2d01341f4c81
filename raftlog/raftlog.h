/* The replicated log: the public interface of raftlog/. The leader accepts proposals, which are
 * opaque bytes, and every node applies the committed ones in the same order. The algorithm is Raft
 * (Ongaro's thesis, chapters 3 to 6), implemented by canonical/raft ("libraft"). Only this folder
 * includes libraft. It adds:
 *
 * - workarounds for libraft's known bugs (guard/guard.h);
 * - an authenticated transport with optional TLS (peer/peer_transport.h);
 * - batching of proposals, with one entry in flight (submission.h);
 * - membership changes (config_epoch.h).
 *
 * Threads: all functions and callbacks run on the loop's thread, except that libuv's thread pool
 * runs encode() and may call fatal(). During raftlog_open(), log() and fatal() may be called on a
 * second thread while the first is in read_ahead().
 *
 * Errors: if a write fails or times out, or libraft becomes unavailable, fatal() is called. The
 * process must exit there, because writes queued after the failed one must not reach the disk. */
#ifndef RAFTLOG_RAFTLOG_H
#define RAFTLOG_RAFTLOG_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "raftlog/security.h"
#include "rpc/base/buf.h"
#include "rpc/base/durations.h"
#include "rpc/base/span.h"

struct raftlog;

enum raftlog_level { RAFTLOG_DEBUG, RAFTLOG_INFO, RAFTLOG_WARN, RAFTLOG_ERROR };

/* A configured node. Its host name is resolved on every connection attempt. */
struct raftlog_peer {
    uint64_t id; /* 1 to INT32_MAX */
    const char *host;
    uint16_t port;
};

/* [replicated] It determines the length of the file state_hash, which other releases read. */
enum { RAFTLOG_RELEASE_LEN_MAX = 32 };

struct raftlog_options {
    uv_loop_t *loop;
    /* The application's version, of 1 to RAFTLOG_RELEASE_LEN_MAX bytes. The log keeps another
     * release from getting another state from it (replication/replay_check.h). */
    const char *release;
    const char *dir; /* used only by the log; created if missing, but its parent must exist */
    const char *cluster_id;
    uint64_t node_id; /* must be among the peers */
    /* These nodes bootstrap a cluster if all their disks are empty. From then on the log determines
     * the membership. A node that lists only itself opens no peer port. */
    const struct raftlog_peer *peers;
    size_t peers_count;
    bool allows_unknown_nodes; /* if false, a member rejects [peers] that were never members */
    const char *bind_host;     /* address of the peer listener; NULL: any. A numeric address is also
                                * the source address of outbound connections */
    struct raftlog_security security;
    struct span registration; /* opaque bytes, passed to the other nodes' peer_registration() */

    /* The cluster starts from a snapshot, so bootstrap waits for raftlog_set_initial_snapshot().
     * Nodes compare only the cluster id, so it must determine both this flag and the snapshot. */
    bool has_initial_snapshot;

    unsigned election_timeout_ms; /* typically 300 */
    unsigned heartbeat_ms;        /* typically 50 */

    size_t proposal_bytes_max;       /* typically 1 MiB */
    size_t batch_bytes_max;          /* per entry; a single proposal may exceed it */
    size_t queue_bytes_max;          /* further proposals get RAFTLOG_FULL */
    size_t snapshot_threshold_bytes; /* log growth that triggers a snapshot */
    size_t snapshot_trailing_bytes;  /* log retained after a snapshot, for slow followers */
    uint64_t free_bytes_min; /* with less free disk space a node rejects proposals and transfers
                              * leadership. It accepts empty proposals down to half of this. */
};

/* A committed proposal. */
struct raftlog_entry {
    /* The index of the proposal's batch, from 1 and equal on all nodes. Unlike libraft's index it
     * does not count internal entries: R16 (batch index). */
    uint64_t index;
    uint64_t raft_index; /* libraft's, by which an operator names the entry */
    uint64_t term;       /* in which its leader submitted it */
    /* As given to raftlog_propose(). It is unique in the term, unless the cluster has one node,
     * which leads in the same term after each start. */
    uint64_t number;
    int64_t stamp_ms; /* the leader's wall clock at submission; never decreases */
    bool own;         /* proposed by this process during its current leadership */
    struct span data; /* borrowed during the call */
};

/* Callbacks into the application. None may call raftlog_close(). All except encode(), fatal() and
 * replay_mismatch() may call raftlog_propose(). */
struct raftlog_events {
    /* Applies a committed proposal. Must be deterministic and accept any input. */
    void (*apply)(void *ctx, const struct raftlog_entry *entry);

    /* A read from raftlog_propose_read() is confirmed, and will not be applied. */
    void (*confirmed)(void *ctx, uint64_t number);

    /* This node won an election. Proposals are rejected until elected() is called. */
    void (*winning)(void *ctx, uint64_t term);
    /* The new leader's barrier (no-op entry) has committed, so all entries of earlier terms are
     * applied. Proposals are accepted from now on. */
    void (*elected)(void *ctx, uint64_t term);
    /* This node lost leadership. The outcome of its unapplied proposals is unknown; if one commits
     * later, [own] is false. The same holds for proposals that a paused process accepted before it
     * noticed the loss. */
    void (*deposed)(void *ctx);
    /* The leader changed, possibly to this node. 0: no leader is known. */
    void (*leader)(void *ctx, uint64_t node_id);

    /* Delivers a member's registration, on every new connection. An empty one means that the node
     * was removed. After a membership change this node's own registration is delivered too. */
    void (*peer_registration)(void *ctx, uint64_t node_id, struct span registration);

    /* Returns an immutable view of the state, unaffected by later apply() calls. NULL skips the
     * snapshot because it might exceed [bytes_max]. */
    void *(*freeze)(void *ctx, uint64_t bytes_max);
    /* Appends the serialized view to [out]. Runs in the thread pool. */
    void (*encode)(void *frozen, struct buf *out);
    /* Frees the view. Called exactly once for each. */
    void (*release)(void *ctx, void *frozen);
    /* Decodes about [bytes] more of [snapshot] in preparation for restore(), without changing the
     * state. Returns true if more remains. A null span discards the work. May be NULL. */
    bool (*read_ahead)(void *ctx, struct span snapshot, size_t bytes);
    /* Replaces the whole state by one that encode() has written. Returns non-zero if the bytes are
     * not a valid state. */
    int (*restore)(void *ctx, struct span snapshot);
    /* Returns a hash of the state. The nodes compare theirs: R22 (divergence alarm). */
    uint64_t (*state_hash)(void *ctx);

    /* [line]: the name of an event, then key=value pairs. */
    void (*log)(void *ctx, enum raftlog_level level, const char *line);
    /* [message] says what happened, where, and what to do. Must end the process. May run in the
     * thread pool. */
    void (*fatal)(void *ctx, const char *message);
    /* This release has got another state from the log than the release that ran before. Like
     * fatal(), it must end the process, but a restart would not help. */
    void (*replay_mismatch)(void *ctx, const char *message);
};

enum raftlog_error {
    RAFTLOG_OK = 0,
    RAFTLOG_NOT_LEADER = -1,  /* not the active leader, or a leadership transfer is in progress */
    RAFTLOG_FULL = -2,        /* queue_bytes_max is reached, or the disk is nearly full */
    RAFTLOG_TOO_LARGE = -3,   /* the proposal is larger than proposal_bytes_max */
    RAFTLOG_OPEN_FAILED = -4, /* raftlog_open() has failed, and its message says why */
    RAFTLOG_MISMATCH = -5,    /* likewise, because the options or this build contradict the data */
};

/* Opens the directory and starts. [events] and all that [options] points to must outlive the log.
 * After a failure [*log] is NULL, and [message], of [message_len] bytes, says what is wrong, where,
 * and what to do. The process ignores SIGPIPE from now on. */
enum raftlog_error raftlog_open(struct raftlog **log,
                                const struct raftlog_options *options,
                                const struct raftlog_events *events,
                                void *ctx,
                                char *message,
                                size_t message_len);

/* Replaces options.security. Only connections that would now negotiate different security
 * parameters are closed and reopened. */
void raftlog_set_security(struct raftlog *log, const struct raftlog_security *security);
/* Replaces options.registration (borrowed), and makes the peers reconnect to receive it. A
 * handshake in progress may still deliver the old one. */
void raftlog_set_registration(struct raftlog *log, struct span registration);

/* The state from which a restored cluster starts. */
struct raftlog_initial_snapshot {
    uint64_t index; /* batch indexes continue from here */
    uint64_t state_hash;
    struct span state; /* as encode() writes it */
};
/* Whether this node has an empty disk and still needs the initial snapshot. If the others have
 * already bootstrapped, it gets the state from the leader instead. */
bool raftlog_awaits_initial_snapshot(const struct raftlog *log);
/* Keeps a copy in memory until bootstrap. Requires raftlog_awaits_initial_snapshot(). */
void raftlog_set_initial_snapshot(struct raftlog *log,
                                  const struct raftlog_initial_snapshot *snapshot);

/* Returns the term and libraft index of the last entry. Of two logs, the one with the higher (term,
 * index) has all committed entries of the other. False: no log is loaded. */
bool raftlog_tail_end(const struct raftlog *log, uint64_t *term, uint64_t *index);
/* Calls [visit] with each proposal that this node has in its log and has not applied, committed or
 * not. False: an entry cannot be read. */
bool raftlog_tail_visit(const struct raftlog *log,
                        void (*visit)(void *ctx, const struct raftlog_entry *entry),
                        void *ctx);

/* The hash that this node's state had at a batch, and the release that computed it. */
struct raftlog_saved_hash {
    uint64_t index; /* as in struct raftlog_entry; 0: there is none */
    uint64_t hash;
    char release[RAFTLOG_RELEASE_LEN_MAX + 1];
};

/* The hash that another release has saved for an entry of the tail, or for a later one. Whoever
 * applies the tail must reach that index with that hash, or else discard the result. */
struct raftlog_saved_hash raftlog_tail_required_hash(const struct raftlog *log);

enum { RAFTLOG_MISMATCH_MESSAGE_BYTES = 2048 }; /* enough with the longest path */

/* Writes what the operator should do if [release] does not get the [saved] hash from the log in
 * [dir]. */
void raftlog_describe_replay_mismatch(const struct raftlog_saved_hash *saved,
                                      const char *release,
                                      const char *dir,
                                      char *message,
                                      size_t message_len);

/* What to read from the log of a stopped node. */
struct raftlog_stopped_options {
    const char *release;        /* as in struct raftlog_options */
    const char *dir;            /* as in struct raftlog_options; it is not changed */
    const char *scratch_prefix; /* a temporary copy of the log gets this path, plus a suffix */
    uint64_t before_index;      /* libraft's index of the first entry to leave out */
    /* Gets each proposal between the snapshot and [before_index], committed or not. */
    void (*visit)(void *ctx, const struct raftlog_entry *entry);
    void *ctx;
};

struct raftlog_stopped {
    uint64_t cluster_identity;
    struct buf snapshot; /* as encode() wrote it; empty: the log begins with an empty state */
    uint64_t snapshot_hash;
    /* As from raftlog_tail_required_hash(). */
    struct raftlog_saved_hash required_hash;
    uint64_t last_index;      /* libraft's */
    uint64_t writes_left_out; /* entries from before_index on, without barriers and reads */
    bool has_lost_end;        /* damaged entries follow [last_index] */
};

/* Reads the log that a stopped node would load. Returns false if it is damaged, or if before_index
 * is not an entry after its snapshot. [message] then says why, and what to do. In either case the
 * caller closes log->snapshot. */
bool raftlog_read_stopped(const struct raftlog_stopped_options *options,
                          struct raftlog_stopped *log,
                          char *message,
                          size_t message_len);

/* Returns static advice for the operator of a node with a damaged disk, to end an error message. */
const char *raftlog_recovery_hint(size_t peers_count);

/* Closes the log asynchronously, then calls [closed]. It does not transfer leadership; call
 * raftlog_transfer() first for that. */
void raftlog_close(struct raftlog *log, void (*closed)(void *ctx));

/* Queues a copy of [data] for the next batch (submission.h). [number] must be positive and increase
 * within a term. Empty [data] serves as a read barrier: once it is applied with [own] set, the
 * state includes everything committed before the call. */
enum raftlog_error raftlog_propose(struct raftlog *log, uint64_t number, struct span data);
/* Queues a continuation of the previous proposal, ignoring queue_bytes_max. Otherwise a write
 * larger than the queue could never succeed. */
enum raftlog_error raftlog_propose_more(struct raftlog *log, uint64_t number, struct span data);

/* Queues a read barrier that may get no entry: R37 (confirmed reads). In the order of the
 * proposals, it is either confirmed() or applied as an empty proposal. Both prove the same. */
enum raftlog_error raftlog_propose_read(struct raftlog *log, uint64_t number);

enum { RAFTLOG_LINGER_BYTES = 32 << 10 };

/* Like raftlog_propose(), but [data] may wait up to [linger_ms] to share its entry with later
 * proposals. The linger ends early on a proposal without one, a leadership transfer, a membership
 * change, a full batch, or RAFTLOG_LINGER_BYTES in the queue. Proposals keep their order. */
enum raftlog_error raftlog_propose_lingering(struct raftlog *log,
                                             uint64_t number,
                                             struct span data,
                                             unsigned linger_ms);

/* Transfers leadership to the most up-to-date voter. [done] is called once; [transferred] is false
 * after [timeout_ms], or if this node is not the leader. */
void raftlog_transfer(struct raftlog *log,
                      unsigned timeout_ms,
                      void (*done)(void *ctx, bool transferred),
                      void *ctx);

/* ---- Membership and leadership changes ----
 *
 * Repeat the call on the current leader while it returns RAFTLOG_PENDING. [message] describes the
 * progress or the error in full sentences. These functions may be called from apply(). A deposed
 * leader may return a stale RAFTLOG_DONE, so confirm it with a read barrier (raftlog_propose()). */
enum raftlog_outcome { RAFTLOG_DONE, RAFTLOG_PENDING, RAFTLOG_REJECTED };

/* Ids are 1 to INT32_MAX. A node in both lists remains a member and is expected with a new disk. */
struct raftlog_change {
    const uint64_t *add;
    size_t add_count;
    const uint64_t *remove;
    size_t remove_count;
    size_t nodes_max; /* 31 at most */
    bool is_forced;   /* allow a two-node cluster, or a member with an unknown disk id */
};

/* Adds and removes nodes in one step: R23 (configuration epochs). */
enum raftlog_outcome raftlog_change(struct raftlog *log,
                                    const struct raftlog_change *change,
                                    char *message,
                                    size_t message_len);

/* Transfers leadership to [node_id]. */
enum raftlog_outcome raftlog_transfer_to(struct raftlog *log,
                                         uint64_t node_id,
                                         char *message,
                                         size_t message_len);

/* ---- Status ---- */

/* [host] and [registration] are valid until control returns to the loop. */
struct raftlog_node {
    uint64_t id;
    bool is_member;   /* false: a learner, which is waiting to be added or was removed */
    const char *host; /* of its peer listener */
    uint16_t port;
    struct span registration; /* empty: no handshake with it since this process started */
};

enum { RAFTLOG_NODES_MAX = 63 };

/* Lists the members by ascending id, then the learners that are up. Returns their number. */
size_t raftlog_nodes(const struct raftlog *log, struct raftlog_node nodes[RAFTLOG_NODES_MAX]);

/* The random number that the cluster has drawn when it was formed or restored
 * (membership/cluster_identity.h). It is 0 until a node with an empty disk has joined, and then
 * never changes. */
uint64_t raftlog_cluster_identity(const struct raftlog *log);

/* The time to compare stamps with when something is to expire: R19 (wall clock). No jump of the
 * system clock advances it. -1: the clocks of a majority are unknown, or disagree. */
int64_t raftlog_expiry_clock_ms(struct raftlog *log);

/* Whether this node has applied everything that was committed before it started. Once true, it
 * stays so. Until then, something that is missing in its state may still exist in the cluster. */
bool raftlog_has_caught_up(struct raftlog *log);

/* For a node that has caught up: the time since it last knew that it had applied all committed
 * entries. A follower learns this from AppendEntries, a leader from a majority's responses. Network
 * delay is not included. */
int64_t raftlog_lag_ms(struct raftlog *log);

/* Sends the commit index to the followers now, at the cost of one message each. Otherwise they
 * learn it with the next entry, or after one to two heartbeat intervals. May be called from
 * apply(). Does nothing on a follower. */
void raftlog_broadcast_commit(struct raftlog *log);

/* Whether this node has applied everything acknowledged up to [since_ms], by uv_now(). A follower
 * that does not know requests the leader's last index, so retry shortly. A deposed leader and its
 * followers may be wrong for up to an election timeout. */
bool raftlog_is_current(struct raftlog *log, uint64_t since_ms);

/* Whether this node has been at most a few seconds behind the leader, at any time since its start.
 * A node on a slow link may have caught up with what it had missed, and be minutes behind. */
bool raftlog_has_been_current(const struct raftlog *log);

/* Whether a hello or status arrived from that node within the last five seconds. */
bool raftlog_is_peer_active(const struct raftlog *log, uint64_t node_id);

/* The last status that a node reported. Nodes report once a second. */
struct raftlog_progress {
    bool may_vote; /* false: its disk is new or was emptied, and it has not caught up yet */
    bool is_down;  /* the last dial failed, and the node has not connected since */
    bool is_disk_low;
    /* The present or last stall of its disk (disk_stall.h) since this process started. */
    bool is_disk_stalled;
    uint32_t disk_stall_ms;     /* the longest wait for a write; 0: there has been no stall */
    uint64_t disk_stall_age_ms; /* since the stall was last seen */
    bool lacks_descriptors;     /* it can open no file or connection */
    bool loses_large_packets;   /* only small ones pass between it and a majority (mtu_probe.h) */
    uint64_t silent_ms;         /* the age of the last request that it has responded to */
    uint64_t applied_index;     /* as in struct raftlog_entry */
    enum raftlog_protection protection; /* of the latest connection with another node */
};
/* Returns false if nothing was received from that node since this process started. */
bool raftlog_progress(const struct raftlog *log,
                      uint64_t node_id,
                      struct raftlog_progress *progress);

struct raftlog_times {
    struct durations writes;        /* latency of local log writes */
    struct durations commits;       /* from the submission of a batch until it is applied */
    struct durations group_loading; /* from a won election until this node serves */
};

struct raftlog_stats {
    uint64_t term;
    uint64_t leader_id;
    uint64_t applied_index; /* as in struct raftlog_entry */
    uint64_t log_bytes;     /* log growth since the last snapshot */
    uint64_t batches_submitted;
    uint64_t proposals_submitted;
    uint64_t snapshots_taken;
    uint64_t snapshots_installed;
    uint64_t elections_won;
    uint64_t peers_rejected; /* connections rejected by the peer listener */
    uint64_t queue_bytes;    /* of queued proposals */
    /* Its disk has lost entries, so it has no vote until it has caught up: R18 (lost disks). */
    bool rejoining;
    bool is_disk_low;
    bool is_disk_stalled; /* disk_stall.h */
    uint64_t disk_stalls;
    bool is_clock_suspect;
    int64_t free_bytes;                /* of the disk, within the last second; -1: not known */
    const struct raftlog_times *times; /* valid while the log is open */
    uint64_t config_epoch;
    uint64_t members; /* number of members */
    bool is_member;
};
void raftlog_stats(const struct raftlog *log, struct raftlog_stats *stats);

#endif
