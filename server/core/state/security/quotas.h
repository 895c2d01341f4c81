/* Client quotas, one row per entity (KIP-546; operations/acls.md). */
#ifndef SERVER_CORE_STATE_SECURITY_QUOTAS_H
#define SERVER_CORE_STATE_SECURITY_QUOTAS_H

#include "server/core/containers/cow.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/table.h"
#include "server/core/state/security/quota_entity.h"

struct state;

/* Immutable. An update replaces the row and keeps its id. */
struct quotas_row {
    uint64_t id;
    struct quota_entity entity;
    double values[QUOTA_KEYS]; /* 0: not set */
    uint32_t cow_epoch;
};

struct quotas {
    struct sorted_array rows;
    struct table by_entity;
    int32_t counts[QUOTA_KEYS]; /* number of rows that set each key */
};

/* NULL: there is none. */
const struct quotas_row *quotas_find(const struct state *state, const struct quota_entity *entity);
/* Iterates in the order of creation, like state_next_topic(). */
const struct quotas_row *quotas_next(const struct state *state, uint64_t *at);
int32_t quotas_count(const struct state *state);

/* The quota that applies to a client. */
struct quotas_match {
    double value;    /* 0: there is none */
    uint64_t bucket; /* key for containers/token_buckets.h; changes with [value] */
};

/* Finds the most specific row that sets [key], with Kafka's precedence: the user, the default user,
 * no user; and within each, the client id, the default client id, none. Clients that agree in the
 * row's entity types get the same bucket. Returns immediately if no row sets the key. */
struct quotas_match quotas_of_client(const struct state *state,
                                     enum quota_key key,
                                     struct span user,
                                     struct span client_id);
/* The connection_creation_rate of an address of 16 bytes, or else the default one. */
struct quotas_match quotas_of_address(const struct state *state, const uint8_t *address);

/* ---- For state/, state/apply/ and state/snapshot/ ---- */

/* Validates the entity and all nonzero values. */
bool quotas_row_is_valid(const struct quotas_row *row);
bool quotas_row_is_empty(const struct quotas_row *row);
/* Inserts or replaces the row with this id by a copy of [row]. An empty row deletes it. */
void quotas_put(struct state *state, const struct quotas_row *row);
void quotas_drop(struct cow *cow, struct quotas *quotas);
/* Aborts if derived data is wrong. Adds all rows to [*size] and [*hash]. */
void quotas_check(const struct state *state, int64_t *size, uint64_t *hash);

#endif
