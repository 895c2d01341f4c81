#include "server/core/group/worker/offset_metadata.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"

enum {
    MARK_BYTES = 3,  /* "ts=" */
    HEAD_BYTES = 32, /* enough for the mark, the time and a space */
};

struct span offset_metadata_encode(struct arena *arena, const struct worker_offset *entry)
{
    struct span text = span_is_empty(entry->text) ? SPAN_EMPTY : entry->text;
    if (entry->time_ms < 0) {
        return text;
    }
    char *metadata = arena_alloc_raw(arena, HEAD_BYTES + text.len);
    const char *separator = text.len > 0 ? " " : "";
    size_t len =
        (size_t)snprintf(metadata, HEAD_BYTES, "ts=%" PRId64 "%s", entry->time_ms, separator);
    memcpy(metadata + len, text.data, text.len);
    return span_of(metadata, len + text.len);
}

struct worker_offset offset_metadata_decode(const struct offset_row *row)
{
    if (row == NULL) {
        return (struct worker_offset){.offset = 0, .time_ms = -1, .text = SPAN_EMPTY};
    }

    /* Any client may have written the metadata. Unless it has exactly this form, it is all text. */
    struct span text = offset_row_metadata(row);
    struct worker_offset entry = {.offset = max(row->offset, 0), .time_ms = -1, .text = text};
    if (text.len <= MARK_BYTES || memcmp(text.data, "ts=", MARK_BYTES) != 0) {
        return entry;
    }

    struct span rest = span_of(text.data + MARK_BYTES, text.len - MARK_BYTES);
    int64_t time_ms = decimal_take(&rest);
    bool is_delimited = rest.len == 0 || rest.data[0] == ' ';
    if (time_ms >= 0 && is_delimited) {
        entry.time_ms = time_ms;
        entry.text = rest.len == 0 ? rest : span_of(rest.data + 1, rest.len - 1);
    }
    return entry;
}
