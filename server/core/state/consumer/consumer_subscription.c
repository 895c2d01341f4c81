#include "server/core/state/consumer/consumer_subscription.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"

/* Only an evenly spaced sample of the topic names is hashed. */
enum { HASHED_NAMES = 16 };

static uint64_t hash_of(const struct consumer_subscription *wanted)
{
    uint64_t hash = hash_word(0, (uint64_t)wanted->topics_count);
    hash = intern_hash(hash, wanted->rack_id);
    hash = intern_hash(hash, wanted->labels);
    hash = intern_hash(hash, wanted->regex);
    hash = intern_hash(hash, wanted->server_assignor);
    int32_t stride = 1 + wanted->topics_count / HASHED_NAMES;
    for (int32_t i = 0; i < wanted->topics_count; i += stride) {
        hash = intern_hash(hash, wanted->topics[i]);
    }
    return hash;
}

static bool are_equal(const struct consumer_subscription *a, const struct consumer_subscription *b)
{
    if (!span_equal(a->rack_id, b->rack_id) || !span_equal(a->labels, b->labels) ||
        !span_equal(a->server_assignor, b->server_assignor)) {
        return false;
    }
    if (!span_equal(a->regex, b->regex) || a->topics_count != b->topics_count) {
        return false;
    }
    for (int32_t i = 0; i < a->topics_count; i++) {
        if (!span_equal(a->topics[i], b->topics[i])) {
            return false;
        }
    }
    return true;
}

static struct consumer_subscription *copy_of(const struct consumer_subscription *from)
{
    size_t bytes =
        from->rack_id.len + from->labels.len + from->regex.len + from->server_assignor.len;
    for (int32_t i = 0; i < from->topics_count; i++) {
        bytes += sizeof *from->topics + from->topics[i].len;
    }
    ensure(bytes <= UINT32_MAX);

    /* One allocation holds the struct, the array of names, and then all strings. */
    struct consumer_subscription *copy = memory_alloc(sizeof *copy + bytes);
    copy->bytes = (uint32_t)bytes;
    copy->topics = (struct span *)(void *)(copy + 1);
    copy->topics_count = from->topics_count;
    uint8_t *at = (uint8_t *)(copy->topics + from->topics_count);
    for (int32_t i = 0; i < from->topics_count; i++) {
        copy->topics[i] = memory_put(&at, from->topics[i]);
    }
    copy->rack_id = memory_put(&at, from->rack_id);
    copy->labels = memory_put(&at, from->labels);
    copy->regex = memory_put(&at, from->regex);
    copy->server_assignor = memory_put(&at, from->server_assignor);
    return copy;
}

const struct consumer_subscription *consumer_subscription_intern(
    struct cow *cow,
    const struct consumer_subscription *wanted)
{
    uint64_t hash = hash_of(wanted);
    struct consumer_subscription *found = intern_find(cow, hash);
    if (found != NULL && are_equal(found, wanted)) {
        found->interned.refs++;
        return found;
    }
    struct consumer_subscription *copy = copy_of(wanted);
    intern_add(cow, hash, &copy->interned);
    return copy;
}
