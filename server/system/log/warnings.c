#include "server/system/log/warnings.h"

#include <pthread.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/base/span_split.h"
#include "server/system/log/log.h"

enum { MINUTE_MS = 60000, BUCKETS = WARNINGS_MINUTES + 1, REPEAT_MS = 1000 };

struct event {
    struct bucket {
        int64_t first_ms;
        uint64_t count;
    } buckets[BUCKETS]; /* a ring, by minute */
    int64_t last_ms;
    size_t line_len; /* 0: unused */
    char line[WARNINGS_LINE_BYTES];
};

static struct event events[WARNINGS_EVENTS];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

struct span warnings_event(struct span line)
{
    return span_of(line.data, min(span_len_before(line, ' '), span_len_before(line, ':')));
}

static struct event *find_or_insert(struct span name)
{
    struct event *oldest = &events[0];
    for (size_t i = 0; i < WARNINGS_EVENTS; i++) {
        struct event *event = &events[i];
        struct span line = span_of(event->line, event->line_len);
        if (line.len == 0 || span_equal(warnings_event(line), name)) {
            return event;
        }
        if (event->last_ms < oldest->last_ms) {
            oldest = event;
        }
    }
    memset(oldest, 0, sizeof *oldest);
    return oldest;
}

void warnings_add(struct span line, uint32_t count, int64_t now_ms)
{
    pthread_mutex_lock(&mutex);
    struct event *event = find_or_insert(warnings_event(line));
    int64_t minute = now_ms / MINUTE_MS;
    struct bucket *bucket = &event->buckets[minute % BUCKETS];
    if (bucket->count == 0 || bucket->first_ms / MINUTE_MS != minute) {
        *bucket = (struct bucket){.first_ms = now_ms};
    }
    bucket->count += count;
    event->last_ms = now_ms;
    event->line_len = min(line.len, sizeof event->line);
    memcpy(event->line, line.data, event->line_len);
    pthread_mutex_unlock(&mutex);
}

void warnings_visit(int64_t now_ms, void (*visit)(void *ctx, const struct warning *), void *ctx)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < WARNINGS_EVENTS && events[i].line_len > 0; i++) {
        const struct event *event = &events[i];
        struct warning warning = {.line = span_of(event->line, event->line_len),
                                  .last_ms = event->last_ms};
        int64_t first_ms = event->last_ms;
        for (size_t k = 0; k < BUCKETS; k++) {
            const struct bucket *bucket = &event->buckets[k];
            int64_t age_minutes = now_ms / MINUTE_MS - bucket->first_ms / MINUTE_MS;
            if (bucket->count > 0 && age_minutes <= WARNINGS_MINUTES) {
                warning.count += bucket->count;
                first_ms = min(first_ms, bucket->first_ms);
            }
        }
        /* A few lines at once, such as one for each listener, are a single occurrence. */
        if (event->last_ms - first_ms >= REPEAT_MS || warning.count >= LOG_RATE_LINES) {
            visit(ctx, &warning);
        }
    }
    pthread_mutex_unlock(&mutex);
}
