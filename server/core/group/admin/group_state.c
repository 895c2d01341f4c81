#include "server/core/group/admin/group_state.h"

#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/runtime.h"

enum { CONSUMER_FIRST = GROUP_STABLE + 1 };

const struct group_state group_state_all[GROUP_STATES] = {
    [GROUP_EMPTY] = {"classic", "Empty", false},
    [GROUP_PREPARING] = {"classic", "PreparingRebalance", true},
    [GROUP_COMPLETING] = {"classic", "CompletingRebalance", true},
    [GROUP_STABLE] = {"classic", "Stable", false},
    [CONSUMER_FIRST + CONSUMER_EMPTY] = {"consumer", "Empty", false},
    [CONSUMER_FIRST + CONSUMER_ASSIGNING] = {"consumer", "Assigning", true},
    [CONSUMER_FIRST + CONSUMER_RECONCILING] = {"consumer", "Reconciling", true},
    [CONSUMER_FIRST + CONSUMER_RECONCILED] = {"consumer", "Stable", false},
};

int group_state_of(const struct group_slot *slot)
{
    if (slot->committed->consumer == NULL) {
        return (int)runtime_phase(slot);
    }
    return CONSUMER_FIRST + (int)consumer_phase(slot->committed);
}

struct span group_state_name(const struct group_slot *slot)
{
    return span_from_cstr(group_state_all[group_state_of(slot)].name);
}

struct request_error group_state_too_large_error(void)
{
    return (struct request_error){KAFKA_INVALID_REQUEST,
                                  SPAN_LITERAL("The response is too large; ask for fewer groups.")};
}
