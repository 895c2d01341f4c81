/* GET /v1/groups/{group}: a group, and a page of its members in the order in which they joined. */
#include "server/admin/group_summary.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/admin/member.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_shards.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/page.h"
#include "server/http/to_json.h"

/* The members are copied at one moment, so that no page shows a partition with two owners. */
struct page {
    const struct member_copy *members[HTTP_PAGE_ITEMS];
    int64_t next[HTTP_PAGE_ITEMS]; /* the page cursor after each member; -1: the last one */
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

static void copy_page(struct exchange *exchange, const struct group_slot *slot, struct page *page)
{
    const struct group *group = slot->committed;
    struct arena *arena = &exchange->arena;
    size_t before = arena->used;
    int32_t at = find_place(group, exchange->query.after[0]);
    page->count = 0;
    while (at < group->members_count && page->count < exchange->query.limit &&
           arena->used - before <= ADMIN_PAGE_BYTES) {
        page->members[page->count] = member_copy(arena, slot, group->members[at++]);
        page->next[page->count++] =
            at < group->members_count ? (int64_t)group->members[at]->place : -1;
    }
    yield_step(exchange->yield, arena->used - before);
}

void group_show(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_summary_find(exchange);
    (void)response;
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->committed;
    json_t *json = group_summary(exchange, slot);
    bool starts_latest = group_shards_starts_latest(group);
    to_json_set(json, "assignor",
                to_json_text(group->consumer == NULL ? group_protocol_name(group)
                                                     : group->consumer->assignor));
    to_json_set(json, "start", json_string(starts_latest ? "latest" : "earliest"));
    page_begin_object(exchange, json);
    page_begin_list(exchange, "members");
    struct page page;
    int64_t next = -1;
    copy_page(exchange, slot, &page);
    for (int32_t i = 0, numbers = 0; i < page.count && numbers < ADMIN_PAGE_NUMBERS; i++) {
        numbers += member_show(exchange, page.members[i]);
        next = page.next[i];
    }
    page_answer(exchange, next >= 0, (uint64_t)next, 0);
}
