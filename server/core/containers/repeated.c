#include "server/core/containers/repeated.h"

#include "server/core/containers/sort.h"

static int compare(const struct repeated_key *a, const struct repeated_key *b, struct yield *yield)
{
    bool is_shared = a->text.data == b->text.data && a->text.len == b->text.len;
    yield_step(yield, is_shared ? 0 : a->text.len);
    if (!is_shared) {
        int order = span_compare(a->text, b->text);
        if (order != 0) {
            return order;
        }
    }
    if (a->number == b->number) {
        return 0;
    }
    return a->number < b->number ? -1 : 1;
}

static bool is_before(const void *a, const void *b, struct yield *yield)
{
    return compare(a, b, yield) < 0;
}

const uint8_t *repeated_mark(struct arena *arena,
                             struct repeated_key *keys,
                             int32_t count,
                             struct yield *yield)
{
    uint8_t *marks = arena_alloc(arena, (size_t)count);
    if (count < 2) {
        return marks;
    }
    /* The sort is stable, so equal keys end up adjacent and in their original order. */
    keys = sort_items(keys, (size_t)count, sizeof *keys, is_before, arena, yield);
    for (int32_t i = 1; i < count; i++) {
        const struct repeated_key *before = &keys[i - 1];
        if (compare(before, &keys[i], yield) == 0) {
            marks[keys[i].at] = REPEATED_LATER;
            if (marks[before->at] == REPEATED_NOT) {
                marks[before->at] = REPEATED_FIRST;
            }
        }
    }
    return marks;
}

const uint8_t *repeated_names(struct arena *arena, const struct span *names, int32_t count)
{
    struct repeated_key *keys = arena_alloc(arena, (size_t)count * sizeof *keys);
    for (int32_t i = 0; i < count; i++) {
        if (names[i].len <= REPEATED_NAME_BYTES) {
            keys[i] = (struct repeated_key){.text = names[i], .number = -1, .at = i};
        } else {
            /* Its index as the number makes the key unique. */
            keys[i] = (struct repeated_key){.text = SPAN_EMPTY, .number = i, .at = i};
        }
    }
    return repeated_mark(arena, keys, count, NULL);
}
