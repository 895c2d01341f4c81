/* struct raftlog, private to this folder. The files that work on it:
 *
 * - startup/: opening, recovery and joining a cluster
 * - replication/: proposals, reads, snapshots and leadership
 * - membership/: voters and configuration epochs
 * - network.c, peer_exchange.c, channel.c: communication with peers
 * - libraft.c: libraft's setup
 * - clocks.c, descriptors.c, disk_space.c, disk_stall.c, mtu_probe.c: the monitors of the clock,
 *   the open files, the disk and the network */
#ifndef RAFTLOG_RAFTLOG_STATE_H
#define RAFTLOG_RAFTLOG_STATE_H

#include <raft.h>
#include <raft/uv.h>
#include <sys/queue.h>

#include "raftlog/channel.h"
#include "raftlog/disk/data_dir.h"
#include "raftlog/disk/hard_state.h"
#include "raftlog/disk/truncation.h"
#include "raftlog/disk_stall.h"
#include "raftlog/guard/guard.h"
#include "raftlog/libraft.h"
#include "raftlog/membership/epoch_close.h"
#include "raftlog/membership/epoch_switch.h"
#include "raftlog/membership/voters.h"
#include "raftlog/mtu_probe.h"
#include "raftlog/peer/peer_control.h"
#include "raftlog/peer/peer_listener.h"
#include "raftlog/peer/peer_transport.h"
#include "raftlog/peer/peers.h"
#include "raftlog/raftlog.h"
#include "raftlog/replication/entry_cache.h"
#include "raftlog/replication/entry_read.h"
#include "raftlog/replication/fsm.h"
#include "raftlog/replication/leader_transfer.h"
#include "raftlog/replication/snapshot_install.h"
#include "raftlog/replication/submission.h"
#include "raftlog/startup/options.h"
#include "raftlog/startup/preload.h"
#include "raftlog/startup/startup.h"
#include "raftlog/wall_clock.h"

struct raftlog {
    struct raftlog_options options;
    struct report report;
    uv_loop_t *loop;
    uint64_t boot_id; /* random id of this process */
    uint64_t disk;    /* random id of this data directory (config_epoch.h) */

    struct config_epoch epoch;
    struct buf record;                        /* the same, encoded */
    struct raft_configuration initial_voters; /* as the first entry names them */
    uint8_t configuration[VOTERS_BYTES_MAX];  /* the same, as libraft encodes them */
    struct epoch_close epoch_close;
    struct epoch_switch epoch_switch;

    struct data_dir data;
    struct hard_state hard_state;
    struct truncation truncation;

    struct raft raft;
    struct raft_io io;
    struct raft_tracer tracer;
    struct guard guard;
    /* The io.start() that network.c wraps. */
    int (*start)(struct raft_io *, unsigned, raft_io_tick_cb, raft_io_recv_cb);
    struct fsm fsm;
    struct snapshot_install install;
    struct entry_cache entry_cache;
    struct entry_reads entry_reads;

    struct peers peers; /* the other members */
    struct peers learners;
    struct handshake_self self;
    struct peer_transport transport;
    struct libraft_shutdown libraft_shutdown;
    struct peer_listener listener;
    struct peer_control control;
    LIST_HEAD(, raftlog_channel) channels;
    struct raftlog_channel_acceptor acceptor;
    struct mtu_probe mtu_probe;

    uv_check_t check;
    uv_prepare_t prepare;
    uv_idle_t busy_poll;      /* while active, the loop does not block */
    uv_timer_t seconds;       /* fires once a second */
    uv_timer_t votes_release; /* clears guard.hold_votes */

    struct startup_state startup;
    struct preload preload;
    struct buf initial_snapshot; /* encoded; kept until libraft starts */
    bool has_library;            /* raft_init() was called */
    bool has_control;            /* peer_control_start() was called */
    bool is_started;             /* raft_start() has succeeded */
    bool is_close_asked;
    bool is_closing;
    unsigned open_parts; /* the memory is freed when all of them have closed */
    void (*closed)(void *ctx);

    bool has_caught_up;
    bool has_been_current;
    raft_term reported_term;  /* the leader of this term reported ... */
    raft_index reported_last; /* ... this last index */
    struct read_index {
        uint64_t current_ms; /* everything acknowledged before this time is applied */
        uint64_t asked_ms;   /* becomes current_ms once this entry is applied: */
        raft_term term;
        raft_index last_index;
    } read_index;

    struct submission submission;
    struct leader_transfer leader_transfer;
    bool is_disk_low;
    struct disk_stall disk_stall;
    unsigned descriptor_failures; /* consecutive failed checks (descriptors.h) */
    bool has_logged_fallback;     /* disk/blocking_write.h */
    struct wall_clock_filter clock;
    bool has_clock_jumped;     /* and the filter still ignores that */
    bool is_clock_suspect;     /* R19 (wall clock): clocks disagree */
    int64_t last_stamp_ms;     /* of all batches that this node has applied or submitted ... */
    uint64_t last_stamp_at_ms; /* ... and since when it is known, by the loop's clock */

    struct report_limit waiting; /* rate limits of log lines */
    struct report_limit unknown_peer_logs;
    struct report_limit disk_unknown;
    uint64_t elections_won;
    uint64_t won_at_ns; /* when the last one was won, by uv_hrtime() */
    uint64_t peers_rejected;
    uint64_t disk_stalls;
    bool is_disk_known; /* [free_bytes] is valid */
    uint64_t free_bytes;
    struct raftlog_times times;
};

/* Sets has_been_current. Call at the end of each loop iteration. */
void raftlog_read_index_poll(struct raftlog *log);

/* For the wrappers of libraft's I/O functions, which get only [io]. */
static inline struct raftlog *raftlog_of_io(struct raft_io *io)
{
    return (struct raftlog *)(void *)((char *)io - offsetof(struct raftlog, io));
}

#endif
