/* The peer table: each other node's state, from hellos, status messages and acknowledgements. */
#ifndef RAFTLOG_PEERS_H
#define RAFTLOG_PEERS_H

#include "raftlog/peer/peer_status.h"
#include "raftlog/peer/security_params.h"
#include "raftlog/raftlog.h"
#include "raftlog/report.h"

struct peer {
    uint64_t id;
    struct config_epoch_address address; /* where it is dialed */
    struct config_epoch_address other;   /* fallback address; port 0: none */
    bool is_down;                        /* the last dial failed, and it has not connected since */
    uint64_t failed_dials;               /* in total */
    /* Of its latest hello or status; nothing if !is_known. */
    bool is_known;
    enum hello_join_state join_state;
    enum raftlog_protection protection;
    uint64_t boot_id;
    uint64_t identity; /* of its cluster; 0: its disk is empty */
    uint64_t disk;
    uint64_t epoch;   /* the highest that its current process has reported */
    bool excludes_us; /* its epoch does not name this node */
    struct buf registration;
    uint64_t term;
    uint64_t last_index;
    uint64_t applied_index; /* ours; 0 until its first status comes */
    bool is_disk_low;
    bool lacks_descriptors;
    bool is_catching_up;
    struct disk_stall disk_stall;
    enum peer_status_mtu mtu;
    uint64_t last_seen_ms; /* monotonic */
    uint64_t alive_at_ms;  /* send time of the last request that it responded to */
    /* Of that response. [term] and [last_index] may be older, from a request that has come late. */
    uint64_t reported_term;
    uint64_t reported_last_index;
    /* The numbers of the last request that it has answered, and of the last whose answer supported
     * this node's term (confirmation.h). */
    uint64_t answered_request;
    uint64_t confirmed_request;
    /* What its wall clock showed, and when that was (monotonic; 0: never). The difference to our
     * own clock is not kept, since it would be wrong as soon as somebody sets ours. */
    int64_t clock_ms;
    uint64_t clock_at_ms;
    /* The peer has acknowledged to this node, as its leader, all entries up to here, and these were
     * committed. It never truncates them. So if its log is shorter, its disk has lost some: R18
     * (lost disks). */
    uint64_t acked_index;
    bool has_sent_acked_index; /* it has sent its acked_index for our disk */
    uint64_t listed_disk;      /* the disk id that [acked_index] refers to */
    uint64_t served_boot_id;   /* of a learner: the process whose progress libraft has */
    /* libraft's connection to the peer leads to this process; 0: there is none. */
    uint64_t connected_boot_id;
    struct security_params connected_params;
    struct report_limit unreachable; /* log lines */
    struct report_limit rejected;
    struct report_limit broken;
};

struct peers {
    struct peer *items; /* at most CONFIG_EPOCH_NODES_MAX */
    size_t count;
};

void peers_close(struct peers *peers);

/* NULL: no other node has this id. */
struct peer *peers_find(const struct peers *peers, uint64_t id);

/* Takes ownership of the registration. Pointers to the other peers stay valid. */
struct peer *peers_add(struct peers *peers, const struct peer *peer);
/* Takes a peer out of the list, and returns it. If there is none, returns a new one. */
struct peer peers_take(struct peers *peers, uint64_t id);

/* Whether a hello or status arrived within PEER_CONTROL_SILENCE_MS. */
bool peers_is_active(const struct peer *peer, uint64_t now_ms);

/* The peer may be at this address. It is tried when the present one has failed. */
void peers_learn_address(struct peer *peer, const struct config_epoch_address *address);
/* An attempt to dial the peer has failed. If [may_move], the next uses its other address. */
void peers_on_dial_failure(struct peer *peer, bool may_move);

#endif
