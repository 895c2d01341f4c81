#include "server/core/consumer/consumer_rest.h"

#include "server/core/consumer/consumer_live.h"

/* ---- The beginning and the end ---- */

static bool has_jobs(const struct consumer_live *own)
{
    return own->target_job != 0 || own->patterns_job != 0 || own->patterns != NULL ||
           own->has_new_pattern || own->census.subscriptions != NULL || own->yields ||
           deadline_is_set(&own->slice) || deadline_is_set(&own->patterns_due);
}

static bool awaits_shards(const struct live_group *live)
{
    const struct consumer_shards *shards = &live->consumer->shards;
    return consumer_shards_are_left(live) || shards->awaited.count > 0 || shards->awaited.is_cut ||
           shards->has_held_target || shards->put_off_from != 0;
}

/* After a rest, a group with a weighted target would wait for loads as under a new leader. */
static bool is_balanced_by_load(const struct live_group *live)
{
    const struct balance *balance = &live->consumer->balance;
    return balance_is_weighted(live->slot->facts) || deadline_is_set(&balance->due) ||
           balance_wants_trial(balance) || balance->may_move || balance->is_levelling ||
           balance->plan != NULL || balance->loads.topics.count > 0;
}

bool consumer_rest_is_calm(const struct live_group *live)
{
    return consumer_live_is_idle(live) && !has_jobs(live->consumer) && !awaits_shards(live) &&
           !is_balanced_by_load(live);
}

void consumer_rest_begin(const struct live_group *live, struct rest_assigned *kept)
{
    const struct consumer_live *own = live->consumer;
    kept->topics_version = own->topics_version;
    kept->topics_filter = own->topics_filter;
    kept->target_ms = own->target_ms;
    kept->newest_member = own->balance.newest_member;
    kept->calm_until_ms = own->balance.calm_until_ms;
}

void consumer_rest_end(struct live_group *live, const struct rest_assigned *kept)
{
    struct consumer_live *own = live->consumer;
    own->topics_version = kept->topics_version;
    own->topics_filter = kept->topics_filter;
    own->target_ms = kept->target_ms;
    own->balance.newest_member = kept->newest_member;
    own->balance.calm_until_ms = kept->calm_until_ms;
}

/* ---- Changes of the topics ---- */

void consumer_rest_look(struct coordinator *c, const struct group_slot *slot)
{
    struct rest_assigned *kept = rest_assigned(c, slot);
    uint64_t version = state_totals(c->state)->topics_version;
    if (kept->topics_version == version) {
        return;
    }
    if (state_topics_concern(c->state, kept->topics_version, kept->topics_filter)) {
        rest_end_soon(c, slot);
    } else {
        kept->topics_version = version;
    }
}

void consumer_rest_shards_changed(struct coordinator *c, const struct group_slot *slot)
{
    rest_assigned(c, slot)->topics_version = 0;
    rest_end_soon(c, slot);
}
