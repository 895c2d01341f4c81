/* GET /v1/groups/{group}: a group, and a page of its members in the order in which they joined. */
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/admin/routes/group_summary.h"
#include "server/admin/routes/member.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_shards.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/respond.h"

/* The members are copied at one moment, so that no page shows a partition with two owners. */
struct page {
    const struct member_copy *members[HTTP_PAGE_ITEMS];
    int64_t places[HTTP_PAGE_ITEMS + 1]; /* the cursor of each, and of the rest; -1: no rest */
    int32_t count;
};

/* Returns the index of the first member at or after this position in join order. */
static int32_t find_place(const struct group *group, uint64_t place)
{
    int32_t low = 0;
    int32_t high = group->members_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (group->members[middle]->place < place) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool matches_filter(const struct exchange *exchange, const struct member *member)
{
    const struct query *query = &exchange->query;
    struct yield *yield = exchange->yield;
    yield->steps += 1 + (int64_t)(query->member.len / YIELD_STEP_BYTES);
    if (!member_is_named(member, query->member)) {
        return false;
    }
    if (query_finds(query, rebalance_history_name(member), yield)) {
        return true;
    }
    if (query_finds(query, member->client_id, yield)) {
        return true;
    }
    return query_finds(query, member->client_host, yield);
}

static void copy_page(struct exchange *exchange, const struct group_slot *slot, struct page *page)
{
    const struct group *group = slot->committed;
    struct arena *arena = &exchange->arena;
    size_t before = arena->used;
    int32_t at = find_place(group, exchange->query.after[0]);
    int64_t last_step = exchange->yield->steps + ADMIN_SCAN_ITEMS;
    page->count = 0;
    while (at < group->members_count && page->count < exchange->query.limit) {
        /* This loop cannot yield, so both what it copies and what it searches are limited. */
        if (arena->used - before > ADMIN_PAGE_BYTES || exchange->yield->steps >= last_step) {
            break;
        }
        const struct member *member = group->members[at++];
        if (matches_filter(exchange, member)) {
            page->members[page->count] = member_copy(arena, slot, member);
            page->places[page->count++] = (int64_t)member->place;
        }
    }
    page->places[page->count] = at < group->members_count ? (int64_t)group->members[at]->place : -1;
    yield_step(exchange->yield, arena->used - before);
}

void group_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct group_slot *slot = group_summary_find(exchange);
    if (slot == NULL) {
        return;
    }

    const struct group *group = slot->committed;
    struct buf *out = respond_begin_json(exchange);
    group_summary_write(exchange, slot);
    enum group_start start =
        group_start_for_worker(group, group_shards_of(group)->has_started_latest);
    json_writer_set_text(
        out, "assignor",
        group->consumer == NULL ? group_protocol_name(group) : group->consumer->assignor);
    json_writer_set_string(out, "start", group_start_name(start));
    json_writer_set_bool(out, "is_start_set", group_start_setting(group) != GROUP_START_UNSET);

    json_writer_set_array(out, "members");
    struct page page;
    copy_page(exchange, slot, &page);

    /* A short range can stand for many partitions, so not all copied members may fit. */
    int32_t shown = 0;
    int32_t numbers = 0;
    while (shown < page.count && numbers < ADMIN_PAGE_NUMBERS) {
        numbers += member_respond(exchange, page.members[shown]);
        shown++;
    }
    int64_t next_place = page.places[shown];
    page_respond(exchange, next_place >= 0, (uint64_t)next_place, 0);
}
