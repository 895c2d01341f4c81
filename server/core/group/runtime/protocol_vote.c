#include "server/core/group/runtime/protocol_vote.h"

#include "server/core/group/runtime/protocol_set.h"

/* The index in [common] of the member's most preferred protocol. It supports all of them, so the
 * search ends. */
static int32_t choice_of(const struct protocol_set *common, const struct session_view *view)
{
    int32_t choice = -1;
    for (const uint64_t *key = session_view_keys(view); choice < 0; key++) {
        choice = protocol_set_find(common, *key);
    }
    return choice;
}

struct span protocol_vote(const struct session_view *views, int32_t count)
{
    if (count == 0) {
        return SPAN_NULL;
    }
    struct protocol_set common;
    protocol_set_init_from(&common, &views[0]);
    for (int32_t i = 1; i < count; i++) {
        protocol_set_narrow(&common, &views[i]);
    }
    if (common.count == 0) {
        return SPAN_NULL;
    }

    int32_t votes[LIMIT_PROTOCOLS] = {0};
    for (int32_t i = 0; i < count; i++) {
        votes[choice_of(&common, &views[i])]++;
    }

    /* [common] has the first member's order, so its preference breaks a tie. */
    int32_t best = 0;
    for (int32_t k = 1; k < common.count; k++) {
        if (votes[k] > votes[best]) {
            best = k;
        }
    }
    return session_view_protocol(&views[0], common.keys[best]).name;
}
