/* GET /v1/groups/{group}/offsets: a page of the partitions of the topics that the group works on,
 * with its committed offsets, in the order of topics' creation and of partitions. */
#include <stdlib.h>
#include <string.h>

#include "server/admin/answer.h"
#include "server/admin/exchange.h"
#include "server/admin/group_head.h"
#include "server/admin/group_topics.h"
#include "server/admin/limits.h"
#include "server/admin/shape.h"
#include "server/admin/views.h"
#include "server/core/coordinator.h"
#include "server/core/facts/lineage.h"
#include "server/core/offsets/past.h"
#include "server/server.h"
#include "server/system/clock.h"

struct place {
    uint64_t topic;
    int32_t partition;
    int64_t then; /* the offset at the time that the query names; -1: not known */
};

/* It has one place more than is shown, if there is a next page. */
struct page {
    struct place places[ADMIN_PAGE_ITEMS + 1];
    int32_t count;
};

static void find_page(struct exchange *exchange, const struct group *group, struct page *page)
{
    const struct query *query = &exchange->query;
    const struct topic *found[ADMIN_PAGE_ITEMS + 2]; /* the first may have no partition left */
    struct group_topics topics = {.state = exchange_state(exchange),
                                  .from = query->after[0],
                                  .at = found,
                                  .cap = query->limit + 2};
    group_topics_find(&topics, group);
    page->count = 0;
    for (int32_t i = 0; i < topics.count; i++) {
        int32_t p = found[i]->id == query->after[0] ? (int32_t)(query->after[1] & INT32_MAX) : 0;
        for (; p < found[i]->partitions_count && page->count <= query->limit; p++) {
            page->places[page->count++] = (struct place){found[i]->id, p, -1};
        }
    }
}

static int compare(const void *key, const void *element)
{
    const struct past_offset *a = key;
    const struct place *b = element;
    return a->topic != b->topic ? (a->topic < b->topic ? -1 : 1) : a->partition - b->partition;
}

static void find_past(struct exchange *exchange, const struct group *group, struct page *page)
{
    const struct past *past = coordinator_past(exchange->server->driver.coordinator);
    const struct past_offset *old;
    uint32_t at = 0;
    while ((old = past_next(past, group->id, exchange->query.at_ms, &at)) != NULL) {
        struct place *place =
            bsearch(old, page->places, (size_t)page->count, sizeof *place, compare);
        if (place != NULL) {
            place->then = old->offset;
        }
    }
}

/* A worker can commit the time of its last record as metadata: "ts=<ms since 1970>". Gives the time
 * since then, or null if the metadata has no such time. */
static json_t *time_lag(struct span metadata, int64_t now_ms)
{
    static const uint8_t mark[] = {'t', 's', '='};
    for (size_t i = 0; i + sizeof mark < metadata.len; i++) {
        bool begins = i == 0 || strchr(" ,;", metadata.data[i - 1]) != NULL;
        if (!begins || memcmp(metadata.data + i, mark, sizeof mark) != 0) {
            continue;
        }
        int64_t at_ms = 0;
        size_t k = i + sizeof mark;
        while (k < metadata.len && metadata.data[k] >= '0' && metadata.data[k] <= '9' &&
               at_ms < INT64_MAX / 100) {
            at_ms = at_ms * 10 + (metadata.data[k++] - '0');
        }
        bool is_number =
            k > i + sizeof mark && (k == metadata.len || strchr(" ,;", metadata.data[k]) != NULL);
        if (is_number) {
            return json_integer(now_ms > at_ms ? now_ms - at_ms : 0);
        }
    }
    return json_null();
}

/* How far [to] is ahead of [from], or null if either is not known. */
static json_t *distance(int64_t from, int64_t to)
{
    return from < 0 || to < 0 ? json_null() : json_integer(to > from ? to - from : 0);
}

static json_t *show_place(struct exchange *exchange,
                          const struct group *group,
                          const struct place *place,
                          int64_t now_ms)
{
    const struct topic *topic = state_topic_by_id(exchange_state(exchange), place->topic);
    const struct offset_row *row = offsets_find(&group->offsets, place->topic, place->partition);
    int64_t committed = row == NULL ? -1 : row->offset;
    int64_t commit_ms = row == NULL ? -1 : row->commit_ms;
    struct span metadata = row == NULL ? SPAN_NULL : offset_row_metadata(row);
    int64_t end = lineage_shard(topic, place->partition)->end;
    json_t *json = shape_object();
    shape_set(json, "topic", shape_text(topic->name));
    shape_set(json, "partition", json_integer(place->partition));
    shape_set(json, "committed", shape_known(committed));
    shape_set(json, "end", shape_known(end));
    shape_set(json, "lag", distance(committed, end));
    shape_set(json, "time_lag_ms", time_lag(metadata, now_ms));
    shape_set(json, "leader_epoch", shape_known(row == NULL ? -1 : row->leader_epoch));
    shape_set(json, "metadata", shape_text(metadata));
    shape_set(json, "committed_at", shape_time(commit_ms));
    shape_set(json, "commit_age_ms", distance(commit_ms, now_ms));
    if (exchange->query.at_ms >= 0) {
        bool is_unchanged = row != NULL && commit_ms <= exchange->query.at_ms;
        shape_set(json, "committed_then", shape_known(is_unchanged ? committed : place->then));
    }
    return json;
}

void group_offsets_show(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_head_find(exchange);
    struct page page;
    (void)response;
    if (slot == NULL) {
        return;
    }
    json_t *json = shape_object();
    json_t *list = shape_array();
    int64_t now_ms = clock_wall_ms();
    find_page(exchange, slot->facts, &page);
    if (exchange->query.at_ms >= 0) {
        find_past(exchange, slot->facts, &page);
    }
    int32_t limit = exchange->query.limit;
    for (int32_t i = 0; i < page.count && i < limit; i++) {
        shape_add(list, show_place(exchange, slot->facts, &page.places[i], now_ms));
    }
    bool any = page.count > limit;
    shape_set(json, "group", shape_text(slot->facts->name));
    shape_set(json, "offsets", list);
    shape_next(json, any, any ? page.places[limit].topic : 0,
               any ? (uint64_t)page.places[limit].partition : 0);
    answer_json(exchange, 200, json);
}
