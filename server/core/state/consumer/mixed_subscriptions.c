#include "server/core/state/consumer/mixed_subscriptions.h"

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/state/consumer/consumer_subscription.h"

struct mixed_subscription {
    struct buf key; /* the regex and the topic names, each length-prefixed */
    int32_t users;
};

static bool is_mixed(const struct consumer_subscription *subscription)
{
    return subscription->regex.len > 0 && subscription->topics_count > 0;
}

static void put_text(struct buf *key, struct span text)
{
    buf_put_uvarint(key, text.len);
    buf_append(key, text.data, text.len);
}

static struct buf key_of(const struct consumer_subscription *subscription)
{
    struct buf key = BUF_EMPTY;
    put_text(&key, subscription->regex);
    for (int32_t i = 0; i < subscription->topics_count; i++) {
        put_text(&key, subscription->topics[i]);
    }
    return key;
}

static struct mixed_subscription *find(const struct mixed_subscriptions *mixed_subscriptions,
                                       const struct consumer_subscription *subscription)
{
    struct buf key = key_of(subscription);
    struct mixed_subscription *found = NULL;
    for (int32_t i = 0; i < mixed_subscriptions->count && found == NULL; i++) {
        if (span_equal(buf_span(&mixed_subscriptions->at[i].key), buf_span(&key))) {
            found = &mixed_subscriptions->at[i];
        }
    }
    buf_close(&key);
    return found;
}

void mixed_subscriptions_close(struct mixed_subscriptions *mixed_subscriptions)
{
    for (int32_t i = 0; i < mixed_subscriptions->count; i++) {
        buf_close(&mixed_subscriptions->at[i].key);
    }
    free(mixed_subscriptions->at);
    *mixed_subscriptions = (struct mixed_subscriptions){0};
}

void mixed_subscriptions_retain(struct mixed_subscriptions *mixed_subscriptions,
                                const struct consumer_subscription *subscription)
{
    if (!is_mixed(subscription)) {
        return;
    }
    struct mixed_subscription *found = find(mixed_subscriptions, subscription);
    if (found != NULL) {
        found->users++;
        return;
    }
    mixed_subscriptions->at =
        memory_grow(mixed_subscriptions->at, mixed_subscriptions->count, sizeof *found);
    mixed_subscriptions->at[mixed_subscriptions->count++] =
        (struct mixed_subscription){key_of(subscription), 1};
}

void mixed_subscriptions_release(struct mixed_subscriptions *mixed_subscriptions,
                                 const struct consumer_subscription *subscription)
{
    if (!is_mixed(subscription)) {
        return;
    }
    struct mixed_subscription *found = find(mixed_subscriptions, subscription);
    ensure(found != NULL);
    found->users--;
    if (found->users == 0) {
        buf_close(&found->key);
        *found = mixed_subscriptions->at[--mixed_subscriptions->count];
    }
}

bool mixed_subscriptions_is_new(const struct mixed_subscriptions *mixed_subscriptions,
                                const struct consumer_subscription *subscription)
{
    return is_mixed(subscription) && find(mixed_subscriptions, subscription) == NULL;
}
