/* The snapshot format of the replicated state (Raft thesis, section 5.1). snapshot_encode.c writes
 * it, and snapshot_restore.c reads it. */
#ifndef SERVER_CORE_STATE_SNAPSHOT_SNAPSHOT_H
#define SERVER_CORE_STATE_SNAPSHOT_SNAPSHOT_H

#include <stddef.h>
#include <stdint.h>

#include "server/core/containers/cow_array.h"
#include "server/core/state/records/record.h"
#include "server/core/state/security/user.h"
#include "server/core/state/state.h"

/* clang-format off */
#define SNAPSHOT(name_, ...) struct name_ {
/* clang-format on */
#define SCHEMA_ROWS "server/core/state/records/snapshot.def"
#include "rpc/kafka/schema_structs.h"
#undef SNAPSHOT

enum snapshot_row {
#define SNAPSHOT(name_, type_, number_, version_) SNAPSHOT_##type_ = (number_),
#define SCHEMA_ROWS "server/core/state/records/snapshot.def"
#include "rpc/kafka/schema_messages.h"
#undef SNAPSHOT
    SNAPSHOT_ROWS_END,
};

/* Magic and version precede the rows. Rows have their own versions, so SNAPSHOT_VERSION changes
 * only with the framing. [replicated] */
#define SNAPSHOT_MAGIC "rostsnap"
enum { SNAPSHOT_MAGIC_BYTES = 8, SNAPSHOT_VERSION = 0, SNAPSHOT_OFFSETS_MAX = 1024 };

/* Returns the schema of a row type, named "snapshot_<name>", or NULL for an unknown type. */
const struct kafka_schema *snapshot_schema(unsigned row);

enum snapshot_status {
    SNAPSHOT_INVALID, /* malformed or truncated */
    SNAPSHOT_CORRUPT, /* well-formed, but the checksum, hash or row count differs */
    SNAPSHOT_OK,
};

/* Reads a snapshot into an empty [state], which can be freed whatever the result. The state's
 * invariants hold unless the result is SNAPSHOT_INVALID. */
enum snapshot_status snapshot_read(struct state *state, struct span snapshot);

/* Returns the feature level in the header, even if this build cannot read the other rows, or 0 if
 * the bytes are not a snapshot. */
int32_t snapshot_feature_level(struct span snapshot);

struct acl_row;
struct group_route;
struct quotas_row;
struct staged;

/* A point-in-time view from state_freeze(). state_encode() may read it in another thread. */
struct snapshot_view {
    struct state_totals totals;
    uint64_t next_id;
    const struct node **nodes;
    size_t nodes_count;
    const struct user **users;
    size_t users_count;
    const struct kafka_cluster *kafka;
    const struct topic **topics;
    size_t topics_count;
    struct cow_array groups;
    const struct staged **staged;
    size_t staged_count;
    const struct acl_row **acls;
    int32_t acls_count;
    const struct quotas_row **quotas;
    size_t quotas_count;
    const struct group_route **routes;
    size_t routes_count;
};

#endif
