#include "server/admin/routes/page_standbys.h"

#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/view/member_view.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"

struct page_standby {
    uint64_t member; /* member.id */
    bool is_ready;
    struct page_standby *next;
};

/* NULL: the shard is not on the page. */
static struct page_standby **list_of(const struct page_standbys *page,
                                     uint64_t topic,
                                     int32_t partition)
{
    const struct range *range =
        ranges_find(page->shards.ranges, page->shards.count, topic, partition);
    if (range == nullptr) {
        return nullptr;
    }
    return &page->lists[page->first[range - page->shards.ranges] + partition - range->first];
}

/* Returns how many copies it has read. */
static int32_t add_member(const struct page_standbys *page,
                          struct arena *arena,
                          const struct group_slot *slot,
                          const struct member *member)
{
    /* In the order of partitions, few copies are between the page's first and last shard. */
    struct standby_copies copies = member_view_standby(slot, member).copies;
    struct range first = page->shards.ranges[0];
    struct range last = page->shards.ranges[page->shards.count - 1];
    int32_t begin = standby_copies_before(copies, first.topic, first.first);
    int32_t end = standby_copies_before(copies, last.topic, ranges_end_of(last));
    for (int32_t i = begin; i < end; i++) {
        const struct standby_copy *copy = &copies.at[i];
        struct page_standby **link = list_of(page, copy->topic, copy->partition);
        if (link == nullptr || !standby_copy_stands_by(copy)) {
            continue;
        }
        struct page_standby *standby = arena_alloc_raw(arena, sizeof *standby);
        *standby = (struct page_standby){member->id, copy->is_ready, *link};
        *link = standby;
    }
    return end - begin;
}

struct page_standbys page_standbys_find(struct exchange *exchange,
                                        uint64_t group_id,
                                        struct range *shards,
                                        int32_t count)
{
    const struct group_slot *slot = state_group_by_id(exchange_state(exchange), group_id);
    if (count == 0 || slot == nullptr ||
        group_policy_setting(slot->committed, GROUP_SETTING_STANDBYS, 0) == 0) {
        return (struct page_standbys){};
    }
    struct arena *arena = &exchange->arena;
    struct page_standbys page = {.shards = range_set_of_unsorted(arena, shards, count)};
    page.lists = arena_alloc(arena, (size_t)count * sizeof(struct page_standby *));
    page.first = arena_alloc(arena, (size_t)page.shards.count * sizeof *page.first);
    for (int32_t i = 1; i < page.shards.count; i++) {
        page.first[i] = page.first[i - 1] + page.shards.ranges[i - 1].count;
    }

    /* The members may change during a yield, so they are read by their ids. The last one comes
     * first, which leaves each list in the order of the group. */
    int32_t members_count = slot->committed->members_count;
    uint64_t *ids = arena_alloc_raw(arena, (size_t)members_count * sizeof *ids);
    for (int32_t i = 0; i < members_count; i++) {
        ids[i] = slot->committed->members[i]->id;
    }
    for (int32_t i = members_count - 1; i >= 0 && slot != nullptr; i--) {
        const struct member *member = group_member_by_id(slot->committed, ids[i]);
        if (member == nullptr) {
            continue;
        }
        int32_t steps = 1 + add_member(&page, arena, slot, member);
        if (yield_steps(exchange->yield, steps)) {
            slot = state_group_by_id(exchange_state(exchange), group_id);
        }
    }
    return page;
}

void page_standbys_set(struct buf *out,
                       const struct page_standbys *page,
                       const struct group_slot *slot,
                       uint64_t topic,
                       int32_t partition)
{
    if (page->lists == nullptr) {
        return;
    }
    json_writer_set_array(out, "standby_members");
    for (const struct page_standby *standby = *list_of(page, topic, partition); standby != nullptr;
         standby = standby->next) {
        const struct member *member = group_member_by_id(slot->committed, standby->member);
        if (member == nullptr) {
            continue;
        }
        json_writer_begin_object(out);
        json_writer_set_text(out, "display_name", rebalance_history_recorded_name(member));
        json_writer_set_text(out, "member_id", member->member_id);
        json_writer_set_bool(out, "ready", standby->is_ready);
        json_writer_end_object(out);
    }
    json_writer_end_array(out);
}
