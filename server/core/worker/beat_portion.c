/* The portions of a beat. They run through its lists in the order of enum beat_list. */
#include "server/core/worker/beat.h"

int32_t beat_portion_items_before(const struct beat *beat, enum beat_list list)
{
    const struct worker_beat_request *request = beat->request;
    return (list > BEAT_PROGRESS ? request->progress_count + request->finished_count : 0) +
           (list > BEAT_LOADS ? request->load_count : 0) +
           (list > BEAT_RELEASES ? request->released_count : 0);
}

static int32_t clamp(int32_t place, int32_t count)
{
    return place < 0 ? 0 : place > count ? count : place;
}

struct beat_portion beat_portion_of(const struct beat *beat, enum beat_list list)
{
    int32_t before = beat_portion_items_before(beat, list);
    int32_t count = beat->is_reported ? 0 : beat_portion_items_before(beat, list + 1) - before;
    return (struct beat_portion){clamp(beat->passed - before, count),
                                 clamp(beat->passed + BEAT_PORTION - before, count)};
}

int32_t beat_portion_next(const struct beat *beat)
{
    int32_t next = beat->passed + BEAT_PORTION;
    return beat->is_reported || next >= beat_portion_items_before(beat, BEAT_LISTS) ? BEAT_END
                                                                                    : next;
}
