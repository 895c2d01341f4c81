#include "raftlog/kinship.h"

static bool asks_to_join(const struct kinship_node *node, const struct kinship_node *member)
{
    return node->standing == HELLO_PRISTINE && member->standing == HELLO_VOTER &&
           era_find(member->era, node->id) == NULL;
}

/* [early] is in era 0, and [late] is not. The record knows the disks with which era 0 ended. If
 * it lacks this one, or the node was emptied just then, only a founder that has kept its own disk
 * vouches for the node. */
static bool is_ancestor(const struct kinship_node *early, const struct kinship_node *late)
{
    const struct era_founder *own = era_find_founder(late->era, early->id);
    const struct era_founder *other = era_find_founder(late->era, late->id);
    if (early->standing == HELLO_PRISTINE || own == NULL) {
        return early->standing == HELLO_PRISTINE;
    }
    bool is_vouched = other != NULL && other->disk == late->disk &&
                      (own->disk == 0 || early->standing == HELLO_REJOINING);
    /* A node that is rejoining may not have loaded the list of founders from its log. */
    return (own->disk == early->disk || is_vouched) &&
           (early->standing == HELLO_REJOINING || era_has_same_founders(early->era, late->era));
}

enum hello_verdict kinship_judge(const struct kinship_node *us, const struct kinship_node *them)
{
    bool is_kin = era_has_same_founders(us->era, them->era);
    if (us->era->number == 0 && them->era->number == 0) {
        if (is_kin || asks_to_join(us, them) || asks_to_join(them, us)) {
            return HELLO_OK;
        }
        return era_find(us->era, them->id) == NULL ? HELLO_UNKNOWN_NODE : HELLO_WRONG_CONFIG;
    }
    if (us->era->number == 0) {
        is_kin = is_ancestor(us, them);
    } else if (them->era->number == 0) {
        is_kin = is_ancestor(them, us);
    }
    return is_kin ? HELLO_OK : HELLO_OTHER_HISTORY;
}
