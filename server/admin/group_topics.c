#include "server/admin/group_topics.h"

#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"

/* The topic of the filter TOPIC/NAME. 0: there is no such filter, or no such topic. */
static uint64_t topic_of_filter(const struct exchange *exchange)
{
    struct span filter = exchange->query.shard;
    const uint8_t *slash = span_is_null(filter) ? NULL : memchr(filter.data, '/', filter.len);
    if (slash == NULL) {
        return 0;
    }
    struct span name = span_of(filter.data, (size_t)(slash - filter.data));
    const struct topic *topic = state_topic(exchange_state(exchange), name);
    return topic == NULL ? 0 : topic->id;
}

struct group_topics group_topics_of_page(struct exchange *exchange, uint64_t group)
{
    /* The first topic may have no partition left, and one more shows that there is a next page. */
    int32_t cap = exchange->query.limit + 2;
    uint64_t only = topic_of_filter(exchange);
    return (struct group_topics){
        .exchange = exchange,
        .group = group,
        .from = max(exchange->query.after[0], only),
        .only = only,
        .ids = arena_alloc(&exchange->arena, (size_t)cap * sizeof(uint64_t)),
        .cap = cap,
    };
}

/* A topic that the user may not see looks like a deleted one. */
static const struct topic *topic_of(const struct group_topics *topics, uint64_t id)
{
    const struct topic *topic = state_topic_by_id(exchange_state(topics->exchange), id);
    if (topic == NULL || !authz_may_describe(topics->exchange, ACL_TOPIC, topic->name)) {
        return NULL;
    }
    return topic;
}

/* A group that was deleted during a yield looks like an empty one. */
static const struct group *group_of(const struct group_topics *topics)
{
    static const struct group deleted;
    const struct group_slot *slot =
        state_group_by_id(exchange_state(topics->exchange), topics->group);
    return slot == NULL ? &deleted : slot->committed;
}

/* The index of the first id that is at least [id]. */
static int32_t find(const struct group_topics *topics, uint64_t id)
{
    int32_t low = 0;
    int32_t high = topics->count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (topics->ids[middle] < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool is_after_page(const struct group_topics *topics, uint64_t id)
{
    return topics->count == topics->cap && id > topics->ids[topics->cap - 1];
}

/* Notes that the group uses the topic. */
static void add(struct group_topics *topics, uint64_t id)
{
    bool is_full = topics->count == topics->cap;
    bool is_filtered = id < topics->from || (topics->only != 0 && id != topics->only);
    if (is_filtered || is_after_page(topics, id)) {
        return;
    }
    int32_t at = find(topics, id);
    bool is_listed = at < topics->count && topics->ids[at] == id;

    /* The list of all topics is fixed. It lacks only those created during the scan. */
    if (topics->uses != NULL) {
        if (is_listed) {
            topics->uses[at].is_used = true;
        }
        return;
    }

    if (is_listed) {
        return;
    }
    /* A full list loses its last topic, which then belongs to a later page. */
    if (!is_full) {
        topics->count++;
    }
    memmove(topics->ids + at + 1, topics->ids + at,
            (size_t)(topics->count - 1 - at) * sizeof *topics->ids);
    topics->ids[at] = id;
}

static bool has_offset(const struct group_topics *topics, uint64_t id, int32_t partition)
{
    return offsets_find(&group_of(topics)->offsets, id, partition) != NULL;
}

/* The previous page may have ended in the middle of a topic. */
static int32_t first_partition(const struct group_topics *topics)
{
    return (int32_t)(topics->exchange->query.after[1] & INT32_MAX);
}

bool group_topics_keep_to_cursor(struct group_topics *topics)
{
    const struct query *query = &topics->exchange->query;
    const struct topic *topic = topic_of(topics, topics->from);
    if (topic == NULL || !span_is_null(query->shard)) {
        return false;
    }
    int32_t first = first_partition(topics);
    bool fills_page = topic->partitions_count - first > query->limit;
    if (!fills_page || !has_offset(topics, topic->id, first)) {
        return false;
    }
    /* The list is then full, so the later topics are left to the next page. */
    topics->cap = 1;
    add(topics, topic->id);
    return true;
}

void group_topics_add_committed(struct group_topics *topics)
{
    topics->has_committed = true;
    const struct group *group = group_of(topics);
    uint64_t last = 0;
    uint32_t at = group->offsets.count;
    const struct offset_row *row;
    while ((row = offsets_previous(&group->offsets, &at)) != NULL) {
        if (row->topic != last) {
            last = row->topic;
            add(topics, last);
        }
        if (yield_steps(topics->exchange->yield, 1)) {
            group = group_of(topics);
        }
    }

    /* The ranges are sorted, so only the first topics can be on this page. */
    const struct range_set *started = &group_shards_of(group)->started;
    int32_t first =
        ranges_before((struct ranges){started->ranges, started->count}, topics->from, 0);
    for (int32_t i = first; i < started->count && i - first < topics->cap; i++) {
        add(topics, started->ranges[i].topic);
    }
}

/* [partitions]: big-endian numbers from a classic assignment. May yield. */
static void set_owner(struct group_topics *topics,
                      const struct topic *topic,
                      struct span partitions,
                      uint64_t member)
{
    struct exchange *exchange = topics->exchange;
    int32_t at = find(topics, topic->id);
    bool is_listed = at < topics->count && topics->ids[at] == topic->id;
    if (topics->uses == NULL || !is_listed) {
        return;
    }

    struct topic_use *use = &topics->uses[at];
    if (use->owners == NULL) {
        use->owners_count = topic->partitions_count;
        use->owners = arena_alloc_yielding(
            &exchange->arena, (size_t)use->owners_count * sizeof member, exchange->yield);
    }

    struct reader reader = reader_of(partitions);
    while (reader_left(&reader) > 0) {
        uint32_t partition = reader_be32(&reader);
        if (partition < (uint32_t)use->owners_count) {
            use->owners[partition] = member;
        }
        yield_steps(exchange->yield, 1);
    }
}

/* Scans the client-supplied bytes directly: decoding could take thirty times their size. */
static void add_classic_assignment(struct group_topics *topics,
                                   struct span assignment,
                                   uint64_t member)
{
    struct exchange *exchange = topics->exchange;
    /* The bytes are copied, because the member may be freed during a yield. */
    exchange->scratch.len = 0;
    buf_append(&exchange->scratch, assignment.data, assignment.len);
    struct reader reader = reader_of(buf_span(&exchange->scratch));
    reader_be16(&reader); /* the version */
    for (uint32_t left = reader_be32(&reader); left > 0 && !reader_is_failed(&reader); left--) {
        uint16_t len = reader_be16(&reader);
        const uint8_t *name = reader_take(&reader, len);
        size_t bytes = (size_t)reader_be32(&reader) * sizeof(int32_t);
        const uint8_t *partitions = reader_take(&reader, bytes);

        const struct topic *topic = NULL;
        if (!reader_is_failed(&reader)) {
            topic = state_topic(exchange_state(exchange), span_of(name, len));
        }
        if (topic != NULL) {
            add(topics, topic->id);
            set_owner(topics, topic, span_of(partitions, bytes), member);
        }
        yield_step(exchange->yield, len);
    }
}

/* Iterates backwards, because removals only shift members to lower indexes. [*at] starts at
 * INT32_MAX. The member is valid until the next yield. */
static const struct member *previous_member(const struct group_topics *topics, int32_t *at)
{
    struct yield *yield = topics->exchange->yield;
    yield_steps(yield, 1);
    const struct group *group = group_of(topics);
    *at = min(*at, group->members_count);
    if (*at == 0 || !span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
        return NULL;
    }
    (*at)--;
    const struct member *member = group->members[*at];
    yield->steps += member_bytes(member) / YIELD_STEP_BYTES;
    return member;
}

/* Returns false if the group is server-assigned, or has become so during a yield. */
static bool add_classic_assignments(struct group_topics *topics)
{
    int32_t at = INT32_MAX;
    const struct member *member;
    while ((member = previous_member(topics, &at)) != NULL && member->consumer == NULL) {
        if (member_assignment(member).len > 0) {
            add_classic_assignment(topics, member_assignment(member), member->id);
        }
    }
    return group_of(topics)->consumer == NULL;
}

/* Uses the index of owners, so that a page does not cost a scan of all members. Returns false if
 * the group is no longer server-assigned after a yield. */
static bool add_held(struct group_topics *topics)
{
    uint64_t id = topics->from == 0 ? 0 : topics->from - 1;
    while (true) {
        const struct consumer_group *consumer = group_of(topics)->consumer;
        if (consumer == NULL) {
            return false;
        }
        id = consumer_owners_next_topic(consumer->owners, id);
        if (id == 0 || is_after_page(topics, id)) {
            return true;
        }
        add(topics, id);
        yield_steps(topics->exchange->yield, 1);
    }
}

void group_topics_add_assigned(struct group_topics *topics)
{
    while (!add_classic_assignments(topics)) {
        if (add_held(topics)) {
            return;
        }
    }
}

void group_topics_add_subscribed(struct group_topics *topics)
{
    const struct consumer_subscription *last = NULL; /* most members share theirs */
    int32_t at = INT32_MAX;
    const struct member *member;
    while ((member = previous_member(topics, &at)) != NULL) {
        if (member->consumer == NULL || member->consumer->subscription == last) {
            continue;
        }
        last = member->consumer->subscription;
        for (int32_t i = 0; i < last->topics_count; i++) {
            const struct topic *topic =
                state_topic(exchange_state(topics->exchange), last->topics[i]);
            if (topic != NULL) {
                add(topics, topic->id);
            }
            topics->exchange->yield->steps++;
        }
    }
}

struct group_topics group_topics_with_uses(struct exchange *exchange, uint64_t group)
{
    const struct state *state = exchange_state(exchange);
    size_t cap = state_totals(state)->topics + 1;
    struct group_topics topics = {
        .exchange = exchange,
        .group = group,
        .ids = arena_alloc_raw(&exchange->arena, cap * sizeof *topics.ids),
        .uses = arena_alloc_raw(&exchange->arena, cap * sizeof *topics.uses),
        .cap = (int32_t)cap,
    };
    uint64_t at = 0;
    while (topics.count < topics.cap) {
        const struct topic *topic = state_next_topic(state, &at);
        if (topic == NULL) {
            break;
        }
        topics.uses[topics.count] = (struct topic_use){0};
        topics.ids[topics.count++] = topic->id;
        yield_steps(exchange->yield, 1);
    }
    group_topics_add_assigned(&topics);
    return topics;
}

void group_topics_find_use(struct group_topics *topics, int32_t index, int32_t partition)
{
    if (topics->uses[index].is_used || topics->has_committed) {
        return;
    }
    if (has_offset(topics, topics->ids[index], partition)) {
        topics->uses[index].is_used = true;
    } else {
        group_topics_add_committed(topics);
    }
}

const struct member *group_topics_owner(const struct group_topics *topics,
                                        int32_t index,
                                        int32_t partition)
{
    const struct group *group = group_of(topics);
    const struct topic_use *use = &topics->uses[index];
    if (group->consumer != NULL) {
        return consumer_owner(group, topics->ids[index], partition);
    }
    if (partition >= use->owners_count || use->owners[partition] == 0) {
        return NULL;
    }
    return group_member_by_id(group, use->owners[partition]);
}

int32_t group_topics_find_shard(const struct exchange *exchange, const struct topic *topic)
{
    struct span filter = exchange->query.shard;
    bool has_topic = memchr(filter.data, '/', filter.len) != NULL;
    if (!has_topic) {
        return shard_names_find(topic, filter);
    }
    struct shard_id id = shard_id_read(exchange_state(exchange), filter);
    return id.topic == topic ? id.partition : -1;
}

bool group_topics_next(const struct group_topics *topics, struct group_topics_cursor *cursor)
{
    int32_t first = first_partition(topics);
    for (; cursor->index < topics->count; cursor->index++) {
        uint64_t id = topics->ids[cursor->index];
        const struct topic *topic = topic_of(topics, id);
        if (id == cursor->topic) {
            cursor->partition++;
        } else {
            cursor->partition = id == topics->from ? first : 0;
        }
        cursor->topic = id;
        if (topic == NULL) {
            continue;
        }

        /* Skip to the filter's shard. If it is missing or behind the cursor, skip the topic. */
        if (!span_is_null(topics->exchange->query.shard)) {
            int32_t only = group_topics_find_shard(topics->exchange, topic);
            cursor->partition = only >= cursor->partition ? only : topic->partitions_count;
        }
        if (cursor->partition < topic->partitions_count) {
            return true;
        }
    }

    /* A full list may have left out later topics. */
    cursor->topic = topics->count == topics->cap ? cursor->topic + 1 : 0;
    cursor->partition = 0;
    return false;
}

bool group_topics_include(struct exchange *exchange, uint64_t group, uint64_t topic)
{
    /* A page that starts at the topic and has room for one contains it if it is in use. */
    uint64_t found = 0;
    struct group_topics topics = {
        .exchange = exchange,
        .group = group,
        .from = topic,
        .ids = &found,
        .cap = 1,
    };
    int32_t at = INT32_MAX;
    const struct member *member;
    while ((member = previous_member(&topics, &at)) != NULL) {
        const struct topic *wanted = topic_of(&topics, topic);
        if (wanted != NULL && group_member_subscribes(group_of(&topics), member, wanted)) {
            return true;
        }
    }
    group_topics_add_committed(&topics);
    group_topics_add_assigned(&topics);
    return found == topic && topic_of(&topics, topic) != NULL;
}
