/* Per-client usage of the state, for state quotas.
 *
 * A group or topic is charged entirely to one *account*, even for data that others add. That is its
 * creator, until the first member of a group claims it (request/group_claim.h). An even id
 * identifies a user and an odd one an address; 0 has no quota. Accounts are replicated, but are not
 * part of the state hash. */
#ifndef SERVER_CORE_STATE_USAGE_H
#define SERVER_CORE_STATE_USAGE_H

#include "server/core/containers/table.h"

struct group;
struct topic;

struct usage {
    int32_t groups;
    int32_t topics;
    int64_t partitions;
    int64_t offsets;
    int64_t stored_size; /* as in struct state_totals */
    int64_t members_size;
};

static inline bool usage_is_user(uint64_t account)
{
    return account != 0 && account % 2 == 0;
}

/* Whether the group moves to [account] if that joins it. */
bool usage_may_claim(const struct group *group, uint64_t account);

/* A group with its members, but without its offsets. */
struct usage usage_of_group(const struct group *group);
struct usage usage_of_topic(const struct topic *topic);

/* Adds [more] to a sum, or subtracts it ([sign] -1). */
void usage_add(struct usage *sum, struct usage more, int sign);

/* The usage of each account. Zero-initialize it. */
struct usage_ledger {
    struct table by_account;
    struct usage_entry *recent; /* cache of the last updated account, or NULL */
    struct usage_entry *first;
};

/* Like usage_add(), for one account. Its entry is freed when it reaches zero. */
void usage_ledger_add(struct usage_ledger *ledger, uint64_t account, struct usage more, int sign);
struct usage usage_ledger_find(const struct usage_ledger *ledger, uint64_t account);
bool usage_ledger_equal(const struct usage_ledger *a, const struct usage_ledger *b);
void usage_ledger_close(struct usage_ledger *ledger);

#endif
