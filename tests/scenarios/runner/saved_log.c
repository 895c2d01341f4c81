#include "tests/scenarios/runner/saved_log.h"

#include <inttypes.h>

#include "rpc/base/ensure.h"
#include "rpc/base/reader.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"

/* Returns false if the records are malformed. */
static bool apply(struct state *state, const struct applied *entry)
{
    int count =
        state_apply(state, entry->index, entry->term, entry->stamp_ms, entry->records, NULL, 0);
    return count >= 0;
}

bool saved_log_write(const struct world *w, FILE *file)
{
    struct state *state = state_new();
    struct buf out = BUF_EMPTY;
    for (size_t i = 0; i < w->log_count; i++) {
        const struct applied *entry = &w->log[i].applied;
        bool is_applied = apply(state, entry);
        ensure(is_applied);

        /* Some transcripts go to a feature level that does not exist yet. The release that adds it
         * is free to apply the remaining entries differently. */
        if (state_totals(state)->feature_level > feature_level_highest) {
            break;
        }
        buf_put_be64(&out, entry->index);
        buf_put_be64(&out, entry->term);
        buf_put_be64(&out, (uint64_t)entry->stamp_ms);
        buf_put_span(&out, entry->records);
        buf_put_be64(&out, state_totals(state)->hash);
    }

    bool is_written = out.len == 0 || fwrite(out.data, 1, out.len, file) == out.len;
    buf_close(&out);
    state_free(state);
    return is_written && fflush(file) == 0;
}

static void report(const struct applied *entry, const char *problem)
{
    struct reader reader = reader_of(entry->records);
    struct record record;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    fprintf(stderr, "entry %" PRIu64 " %s:", entry->index, problem);
    while (record_read(&reader, &arena, &record) > 0) {
        fprintf(stderr, " %s", record_schema(record.type)->name);
    }
    fprintf(stderr, "\n");
    arena_close(&arena);
}

static bool replay_entry(struct state *state, struct reader *reader)
{
    struct applied entry = {0};
    entry.index = reader_be64(reader);
    entry.term = reader_be64(reader);
    entry.stamp_ms = (int64_t)reader_be64(reader);
    entry.records = reader_span(reader);
    uint64_t saved_hash = reader_be64(reader);
    if (reader_is_failed(reader)) {
        fprintf(stderr, "the log ends within an entry\n");
        return false;
    }

    if (!apply(state, &entry)) {
        report(&entry, "cannot be decoded beyond these records");
        return false;
    }
    if (state_totals(state)->hash != saved_hash) {
        report(&entry, "leads to another state");
        return false;
    }
    return true;
}

bool saved_log_replay(FILE *file)
{
    struct buf log = BUF_EMPTY;
    char part[65536];
    size_t n;
    while ((n = fread(part, 1, sizeof part, file)) > 0) {
        buf_append(&log, part, n);
    }

    struct state *state = state_new();
    struct reader reader = reader_of(log.data == NULL ? SPAN_EMPTY : buf_span(&log));
    bool ok = !ferror(file);
    while (ok && reader_left(&reader) > 0) {
        ok = replay_entry(state, &reader);
    }
    state_free(state);
    buf_close(&log);
    return ok;
}
