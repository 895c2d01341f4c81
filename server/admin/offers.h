/* Which labels the members of a group offer to the shards of one topic. The doctor, the lists of
 * shards and the preview of a change ask here whether any member could own a shard. */
#ifndef SERVER_ADMIN_OFFERS_H
#define SERVER_ADMIN_OFFERS_H

#include "server/core/state/group/group_requirements.h"
#include "server/core/state/state.h"

struct yield;

/* It borrows nothing from the state, so it stays valid across yields. */
struct offers {
    struct required_labels labels; /* they number the bits of all masks here */
    uint64_t topic_version;        /* topic.requirements_version when the search began */
    uint64_t *masks;               /* the distinct sets of labels that members have */
    int32_t count, cap;
    uint64_t any; /* their union */
};

struct offers_query {
    const struct state *state;
    uint64_t group, topic;                /* their ids */
    const struct required_labels *labels; /* it is copied before the first yield */
    bool needs_room;                      /* a member at max_shards offers nothing */
};

/* Collects the offers of the subscribers that take new shards: they have a capacity, and are not
 * away, removed or draining. The topic must exist. [offers] is zeroed, or has an earlier
 * result from the same arena, whose memory is reused. May yield. */
void offers_find(struct offers *offers,
                 struct offers_query query,
                 struct arena *arena,
                 struct yield *yield);

/* Whether offers that were found with the topic's own labels still fit its masks. */
bool offers_are_current(const struct offers *offers, const struct topic *topic);

/* What keeps a shard that requires [required] from having an owner in [group]: the labels that
 * nobody has, or else all of them, since nobody has that combination. 0: one of the offers fits, or
 * the shard's owner does, or the member to which it is pinned. O(offers->count). */
uint64_t offers_missing(const struct offers *offers,
                        const struct group *group,
                        const struct topic *topic,
                        int32_t partition,
                        uint64_t required);

/* Writes the labels of [mask], and returns their number. They borrow from [offers]. */
int32_t offers_list(const struct offers *offers,
                    uint64_t mask,
                    struct span labels[LIMIT_TOPIC_LABELS]);

#endif
