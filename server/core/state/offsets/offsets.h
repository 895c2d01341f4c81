/* The committed offsets of one group, by topic and partition: a dense array of 32-byte rows, with a
 * hash index if there are more than a few. Metadata and expiry times are rare and are allocated
 * separately. */
#ifndef SERVER_CORE_STATE_OFFSETS_OFFSETS_H
#define SERVER_CORE_STATE_OFFSETS_OFFSETS_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

enum { OFFSET_PARTITION_BITS = 20, OFFSET_STAMP_BITS = 64 - OFFSET_PARTITION_BITS };

struct offset_row {
    uint64_t topic; /* topic.id; a recreated topic has a new id and thus no offsets */
    int64_t offset;
    uint64_t partition : OFFSET_PARTITION_BITS; /* below LIMIT_PARTITIONS */
    /* The functions below read these two (offsets/offset_row.c). */
    uint64_t stamp : OFFSET_STAMP_BITS;
    uint64_t rest;
};

/* Which system has the authoritative offset of a partition: R30 (transactions). */
enum offset_authority {
    AUTHORITY_ROSTER,  /* The row is authoritative. */
    AUTHORITY_PENDING, /* A transaction has committed an offset in Kafka. The row is stale, or
                        * -1. */
    AUTHORITY_KAFKA,   /* That transaction has ended, and the row has its outcome. It may be -1. */
};

/* A *series* is the transactions on a partition between two non-transactional commits. Its id is a
 * hash of the log entry that started it, so it also differs between clusters and restores.
 * [replicated] */
enum { OFFSET_SERIES_BITS = 48 };
/* 0: the row is AUTHORITY_ROSTER. */
uint64_t offset_row_series(const struct offset_row *row);

/* What the metadata of an offset means (group/position.h). Its writer states that, so nothing is
 * concluded from the text. Records and snapshots store these numbers. */
enum position_kind {
    POSITION_OFFSET, /* The offset is the position, and any metadata is only a note. */
    POSITION_CURSOR, /* The metadata is the position: a cursor or a start time. */
    POSITION_CRON,   /* The offset is the position, and the metadata is a cron job's status. */
    POSITION_KINDS,
};

int32_t offset_row_leader_epoch(const struct offset_row *row); /* -1: none */
/* The batch timestamp, or the one given in OffsetCommit v1. */
int64_t offset_row_commit_ms(const struct offset_row *row);
enum offset_authority offset_row_authority(const struct offset_row *row);
struct span offset_row_metadata(const struct offset_row *row);
/* POSITION_OFFSET if [row] is NULL or has no metadata. */
enum position_kind offset_row_kind(const struct offset_row *row);
/* Whether a start at latest that takes several records has stored this end of a parent. Its later
 * records must tell that from an end that the group has read to: R34 (start). */
bool offset_row_is_skipped(const struct offset_row *row);
/* The expiry time from OffsetCommit v2 to v4; -1: the configured retention applies. */
int64_t offset_row_expire_ms(const struct offset_row *row);
/* Index of the batch that wrote the row, R5 (conditional decisions). */
uint64_t offset_row_version(const struct offset_row *row);
/* Whether the group has finished the shard, R21 (lineage). A worker or a seek sets this mark, and
 * no member's commit clears it. False for NULL. */
bool offset_row_is_finished(const struct offset_row *row);

/* See offsets_table.h for the layout. */
struct offsets {
    struct offset_row *rows; /* the first ones */
    uint32_t cap;            /* of that array */
    uint32_t count;
    struct offsets_large *large; /* NULL while there are few rows */
};

/* The contribution of a group's rows to the state's hash and size. */
struct offsets_sums {
    uint64_t hash;
    int64_t size;
};

/* [row] must be less than the count. */
const struct offset_row *offsets_at(const struct offsets *offsets, uint32_t row);
/* Returns NULL if there is no row. Must not be called on a snapshot view. */
const struct offset_row *offsets_find(const struct offsets *offsets,
                                      uint64_t topic,
                                      int32_t partition);

/* Returns the next row, or NULL; start with [*at] = 0. The order may differ between nodes, so no
 * decision may depend on it. */
const struct offset_row *offsets_next(const struct offsets *offsets, uint32_t *at);
/* Iterates backward; start with [*at] = count. Rows may be added or removed between calls. A
 * remaining row is returned at least once, because rows only move to lower indexes. */
const struct offset_row *offsets_previous(const struct offsets *offsets, uint32_t *at);

struct arena;
/* Pointers to all rows by (topic, partition), in [arena]. */
const struct offset_row **offsets_sorted(const struct offsets *offsets, struct arena *arena);

#endif
