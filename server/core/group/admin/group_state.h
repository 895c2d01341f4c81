/* Kafka's names for the types and states of groups, as admin requests and metrics report them. */
#ifndef SERVER_CORE_GROUP_ADMIN_GROUP_STATE_H
#define SERVER_CORE_GROUP_ADMIN_GROUP_STATE_H

#include "server/core/request/response.h"
#include "server/core/state/state.h"

enum { GROUP_STATES = 8 };

struct group_state {
    const char *type;
    const char *name;
    bool is_rebalancing;
};
extern const struct group_state group_state_all[GROUP_STATES];

/* Returns the group's index in group_state_all. For a classic group, that is its group_phase. */
int group_state_of(const struct group_slot *slot);
/* The state's name, such as "Stable". Only the leader knows whether a rebalance is in progress. */
struct span group_state_name(const struct group_slot *slot);

/* The error for a group that does not fit into a describe response. */
struct request_error group_state_too_large_error(void);

#endif
