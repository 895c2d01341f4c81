/* The history of committed offsets. */
#include <criterion/criterion.h>

#include "server/core/limits.h"
#include "server/core/offsets/offset_history.h"

static const int64_t minute_ms = 60000;
static const struct group group = {.id = 7};

static void note(struct offset_history *past, int64_t offset, int64_t from_ms, int64_t until_ms)
{
    offset_history_add(
        past, &(struct overwrite){
                  .group = &group, .old_offset = offset, .old_ms = from_ms, .new_ms = until_ms});
}

static int64_t offset_at(const struct offset_history *past, int64_t wall_ms)
{
    const struct offset_history_entry *found =
        offset_history_next(past, group.id, wall_ms, &(uint32_t){0});
    return found == NULL ? -1 : found->offset;
}

Test(past, keeps_what_a_group_had_when_a_minute_began)
{
    struct offset_history *past = offset_history_new();
    note(past, 1, 1, minute_ms);
    note(past, 2, minute_ms, minute_ms + 1);
    note(past, 3, minute_ms + 1, 5 * minute_ms);
    cr_assert_eq(offset_at(past, minute_ms - 1), -1);
    cr_assert_eq(offset_at(past, minute_ms), 2);
    cr_assert_eq(offset_at(past, 4 * minute_ms), 3);
    cr_assert_eq(offset_at(past, 5 * minute_ms), -1);
    cr_assert_null(offset_history_next(past, group.id + 1, minute_ms, &(uint32_t){0}));
    offset_history_free(past);
}

Test(past, forgets_the_oldest_beyond_its_limit)
{
    struct offset_history *past = offset_history_new();
    for (int64_t i = 0; i < LIMIT_OFFSET_HISTORY; i++) {
        note(past, i, i * minute_ms, (i + 1) * minute_ms);
    }
    cr_assert_eq(offset_at(past, 0), 0);
    note(past, 9, LIMIT_OFFSET_HISTORY * minute_ms, INT64_MAX);
    cr_assert_eq(offset_at(past, 0), -1);
    cr_assert_eq(offset_at(past, minute_ms), 1);
    cr_assert_eq(offset_at(past, LIMIT_OFFSET_HISTORY * minute_ms), 9);
    offset_history_free(past);
}

static void flood(struct offset_history *past, int64_t until_ms)
{
    static const struct group other = {.id = 8, .account = 2};
    for (int i = 0; i < LIMIT_OFFSET_HISTORY; i++) {
        offset_history_add(past, &(struct overwrite){.group = &other, .new_ms = until_ms});
    }
}

Test(past, a_larger_account_evicts_only_entries_older_than_a_day)
{
    struct offset_history *past = offset_history_new();
    note(past, 5, 0, minute_ms);
    flood(past, minute_ms + LIMIT_OFFSET_HISTORY_SHARE_MS);
    cr_assert_eq(offset_at(past, 0), 5);
    flood(past, minute_ms + LIMIT_OFFSET_HISTORY_SHARE_MS + 1);
    cr_assert_eq(offset_at(past, 0), -1);
    offset_history_free(past);
}
