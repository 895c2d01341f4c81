#include "server/core/group/worker/offset_metadata.h"

#include <inttypes.h>
#include <stdio.h>

enum { MARK_BYTES = 3, HEAD_BYTES = 32 };

struct span offset_metadata_encode(struct arena *arena, const struct worker_offset *entry)
{
    struct span text = span_is_empty(entry->text) ? SPAN_EMPTY : entry->text;
    if (entry->time_ms < 0) {
        return text;
    }
    char *metadata = arena_alloc_raw(arena, HEAD_BYTES + text.len);
    size_t len = (size_t)snprintf(metadata, HEAD_BYTES, "ts=%" PRId64 "%s", entry->time_ms,
                                  text.len > 0 ? " " : "");
    memcpy(metadata + len, text.data, text.len);
    return span_of(metadata, len + text.len);
}

struct worker_offset offset_metadata_decode(const struct offset_row *row)
{
    struct span text = row == NULL ? SPAN_EMPTY : offset_row_metadata(row);
    struct worker_offset entry = {
        .offset = row == NULL || row->offset < 0 ? 0 : row->offset, .time_ms = -1, .text = text};
    if (text.len <= MARK_BYTES || memcmp(text.data, "ts=", MARK_BYTES) != 0 ||
        text.data[MARK_BYTES] == ' ') {
        return entry;
    }
    int64_t time_ms = 0;
    size_t at = MARK_BYTES;
    for (; at < text.len && text.data[at] != ' '; at++) {
        int digit = text.data[at] - '0';
        if (digit < 0 || digit > 9 || time_ms > (INT64_MAX - digit) / 10) {
            return entry;
        }
        time_ms = time_ms * 10 + digit;
    }
    if (at < text.len) {
        at++;
    }
    entry.time_ms = time_ms;
    entry.text = span_of(text.data + at, text.len - at);
    return entry;
}
