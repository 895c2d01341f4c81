/* A configuration epoch is a period with a fixed set of voters: R23 (configuration epochs). Epochs
 * replace the membership changes of the Raft thesis, chapter 4. Epoch 0 starts at bootstrap. Each
 * epoch ends with a closing entry, which holds the record of the next one:
 *
 * - u64 number, u64 base index, u64 base term, u64 first candidate, u64 cluster identity
 * - the nodes: u8 count x (u64 id, u64 disk id, u16 port, u8 length, host)
 * - the initial voters: u8 count x u64 id
 * - the former nodes: u8 count x u64 id
 *
 * All numbers are big-endian. Pure: no clock, no I/O. */
#ifndef RAFTLOG_CONFIG_EPOCH_H
#define RAFTLOG_CONFIG_EPOCH_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

/* [replicated] */
enum {
    CONFIG_EPOCH_NODES_MAX = 31,
    CONFIG_EPOCH_HOST_BYTES_MAX = 255,
    CONFIG_EPOCH_BYTES_MAX = 43 + CONFIG_EPOCH_NODES_MAX * (35 + CONFIG_EPOCH_HOST_BYTES_MAX),
    CONFIG_EPOCH_NUMBER_MAX = (1 << 30) - 1, /* its terms stay below PEER_MESSAGE_NUMBER_MAX */
    CONFIG_EPOCH_IDS_TEXT_BYTES = CONFIG_EPOCH_NODES_MAX * 11 + 1
};

/* The address of a node's peer listener. */
struct config_epoch_address {
    char host[CONFIG_EPOCH_HOST_BYTES_MAX + 1];
    uint16_t port;
};

/* The right to vote belongs to a disk, not to a node id. A data directory gets a random disk id
 * when it is created, and a new one after it loses entries. 0: unknown. */
struct config_epoch_node {
    uint64_t id;
    uint64_t disk;
    struct config_epoch_address address;
};

struct config_epoch {
    uint64_t identity; /* of the cluster (cluster_identity.h); 0: this node has joined none yet */
    uint64_t number;
    /* The base is the entry before the closing one. All that was acknowledged ends there. */
    uint64_t base_index;
    uint64_t base_term;
    uint64_t first_candidate;                               /* campaigns first */
    struct config_epoch_node nodes[CONFIG_EPOCH_NODES_MAX]; /* by ascending id */
    size_t count;
    uint64_t initial_voters[CONFIG_EPOCH_NODES_MAX]; /* the ids of epoch 0, ascending */
    size_t initial_voters_count;
    uint64_t former[CONFIG_EPOCH_NODES_MAX]; /* removed nodes, latest first */
    size_t former_count;
};

/* The epoch is the upper 32 bits of the term, so its entries supersede those of earlier epochs. */
static inline uint64_t config_epoch_of_term(uint64_t term)
{
    return term >> 32;
}

static inline uint64_t config_epoch_first_term(uint64_t number)
{
    return number << 32;
}

/* [host] is cut at CONFIG_EPOCH_HOST_BYTES_MAX. */
struct config_epoch_address config_epoch_address_of(struct span host, uint16_t port);

/* Adds a node with a new id to an epoch that has room. In epoch 0 it becomes an initial voter,
 * too. */
void config_epoch_add(struct config_epoch *epoch, const struct config_epoch_node *node);

/* Makes [next], which has its nodes, the successor of [epoch]: sets its identity, initial voters
 * and former nodes. */
void config_epoch_inherit(struct config_epoch *next, const struct config_epoch *epoch);

/* NULL: there is none with this id. */
const struct config_epoch_node *config_epoch_find(const struct config_epoch *epoch, uint64_t id);

/* Whether the epoch gives this disk a vote. Epoch 0 lists no disks. */
bool config_epoch_has_voter(const struct config_epoch *epoch, uint64_t id, uint64_t disk);

/* Whether the node is a member, an initial voter or a recently removed member. */
bool config_epoch_knows(const struct config_epoch *epoch, uint64_t id);

bool config_epoch_has_same_initial_voters(const struct config_epoch *a,
                                          const struct config_epoch *b);

/* Writes the ids as "1,2,3", and returns [text]. */
const char *config_epoch_format_ids(const struct config_epoch *epoch,
                                    char text[CONFIG_EPOCH_IDS_TEXT_BYTES]);

void config_epoch_encode(const struct config_epoch *epoch, struct buf *out);
/* False: [record] is malformed. */
bool config_epoch_decode(struct span record, struct config_epoch *epoch);

#endif
