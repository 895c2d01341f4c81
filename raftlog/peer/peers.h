/* What this process knows of each other node, from hellos, status messages and acknowledgements. */
#ifndef RAFTLOG_PEERS_H
#define RAFTLOG_PEERS_H

#include "raftlog/peer/hello.h"
#include "raftlog/raftlog.h"
#include "raftlog/report.h"

struct peer {
    uint64_t id;
    const char *host;
    uint16_t port;
    /* Of its latest hello or status; nothing if !is_known. */
    bool is_known;
    enum hello_standing standing;
    uint64_t boot_id;
    uint64_t term;
    uint64_t last_index;
    uint64_t applied_index; /* ours; 0 until its first status comes */
    bool is_disk_low;
    uint64_t heard_at_ms; /* monotonic */
    /* What its wall clock showed, and when that was (monotonic; 0: never). The difference to our
     * own clock is not kept, since it would be wrong as soon as somebody sets ours. */
    int64_t clock_ms;
    uint64_t clock_at_ms;
    /* The peer has acknowledged to this node, as its leader, all entries up to here, and these were
     * committed. It never truncates them. So if its log is shorter, its disk has lost some: R18
     * (lost disks). */
    uint64_t remembered;
    /* The library's connection to the peer leads to this process; 0: there is none. */
    uint64_t connected_boot_id;
    unsigned redials;                /* how often that process was found to have ended */
    struct report_limit unreachable; /* log lines */
    struct report_limit refused;
    struct report_limit broken;
};

struct peers {
    struct peer *items; /* the other nodes, in the order of the configuration */
    size_t count;
};

/* All of [options] but this node. */
void peers_init(struct peers *peers, const struct raftlog_options *options);
void peers_close(struct peers *peers);

/* NULL: no other node has this id. */
struct peer *peers_find(const struct peers *peers, uint64_t id);

#endif
