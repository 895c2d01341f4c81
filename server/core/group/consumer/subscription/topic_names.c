#include "server/core/group/consumer/subscription/topic_names.h"

#include "rpc/base/memory.h"

static struct topic_names *new_copy(const struct state *state)
{
    const struct state_totals *totals = state_totals(state);
    struct topic_names *topic_names = memory_new(sizeof *topic_names);
    arena_init(&topic_names->arena, SIZE_MAX);
    topic_names->topics_version = totals->topics_version;
    topic_names->names =
        arena_alloc_raw(&topic_names->arena, totals->topics * sizeof *topic_names->names);
    topic_names->topics =
        arena_alloc_raw(&topic_names->arena, totals->topics * sizeof *topic_names->topics);
    topic_names->cap = (int32_t)totals->topics;
    topic_names->copied_ms = -1;
    topic_names->users = 1;
    return topic_names;
}

static bool is_complete(const struct topic_names *topic_names)
{
    return topic_names->count == topic_names->cap;
}

static void copy_batch(struct topic_names *topic_names, const struct state *state)
{
    for (int i = 0; i < LIMIT_SCAN_BATCH && !is_complete(topic_names); i++) {
        const struct topic *topic = state_next_topic(state, &topic_names->at);
        if (topic == NULL) {
            topic_names->cap = topic_names->count; /* topics were deleted during the copy */
            return;
        }
        topic_names->names[topic_names->count] = arena_copy(&topic_names->arena, topic->name);
        topic_names->topics[topic_names->count++] = topic->id;
    }
}

/* Returns the slot of a recent enough copy, else of the incomplete one, else an unused slot, else
 * NULL. */
static struct topic_names **choose(struct coordinator *c, uint64_t topics_version)
{
    struct topic_names **growing = NULL;
    struct topic_names **unused = NULL;
    for (int i = LIMIT_TOPIC_NAME_COPIES - 1; i >= 0; i--) {
        struct topic_names *topic_names = c->topic_names[i];
        if (topic_names != NULL && !is_complete(topic_names)) {
            growing = &c->topic_names[i];
        } else if (topic_names != NULL && topic_names->topics_version >= topics_version) {
            return &c->topic_names[i];
        } else if (topic_names == NULL || topic_names->users == 1) {
            unused = &c->topic_names[i]; /* only the coordinator refers to it */
        }
    }
    return growing != NULL ? growing : unused;
}

static void drop(struct topic_names *topic_names)
{
    if (topic_names == NULL) {
        return;
    }
    topic_names->users--;
    if (topic_names->users == 0) {
        arena_close(&topic_names->arena);
        free(topic_names);
    }
}

/* Copies the next batch of names if needed. The result may be incomplete or too old. */
static struct topic_names *prepare(struct coordinator *c, uint64_t topics_version)
{
    struct topic_names **slot = choose(c, topics_version);
    if (slot == NULL) {
        return NULL;
    }
    if (*slot == NULL) {
        *slot = new_copy(c->state);
    } else if (is_complete(*slot) && (*slot)->topics_version < topics_version) {
        drop(*slot);
        *slot = new_copy(c->state);
    }

    struct topic_names *topic_names = *slot;
    if (!is_complete(topic_names) && topic_names->copied_ms != c->now_ms) {
        topic_names->copied_ms = c->now_ms;
        copy_batch(topic_names, c->state);
    }
    return topic_names;
}

/* The copy that the account's jobs use, or NULL. */
static struct topic_names *used_by(const struct coordinator *c, uint64_t account)
{
    for (int i = 0; i < LIMIT_TOPIC_NAME_COPIES; i++) {
        if (c->topic_names[i] != NULL &&
            c->topic_names[i]->jobs[account % TOPIC_NAMES_CLIENTS] > 0) {
            return c->topic_names[i];
        }
    }
    return NULL;
}

struct topic_names *topic_names_acquire(struct coordinator *c,
                                        uint64_t account,
                                        uint64_t topics_version)
{
    struct topic_names *topic_names = used_by(c, account);
    if (topic_names == NULL) {
        topic_names = prepare(c, topics_version);
    }
    if (topic_names == NULL) {
        return NULL;
    }
    if (!is_complete(topic_names) || topic_names->topics_version < topics_version) {
        return NULL;
    }
    topic_names->users++;
    topic_names->jobs[account % TOPIC_NAMES_CLIENTS]++;
    return topic_names;
}

bool topic_names_in_use(const struct coordinator *c, uint64_t account)
{
    return used_by(c, account) != NULL;
}

void topic_names_release(struct topic_names *topic_names, uint64_t account)
{
    if (topic_names != NULL) {
        topic_names->jobs[account % TOPIC_NAMES_CLIENTS]--;
        drop(topic_names);
    }
}

void topic_names_close_all(struct coordinator *c)
{
    for (int i = 0; i < LIMIT_TOPIC_NAME_COPIES; i++) {
        drop(c->topic_names[i]);
        c->topic_names[i] = NULL;
    }
}
