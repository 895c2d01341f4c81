/* The counts of repeated warnings. Each test has its own process, and so an empty table. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/system/log/warnings.h"

enum { MINUTE_MS = 60000 };

static void add_count(void *total, const struct warning *warning)
{
    *(uint64_t *)total += warning->count;
}

static uint64_t total_at(int64_t now_ms)
{
    uint64_t total = 0;
    warnings_visit(now_ms, add_count, &total);
    return total;
}

Test(warnings, count_while_they_repeat)
{
    warnings_add(SPAN_LITERAL("event peer=1"), 1, 0);
    warnings_add(SPAN_LITERAL("event peer=2"), 1, 1);
    cr_assert_eq(total_at(1), 0);
    warnings_add(SPAN_LITERAL("event peer=1"), 1, MINUTE_MS);
    cr_assert_eq(total_at(WARNINGS_MINUTES * MINUTE_MS), 3);
    cr_assert_eq(total_at((WARNINGS_MINUTES + 1) * MINUTE_MS), 0);
}

Test(warnings, a_further_event_replaces_the_oldest)
{
    for (int i = 0; i < WARNINGS_ENTRIES; i++) {
        char line[24];
        snprintf(line, sizeof line, "event%d", i);
        warnings_add(span_from_cstr(line), i == 0 ? 11 : 10, i);
    }
    cr_assert_eq(total_at(100), 10 * WARNINGS_ENTRIES + 1);
    warnings_add(SPAN_LITERAL("further"), 10, 100);
    cr_assert_eq(total_at(100), 10 * WARNINGS_ENTRIES);
}

Test(warnings, an_event_may_repeat_in_different_groups)
{
    warnings_add(SPAN_LITERAL("event group=a"), 1, 0);
    warnings_add(SPAN_LITERAL("event group=b"), 1, MINUTE_MS);
    cr_assert_eq(total_at(MINUTE_MS), 2);
}

Test(warnings, many_groups_displace_no_other_event)
{
    warnings_add(SPAN_LITERAL("other"), 1000, 0);
    for (int i = 1; i <= 2 * WARNINGS_ENTRIES; i++) {
        char line[32];
        snprintf(line, sizeof line, "event group=g%d", i);
        warnings_add(span_from_cstr(line), 1, i);
    }
    cr_assert_eq(total_at(MINUTE_MS), 1000 + WARNINGS_ENTRIES - 1);
}
