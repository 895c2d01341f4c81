/* Helpers for applying the records of consumer groups (KIP-848). */
#ifndef SERVER_CORE_STATE_APPLY_APPLY_CONSUMER_H
#define SERVER_CORE_STATE_APPLY_APPLY_CONSUMER_H

#include "server/core/state/apply/apply.h"
#include "server/core/state/consumer/consumer_edit.h"

/* What a record requires of the group epoch. It must rise if the members or the policy change. */
enum epoch_rule { EPOCH_MAY_STAY, EPOCH_MUST_RISE };

/* Whether the group epoch may become [epoch]. If not, sets ILLEGAL_GENERATION. */
bool apply_consumer_can_raise(struct apply *apply,
                              const struct group *group,
                              int32_t epoch,
                              enum epoch_rule rule);
/* Sets the group epoch to [epoch], if that is higher. */
void apply_consumer_raise(struct apply *apply, struct group *group, int32_t epoch);
/* The same, but starts no rebalance in the history. */
void apply_consumer_set_epoch(struct apply *apply, struct group *group, int32_t epoch);

/* Decodes ranges into the state's arena. Sets INVALID_REQUEST and returns NULL if unsorted. */
struct range *apply_consumer_ranges(struct apply *apply,
                                    const struct record_range *ranges,
                                    int32_t count);

#endif
