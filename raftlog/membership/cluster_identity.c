#include "raftlog/membership/cluster_identity.h"

bool cluster_identity_is_disputed(const struct peers *peers, uint64_t identity)
{
    for (size_t i = 0; i < peers->count; i++) {
        uint64_t theirs = peers->items[i].identity;
        if (cluster_identity_differs(identity, theirs)) {
            return true;
        }
        if (identity == 0) {
            identity = theirs; /* the remaining peers are compared with this one */
        }
    }
    return false;
}

bool cluster_identity_may_adopt(const struct peers *peers, uint64_t identity)
{
    for (size_t i = 0; i < peers->count; i++) {
        if (!peers->items[i].is_known && peers->items[i].failed_dials < CLUSTER_IDENTITY_DIALS) {
            return false;
        }
    }
    return !cluster_identity_is_disputed(peers, identity);
}

static bool asks_to_join(const struct cluster_identity_node *node,
                         const struct cluster_identity_node *member)
{
    return node->join_state == HELLO_EMPTY && member->join_state == HELLO_VOTER &&
           config_epoch_find(member->epoch, node->id) == NULL;
}

enum hello_status cluster_identity_check(const struct cluster_identity_node *us,
                                         const struct cluster_identity_node *them)
{
    if (cluster_identity_differs(us->epoch->identity, them->epoch->identity)) {
        return HELLO_OTHER_CLUSTER;
    }
    if (us->epoch->number > 0 || them->epoch->number > 0) {
        return HELLO_OK;
    }

    /* In epoch 0 a node with an empty disk takes the voters from its own configuration. So the two
     * must agree on them, unless one only asks to be added. */
    if (config_epoch_has_same_initial_voters(us->epoch, them->epoch)) {
        return HELLO_OK;
    }
    if (asks_to_join(us, them) || asks_to_join(them, us)) {
        return HELLO_OK;
    }
    return config_epoch_find(us->epoch, them->id) == NULL ? HELLO_UNKNOWN_NODE : HELLO_WRONG_CONFIG;
}
