#include "server/system/log/warnings.h"

#include <pthread.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/base/span_split.h"
#include "server/system/log/log.h"

enum { MINUTE_MS = 60000, BUCKETS = WARNINGS_MINUTES + 1, REPEAT_MS = 1000 };

/* The lines of one event about one group, or about none. */
struct entry {
    struct bucket {
        int64_t first_ms;
        uint64_t count;
    } buckets[BUCKETS]; /* a ring, by minute */
    int64_t last_ms;
    size_t event_len;
    size_t line_len; /* 0: unused */
    char line[WARNINGS_LINE_BYTES];
};

static struct entry entries[WARNINGS_ENTRIES];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

struct span warnings_event(struct span line)
{
    return span_of(line.data, min(span_len_before(line, ' '), span_len_before(line, ':')));
}

struct span warnings_group(struct span line)
{
    struct span rest = line;
    span_take_until(&rest, ' ');
    struct span key = span_take_until(&rest, '=');
    if (!span_equal(key, SPAN_LITERAL("group"))) {
        return SPAN_NULL;
    }
    bool is_quoted = rest.len > 0 && rest.data[0] == '"';
    if (is_quoted) {
        rest = span_of(rest.data + 1, rest.len - 1);
    }
    return span_take_until(&rest, is_quoted ? '"' : ' ');
}

static struct span line_of(const struct entry *entry)
{
    return span_of(entry->line, entry->line_len);
}

static struct span event_of(const struct entry *entry)
{
    return span_of(entry->line, entry->event_len);
}

static bool is_recent(int64_t ms, int64_t now_ms)
{
    return now_ms / MINUTE_MS - ms / MINUTE_MS <= WARNINGS_MINUTES;
}

static size_t count_entries(struct span event)
{
    size_t count = 0;
    for (size_t i = 0; i < WARNINGS_ENTRIES; i++) {
        if (span_equal(event_of(&entries[i]), event)) {
            count++;
        }
    }
    return count;
}

/* An expired entry, or else the oldest of the event that has the most. So a client that tries many
 * group names cannot displace the other events. */
static struct entry *choose_victim(int64_t now_ms)
{
    struct entry *victim = &entries[0];
    size_t most = 0;
    for (size_t i = 0; i < WARNINGS_ENTRIES; i++) {
        struct entry *entry = &entries[i];
        if (!is_recent(entry->last_ms, now_ms)) {
            return entry;
        }
        size_t count = count_entries(event_of(entry));
        bool is_older = entry->last_ms < victim->last_ms;
        if (count > most || (count == most && is_older)) {
            victim = entry;
            most = count;
        }
    }
    return victim;
}

static struct entry *find_or_insert(struct span line, int64_t now_ms)
{
    struct span event = warnings_event(line);
    struct span group = warnings_group(line);
    for (size_t i = 0; i < WARNINGS_ENTRIES; i++) {
        struct entry *entry = &entries[i];
        if (entry->line_len == 0) {
            return entry;
        }
        if (span_equal(event_of(entry), event) &&
            span_equal(warnings_group(line_of(entry)), group)) {
            return entry;
        }
    }
    struct entry *victim = choose_victim(now_ms);
    memset(victim, 0, sizeof *victim);
    return victim;
}

void warnings_add(struct span line, uint32_t count, int64_t now_ms)
{
    line.len = min(line.len, WARNINGS_LINE_BYTES);
    pthread_mutex_lock(&mutex);
    struct entry *entry = find_or_insert(line, now_ms);
    int64_t minute = now_ms / MINUTE_MS;
    struct bucket *bucket = &entry->buckets[minute % BUCKETS];
    if (bucket->count == 0 || bucket->first_ms / MINUTE_MS != minute) {
        *bucket = (struct bucket){.first_ms = now_ms};
    }
    bucket->count += count;
    entry->last_ms = now_ms;
    entry->line_len = line.len;
    entry->event_len = warnings_event(line).len;
    memcpy(entry->line, line.data, entry->line_len);
    pthread_mutex_unlock(&mutex);
}

struct tally {
    uint64_t count;
    int64_t first_ms, last_ms;
};

static void add_recent_lines(struct tally *tally, const struct entry *entry, int64_t now_ms)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        const struct bucket *bucket = &entry->buckets[i];
        if (bucket->count > 0 && is_recent(bucket->first_ms, now_ms)) {
            tally->count += bucket->count;
            tally->first_ms = min(tally->first_ms, bucket->first_ms);
            tally->last_ms = max(tally->last_ms, entry->last_ms);
        }
    }
}

/* All groups count together, because a faulty client may use a new one each time. */
static bool has_repeated(struct span event, int64_t now_ms)
{
    struct tally tally = {.first_ms = now_ms};
    for (size_t i = 0; i < WARNINGS_ENTRIES; i++) {
        if (span_equal(event_of(&entries[i]), event)) {
            add_recent_lines(&tally, &entries[i], now_ms);
        }
    }
    /* A few lines at once, such as one for each listener, are a single occurrence. */
    return tally.last_ms - tally.first_ms >= REPEAT_MS || tally.count >= LOG_RATE_LINES;
}

void warnings_visit(int64_t now_ms, void (*visit)(void *ctx, const struct warning *), void *ctx)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < WARNINGS_ENTRIES && entries[i].line_len > 0; i++) {
        const struct entry *entry = &entries[i];
        struct tally tally = {.first_ms = now_ms};
        add_recent_lines(&tally, entry, now_ms);
        if (tally.count > 0 && has_repeated(event_of(entry), now_ms)) {
            struct warning warning = {
                .line = line_of(entry), .count = tally.count, .last_ms = entry->last_ms};
            visit(ctx, &warning);
        }
    }
    pthread_mutex_unlock(&mutex);
}
