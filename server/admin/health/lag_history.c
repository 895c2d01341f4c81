#include "server/admin/health/lag_history.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

static void remove_sample(struct lag_history *history, int32_t at)
{
    history->count--;
    memmove(&history->samples[at], &history->samples[at + 1],
            (size_t)(history->count - at) * sizeof *history->samples);
}

/* Forgets all but the last [keep_ms]. */
static void trim(struct lag_history *history, int32_t keep_ms)
{
    while (history->duration_ms > keep_ms) {
        struct lag_sample *oldest = &history->samples[0];
        int32_t cut_ms = min(history->duration_ms - keep_ms, oldest->duration_ms);
        history->duration_ms -= cut_ms;
        oldest->duration_ms -= cut_ms;
        if (oldest->duration_ms == 0) {
            remove_sample(history, 0);
        }
    }
}

static float mean_rate(const struct lag_sample *a, const struct lag_sample *b)
{
    if (a->rate < 0) {
        return b->rate;
    }
    if (b->rate < 0) {
        return a->rate;
    }
    float weighted = a->rate * (float)a->duration_ms + b->rate * (float)b->duration_ms;
    return weighted / (float)(a->duration_ms + b->duration_ms);
}

static void merge_shortest_pair(struct lag_history *history)
{
    struct lag_sample *samples = history->samples;
    int32_t at = 0;
    int32_t shortest_ms = INT32_MAX;
    for (int32_t i = 0; i + 1 < history->count; i++) {
        int32_t pair_ms = samples[i].duration_ms + samples[i + 1].duration_ms;
        if (pair_ms < shortest_ms) {
            at = i;
            shortest_ms = pair_ms;
        }
    }

    samples[at] = (struct lag_sample){
        .lag = max(samples[at].lag, samples[at + 1].lag),
        .rate = mean_rate(&samples[at], &samples[at + 1]),
        .duration_ms = shortest_ms,
    };
    remove_sample(history, at + 1);
}

/* Whether both samples have the same lag, and no progress or an unknown one. */
static bool is_unchanged(const struct lag_sample *a, const struct lag_sample *b)
{
    if (a->rate > 0 || b->rate > 0) {
        return false;
    }
    return a->lag == b->lag && (a->rate < 0) == (b->rate < 0);
}

/* An idle period takes two samples, however long it is. The first stays short, so that a line
 * through the samples shows when the period began. */
static bool continues_idle_period(const struct lag_history *history,
                                  const struct lag_sample *sample)
{
    if (history->count < 2) {
        return false;
    }
    const struct lag_sample *newest = &history->samples[history->count - 1];
    return is_unchanged(newest - 1, newest) && is_unchanged(newest, sample);
}

void lag_history_add(struct lag_history *history, int64_t now_ms, int64_t lag, int64_t progress)
{
    int64_t elapsed_ms = history->count == 0 ? 0 : now_ms - history->end_ms;
    struct lag_sample sample = {
        .lag = lag, .rate = -1, .duration_ms = (int32_t)min(elapsed_ms, LAG_HISTORY_MS)};
    if (progress >= 0 && elapsed_ms > 0) {
        sample.rate = (float)progress * 1000 / (float)elapsed_ms;
    }

    trim(history, LAG_HISTORY_MS - sample.duration_ms);
    history->duration_ms += sample.duration_ms;
    history->end_ms = now_ms;
    if (continues_idle_period(history, &sample)) {
        history->samples[history->count - 1].duration_ms += sample.duration_ms;
        return;
    }

    if (history->count == LAG_HISTORY_SAMPLES) {
        merge_shortest_pair(history);
    } else {
        size_t bytes = (size_t)(history->count + 1) * sizeof sample;
        history->samples = memory_resize(history->samples, bytes);
    }
    history->samples[history->count++] = sample;
}

void lag_history_close(struct lag_history *history)
{
    free(history->samples);
}
