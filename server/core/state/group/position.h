/* Where a group's next owner of a shard begins.
 *
 * Usually that is the offset. A worker may instead keep its place in the offset's text, such as a
 * stream's sequence number. That text is a *cursor*, and the offset then only orders the saves. A
 * time without a text takes the place of a cursor until the first save. A seek hands it over, or
 * the group's start does (group_start.h). Roster cannot compute either from an offset, so an
 * operator must ask to discard them: R31 (seeks).
 *
 * Each position has a kind (enum position_kind), which whoever saves it states. A text without a
 * stated kind is a cursor, since that is the kind which is protected.
 *
 * In each function, the partition must exist in the topic. */
#ifndef SERVER_CORE_STATE_GROUP_POSITION_H
#define SERVER_CORE_STATE_GROUP_POSITION_H

#include "server/core/state/offsets/offset_metadata.h"
#include "server/core/state/offsets/offsets.h"

/* In a request for a seek, in place of a kind. It is never stored. */
enum { POSITION_UNSTATED = -1 };

struct group;
struct record_worker_offset;
struct topic;

struct position {
    int64_t offset;       /* -1: none */
    struct span metadata; /* without an offset, it has the group's start time, if there is one */
    enum position_kind kind;
};

/* The name in the HTTP APIs. */
const char *position_kind_name(enum position_kind kind);

/* The metadata is a copy in [arena]. */
struct position position_of(const struct group *group,
                            const struct topic *topic,
                            int32_t partition,
                            struct arena *arena);

/* Whether position_of() has the kind POSITION_CURSOR. */
bool position_is_cursor(const struct group *group, const struct topic *topic, int32_t partition);

/* The position's kind once a worker has saved [saved], whose metadata must not be null. Its
 * text_kind applies only if the metadata has a text. */
enum position_kind position_kind_after_save(const struct group *group,
                                            const struct topic *topic,
                                            const struct record_worker_offset *saved);

#endif
