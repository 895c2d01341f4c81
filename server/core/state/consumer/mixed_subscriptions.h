/* Counts a group's distinct *mixed* subscriptions: those with both a regex and topic names. The
 * assignor's input lists all matches of the regex once for each of them, so the leader limits their
 * number to LIMIT_COMBINATIONS.
 *
 * This is derived data, in neither the state hash nor snapshots. Only the newest version of a group
 * may use it. */
#ifndef SERVER_CORE_STATE_CONSUMER_MIXED_SUBSCRIPTIONS_H
#define SERVER_CORE_STATE_CONSUMER_MIXED_SUBSCRIPTIONS_H

#include <stdint.h>

struct consumer_subscription;

struct mixed_subscriptions {
    struct mixed_subscription *at;
    int32_t count;
};

void mixed_subscriptions_close(struct mixed_subscriptions *mixed_subscriptions);

/* Add or remove a member's reference. They do nothing unless the subscription is mixed. */
void mixed_subscriptions_retain(struct mixed_subscriptions *mixed_subscriptions,
                                const struct consumer_subscription *subscription);
void mixed_subscriptions_release(struct mixed_subscriptions *mixed_subscriptions,
                                 const struct consumer_subscription *subscription);

/* Whether the subscription is mixed and no member uses it yet. */
bool mixed_subscriptions_is_new(const struct mixed_subscriptions *mixed_subscriptions,
                                const struct consumer_subscription *subscription);

#endif
