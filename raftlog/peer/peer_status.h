/* The status message, which peers exchange at least once a second on the control connection:
 *
 * u32 length, u8 kind, u64 request number, u64 term, u64 last index, u64 acked index, u64 applied
 * batch index, i64 wall clock ms, u8 join state, u8 disk is low, u8 lacks descriptors, u8 MTU
 * verdict, u32 longest and u32 recent wait ms of a disk stall, u8 count x (u64 batch index, u64
 * state hash), u64 disk id, u16 length, the configuration epoch's record, u8 is catching up
 *
 * Any further bytes are fields of a later release, and are ignored (hello.h).
 * All numbers are big-endian. Pure: no clock, no I/O. */
#ifndef RAFTLOG_PEER_STATUS_H
#define RAFTLOG_PEER_STATUS_H

#include "raftlog/peer/hello.h"

enum {
    PEER_STATUS_CHECKPOINTS_MAX = 16,
    PEER_STATUS_FIXED_LEN = 62, /* after the length */
    PEER_STATUS_LEN_MAX = PEER_STATUS_FIXED_LEN + 16 * PEER_STATUS_CHECKPOINTS_MAX + 10 +
                          CONFIG_EPOCH_BYTES_MAX + HELLO_APPENDED_MAX
};

enum peer_status_kind { PEER_STATUS_REQUEST = 1, PEER_STATUS_RESPONSE = 2 };

/* Whether a node exchanges full-size packets with a majority (mtu_probe.h). */
enum peer_status_mtu {
    PEER_STATUS_MTU_UNKNOWN = 0, /* there is no recent evidence either way */
    PEER_STATUS_MTU_OK = 1,
    PEER_STATUS_MTU_BLACK_HOLE = 2, /* it does not, although small packets pass */
    PEER_STATUS_MTU_VERDICTS
};

/* What a node reports of a stall of its disk (disk_stall.h). Both are 0 unless one is active. */
struct disk_stall_waits {
    uint32_t longest_ms; /* for a write, during the whole stall */
    uint32_t recent_ms;  /* follows a longer wait at once, and shorter ones within a few writes */
};

/* The present or the last stall of one node's disk. Zeroed, there has been none. */
struct disk_stall {
    bool is_active;
    struct disk_stall_waits waits;
    uint64_t seen_ms; /* when the stall was last observed or reported, by uv_now() */
};

struct disk_stall_waits disk_stall_to_report(const struct disk_stall *stall);
void disk_stall_on_report(struct disk_stall *stall, struct disk_stall_waits waits, uint64_t now_ms);

struct peer_status_checkpoint {
    uint64_t index;
    uint64_t hash;
};

struct peer_status {
    enum peer_status_kind kind;
    uint64_t number; /* of the request; a response repeats it */
    uint64_t term;
    uint64_t last_index;
    uint64_t acked_index; /* as in struct hello */
    uint64_t applied_index;
    int64_t wall_ms;
    enum hello_join_state join_state;
    /* With any of these impairments, the node does not want to lead. */
    bool is_disk_low;
    bool lacks_descriptors;
    enum peer_status_mtu mtu;
    struct disk_stall_waits disk_stall;
    uint8_t checkpoints_count;
    struct peer_status_checkpoint checkpoints[PEER_STATUS_CHECKPOINTS_MAX];
    uint64_t disk;
    struct span epoch;   /* borrowed */
    bool is_catching_up; /* it has not been current since its start */
};

/* Appends the message, its length included. */
void peer_status_encode(const struct peer_status *status, struct buf *out);

/* [message] begins after the length prefix. False: it is malformed. */
bool peer_status_decode(struct span message, struct peer_status *status);

#endif
