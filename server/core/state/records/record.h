/* Encodes and decodes the records of the Raft log. Their structs and schemas are generated from
 * state/records/records.def.
 *
 * A proposal is a sequence of records, each a type (u8), a version (u8) and a body in the flexible
 * encoding of rpc/kafka/codec.h. All records are at version 0. */
#ifndef SERVER_CORE_STATE_RECORDS_RECORD_H
#define SERVER_CORE_STATE_RECORDS_RECORD_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/schema.h"

/* clang-format off */
#define RECORD(name_, ...) struct name_ {
/* clang-format on */
#define SCHEMA_ROWS "server/core/state/records/records.def"
#include "rpc/kafka/schema_structs.h"
#undef RECORD

enum record_type {
#define RECORD(name_, type_, number_, version_) RECORD_##type_ = (number_),
#define SCHEMA_ROWS "server/core/state/records/records.def"
#include "rpc/kafka/schema_messages.h"
#undef RECORD
    RECORD_TYPES_END,
};

/* Why a generation started or a member was removed. In a record this only affects the group's
 * histories. They are hashed, so a new cause needs a feature level. */
enum rebalance_cause {
    CAUSE_NONE,
    CAUSE_JOIN,     /* a member joined */
    CAUSE_CHANGE,   /* a member changed its protocols, or the leader rejoined */
    CAUSE_LEAVE,    /* LeaveGroup */
    CAUSE_SESSION,  /* a session timed out */
    CAUSE_REJOIN,   /* a member did not rejoin in time */
    CAUSE_SYNC,     /* a member's SyncGroup did not come in time */
    CAUSE_OPERATOR, /* removed from outside the group */
    CAUSE_FAILOVER, /* resumed by a new leader: R1 (state implies action) */
    CAUSE_SIZE,     /* the group is larger than group.max.size */
    CAUSE_TOPICS,   /* the topics or shards of a consumer group changed */
    CAUSE_LOAD,     /* its members are unevenly loaded */
    CAUSE_CRASH,    /* a worker died */
    CAUSE_WATCHDOG, /* a worker was killed by its watchdog */
    CAUSE_FAILURE,  /* work on a shard kept failing */
    CAUSE_SETTINGS, /* the group's settings changed */
    CAUSE_PAUSE,    /* shards were paused */
    CAUSE_RESUME,   /* shards were resumed */
    CAUSE_PIN,      /* a shard was pinned */
    CAUSE_UNPIN,    /* a shard was unpinned */
    CAUSE_DRAIN,    /* a member began to drain */
    CAUSE_UNDRAIN,  /* a drain was cancelled */
    CAUSE_DELAY,    /* the rebalance delay of a spare or a draining member ended */
    CAUSE_BACKOFF,  /* a shard's back-off began or ended, or its strikes expired */
    CAUSE_WARMUP,   /* a member finished warming up shards */
    /* From FEATURE_LEVEL_PLACEMENT on. */
    CAUSE_SEEK,       /* a seek began or ended */
    CAUSE_SCALE_UP,   /* the rebalance delay of a spare ended */
    CAUSE_SCALE_DOWN, /* that of a draining member ended */
    CAUSES            /* the number of causes */
};

/* The word for log lines, "leave" for example. */
const char *rebalance_cause_name(enum rebalance_cause cause);

/* Returns the schema of a record type, named "record_<name>", or NULL for an unknown type. */
const struct kafka_schema *record_schema(unsigned type);

/* Appends a record. [body] is its struct, such as struct record_node. Null spans and arrays are
 * written as empty if the field cannot be null. */
void record_append(struct buf *out, enum record_type type, const void *body);

struct record {
    enum record_type type;
    uint8_t version;
    struct span bytes; /* of the body */
    const void *body;  /* its struct, which borrows from [bytes]; arrays are in the arena */
};

/* Decodes the next record. Returns 1, 0 at the end, or -1 if it is malformed or unknown. */
int record_read(struct reader *reader, struct arena *arena, struct record *record);

/* Decodes a record body into [arena], borrowing from [bytes]. Returns NULL if it is malformed. */
const void *record_decode(enum record_type type,
                          uint8_t version,
                          struct span bytes,
                          struct arena *arena);

#endif
