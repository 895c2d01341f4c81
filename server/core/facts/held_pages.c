#include "server/core/facts/held_pages.h"

#include <string.h>

#include "rpc/ensure.h"
#include "server/core/facts/target_marks.h"

enum { HALF = LIMIT_PAGE_RUNS / 2, FREED_AT_ONCE = 16 };

struct writer {
    struct editions *editions;
    struct held_page *next;
    int32_t count;
    struct held_run runs[LIMIT_PAGE_RUNS + HALF]; /* that have no page yet */
};

static struct held_page page_of(const struct held_run *runs, int32_t count, uint32_t made)
{
    struct run last = held_run_plain(&runs[count - 1]);
    struct held_page page = {.runs = runs,
                             .last = last,
                             .topic = runs->topic == last.topic ? last.topic : 0,
                             .oldest = UINT64_MAX,
                             .made = made,
                             .count = count};
    for (const struct held_run *run = runs; run < runs + count; run++) {
        page.oldest = run->position < page.oldest ? run->position : page.oldest;
        page.newest = run->position > page.newest ? run->position : page.newest;
        page.print += target_marks_print(held_run_plain(run));
        page.partitions += run->count;
        page.epoch = run->epoch > page.epoch ? run->epoch : page.epoch;
    }
    page.is_solid = page.topic != 0 && runs->first + page.partitions == last.first + last.count;
    return page;
}

/* Puts the first [count] runs into a page. */
static void write_page(struct writer *writer, int32_t count)
{
    const struct held_run *runs = memory_copy(writer->runs, (size_t)count * sizeof *runs);
    *writer->next++ = page_of(runs, count, writer->editions->current);
    writer->count -= count;
    memmove(writer->runs, writer->runs + count, (size_t)writer->count * sizeof *writer->runs);
}

static void write_rest(struct writer *writer)
{
    if (writer->count > LIMIT_PAGE_RUNS) {
        write_page(writer, writer->count / 2);
    }
    if (writer->count > 0) {
        write_page(writer, writer->count);
    }
}

static void drop(struct editions *editions, const struct held_page *page)
{
    editions_drop(editions, (void *)(uintptr_t)page->runs, page->made);
}

static bool lies_before(const struct held_run *run, const struct held_runs *others)
{
    return others->count == 0 || held_run_is_before(run, others->at);
}

/* Takes over the page with which [from] begins, if nothing changes in it, and no thin page
 * results. */
static bool take_page(struct writer *writer,
                      struct held_runs *from,
                      const struct held_runs *other,
                      const struct held_runs *out)
{
    const struct held_page *page = held_runs_page(from);
    if (page == NULL || page->count < HALF || (writer->count > 0 && writer->count < HALF)) {
        return false;
    }
    struct held_run last = {.topic = page->last.topic, .first = page->last.first};
    if (!lies_before(&last, other) || !lies_before(&last, out)) {
        return false;
    }
    write_rest(writer);
    *writer->next++ = *page;
    held_runs_step(from, page->count);
    return true;
}

static void take_run(struct writer *writer, struct held_runs *from, struct held_runs *out)
{
    if (lies_before(from->at, out)) {
        writer->runs[writer->count++] = *from->at;
    } else {
        ensure(!held_run_is_before(out->at, from->at));
        held_runs_next(out);
    }
    const struct held_page *ended = from->count - from->beyond == 1 ? from->page : NULL;
    held_runs_next(from);
    if (ended != NULL) {
        drop(writer->editions, ended);
    }
    if (writer->count == LIMIT_PAGE_RUNS + HALF) {
        write_page(writer, LIMIT_PAGE_RUNS);
    }
}

int32_t held_pages_merge(struct editions *editions,
                         struct held_runs a,
                         struct held_runs out,
                         struct held_runs b,
                         struct held_page *to)
{
    struct writer writer = {.editions = editions, .next = to};
    struct held_runs none = {0};
    while (a.count + b.count > 0) {
        if (a.count > 0 && (lies_before(a.at, &b) || !lies_before(a.at, &out))) {
            if (!take_page(&writer, &a, &b, &out)) {
                take_run(&writer, &a, &out);
            }
        } else if (!take_page(&writer, &b, &a, &none)) {
            take_run(&writer, &b, &none);
        }
    }
    ensure(out.count == 0);
    write_rest(&writer);
    int32_t count = (int32_t)(writer.next - to);
    for (int32_t i = count - 1, runs = 0; i >= 0; runs += to[i--].count) {
        to[i].runs_behind = runs;
        to[i].pages_behind = count - 1 - i;
    }
    return count;
}

/* There may be thousands, so all but a few wait for the sweep. */
void held_pages_drop(struct editions *editions, struct held_runs runs)
{
    bool was_deferring = editions->is_deferring;
    for (int32_t i = 0; runs.page != NULL && i <= runs.page->pages_behind; i++) {
        drop(editions, &runs.page[i]);
        editions->is_deferring = was_deferring || i >= FREED_AT_ONCE;
    }
    editions->is_deferring = was_deferring;
}

void held_pages_check(struct held_runs runs)
{
    for (int32_t i = 0; runs.page != NULL && i <= runs.page->pages_behind; i++) {
        const struct held_page *page = &runs.page[i];
        struct held_page anew = page_of(page->runs, page->count, page->made);
        ensure(memcmp(&anew, page, offsetof(struct held_page, runs_behind)) == 0);
        ensure(page->is_solid == anew.is_solid);
        ensure(page->count <= LIMIT_PAGE_RUNS && (page->count >= HALF || page->pages_behind == 0));
        runs.count -= page->count;
        ensure(page->runs_behind == runs.count);
        ensure(page->pages_behind == runs.page->pages_behind - i);
    }
}
