/* Maps shard names to partitions (shards.md). In a numbered topic the name is the partition number.
 * In a named topic, shards are created and deleted, and partition numbers are reused:
 *
 *   vacant --created--> live --deleted--> ending --no holder, no offsets--> vacant
 *                       |  ^                ^
 *          left the list v  | created again  | deleted, or its retention is over
 *                     unlisted --------------+
 *
 * An unlisted shard is not assigned, but keeps all that the groups store about it. A
 * stream shard never has this phase: it stays live when it leaves the listing (lineage.h).
 *
 * An ending shard is never assigned, and only its holder can commit to it. Once a group has
 * released it and lost its offset, it cannot reference it again. A vacant number is reused only
 * after a delay, so that a late commit for the old shard cannot apply to a new one.
 *
 * A deleted parent or stream shard keeps its *former name* until a new shard takes that name or its
 * number. `rosterctl apply` and a stream's listing do not create such a shard again. Its number is
 * reserved while it is linked or listed (apply/shard_unlink.c). */
#ifndef SERVER_CORE_STATE_TOPIC_SHARD_NAMES_H
#define SERVER_CORE_STATE_TOPIC_SHARD_NAMES_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/limits.h"

struct topic;

/* Snapshots store these numbers. */
enum shard_phase { SHARD_VACANT, SHARD_LIVE, SHARD_ENDING, SHARD_UNLISTED, SHARD_PHASES };

/* The attributes of one partition number. */
struct shard_label {
    enum shard_phase phase;
    struct span name; /* empty while it is vacant, and in a numbered topic */
    int32_t weight;   /* set by an operator; 0: none */
    /* The creation time. If vacant, the earliest time of reuse; INT64_MAX: it is reserved. */
    int64_t from_ms;
    int64_t unlisted_ms;     /* if unlisted, the leader time (state_totals) since when; else 0 */
    struct span former_name; /* empty unless it is vacant, and was a parent or a stream shard */
};

struct shard_counts {
    int32_t live;
    int32_t unlisted;
    int32_t ending;
    int32_t weighted;
    int32_t former_names;
    int64_t name_bytes; /* including the former names */
};

/* A buffer for the name of a numbered shard. */
struct shard_digits {
    char text[12];
};

/* 1 to LIMIT_SHARD_NAME_BYTES of [a-zA-Z0-9._:@+=~-], but not "." or "..". rosterctl uses this,
 * too, and does not link the core. */
static inline bool shard_names_is_legal(struct span name)
{
    if (name.len == 0 || name.len > LIMIT_SHARD_NAME_BYTES) {
        return false;
    }
    bool is_dots = name.len <= 2 && memcmp(name.data, "..", name.len) == 0;
    if (is_dots) {
        return false;
    }

    /* Bitwise operators instead of branches or a table, so that the compiler can vectorize this. */
    uint8_t is_legal = 1;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        uint8_t lower_case = c | 0x20;
        bool is_letter = (uint8_t)(lower_case - 'a') < 26;
        bool is_digit = (uint8_t)(c - '0') < 10;
        is_legal &= (uint8_t)(is_letter | is_digit | (c == '.') | (c == '_') | (c == ':') |
                              (c == '@') | (c == '+') | (c == '=') | (c == '~') | (c == '-'));
    }
    return is_legal;
}

/* The name of an existing partition; empty if vacant. Valid until the next apply and for the
 * lifetime of [digits]. It needs no escaping in JSON or a URL path. */
struct span shard_names_of(const struct topic *topic,
                           int32_t partition,
                           struct shard_digits *digits);
/* Formats the name of a numbered shard. */
struct span shard_names_number(int32_t number, struct shard_digits *digits);
/* Returns the partition with this name, which is not vacant, or -1. O(1). */
int32_t shard_names_find(const struct topic *topic, struct span name);
/* Returns the vacant partition with this former name, or -1. O(1). */
int32_t shard_names_find_former(const struct topic *topic, struct span name);

/* All partitions of a numbered topic are live. */
enum shard_phase shard_names_phase(const struct topic *topic, int32_t partition);
/* Whether the partition has a shard that was not deleted: a live or an unlisted one. */
static inline bool shard_names_exists(const struct topic *topic, int32_t partition)
{
    enum shard_phase phase = shard_names_phase(topic, partition);
    return phase == SHARD_LIVE || phase == SHARD_UNLISTED;
}
/* Returns the first partition in [first, end) that is not live, or [end]. Tests 64 at a time. */
int32_t shard_names_live_end(const struct topic *topic, int32_t first, int32_t end);
struct shard_label shard_names_label(const struct topic *topic, int32_t partition);
struct shard_counts shard_names_counts(const struct topic *topic);

/* Returns the first partition of a named topic, from [first] on, that can be reused at [stamp_ms],
 * or the partition count. */
int32_t shard_names_next_reusable(const struct topic *topic, int32_t first, int64_t stamp_ms);
/* How many partitions must be added to create [count] shards at [stamp_ms]. */
int32_t shard_names_partitions_needed(const struct topic *topic, int32_t count, int64_t stamp_ms);

#endif
