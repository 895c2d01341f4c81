#include "server/admin/group_topics.h"

#include "rpc/reader.h"

/* [topic] is NULL if it was deleted, or if a client has assigned one that does not exist. */
static void add(struct group_topics *topics, const struct topic *topic)
{
    if (topic == NULL || topic->id < topics->from) {
        return;
    }
    int32_t low = 0;
    for (int32_t high = topics->count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (topics->at[middle] == topic) {
            return;
        }
        bool is_later = topic->id > topics->at[middle]->id;
        low = is_later ? middle + 1 : low;
        high = is_later ? high : middle;
    }
    if (low < topics->cap) {
        topics->count += topics->count < topics->cap;
        memmove(topics->at + low + 1, topics->at + low,
                (size_t)(topics->count - 1 - low) * sizeof *topics->at);
        topics->at[low] = topic;
    }
}

static void add_held(struct group_topics *topics, struct held_runs held)
{
    for (int32_t i = 0; i < held.count; i++) {
        add(topics, state_topic_by_id(topics->state, held.at[i].topic));
    }
}

/* A client has written these bytes. To decode them could take thirty times their size. */
static void add_assigned(struct group_topics *topics, struct span assignment)
{
    struct reader r = reader_of(assignment);
    reader_be16(&r); /* the version */
    for (uint32_t left = reader_be32(&r); left > 0 && !reader_is_failed(&r); left--) {
        uint16_t len = reader_be16(&r);
        const uint8_t *name = reader_take(&r, len);
        reader_take(&r, (size_t)reader_be32(&r) * sizeof(int32_t)); /* the partitions */
        if (!reader_is_failed(&r)) {
            add(topics, state_topic(topics->state, span_of(name, len)));
        }
    }
}

void group_topics_find(struct group_topics *topics, const struct group *group)
{
    uint64_t last = 0;
    uint32_t at = 0;
    for (const struct offset_row *row; (row = offsets_next(&group->offsets, &at)) != NULL;) {
        if (row->topic != last) {
            last = row->topic;
            add(topics, state_topic_by_id(topics->state, last));
        }
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (member->consumer != NULL) {
            add_held(topics, consumer_owned(member));
            add_held(topics, consumer_revoking(member));
        } else if (span_equal(group->protocol_type, SPAN_LITERAL("consumer"))) {
            add_assigned(topics, member->assignment);
        }
    }
}
