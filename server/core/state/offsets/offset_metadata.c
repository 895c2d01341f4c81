#include "server/core/state/offsets/offset_metadata.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/decimal.h"

/* [replicated] */
enum {
    MARK_BYTES = 3,  /* "ts=" */
    HEAD_BYTES = 32, /* enough for the mark, the time and a space */
};

static struct span without_time(struct arena *arena, struct span text)
{
    bool is_ambiguous = offset_metadata_decode(text).text.len != text.len;
    if (!is_ambiguous) {
        return text;
    }
    struct span head = SPAN_LITERAL(OFFSET_METADATA_NO_TIME);
    char *metadata = arena_alloc_raw(arena, head.len + text.len);
    memcpy(metadata, head.data, head.len);
    memcpy(metadata + head.len, text.data, text.len);
    return span_of(metadata, head.len + text.len);
}

struct span offset_metadata_encode(struct arena *arena, int64_t time_ms, struct span text)
{
    if (span_is_null(text)) {
        text = SPAN_EMPTY;
    }
    if (time_ms < 0) {
        return without_time(arena, text);
    }
    char *metadata = arena_alloc_raw(arena, HEAD_BYTES + text.len);
    const char *separator = text.len > 0 ? " " : "";
    size_t len = (size_t)snprintf(metadata, HEAD_BYTES, "ts=%" PRId64 "%s", time_ms, separator);
    memcpy(metadata + len, text.data, text.len);
    return span_of(metadata, len + text.len);
}

struct offset_metadata offset_metadata_decode(struct span metadata)
{
    /* Any client may have written the metadata. Unless it has exactly this form, it is all text. */
    struct offset_metadata decoded = {.time_ms = -1, .text = metadata};
    if (metadata.len <= MARK_BYTES || memcmp(metadata.data, "ts=", MARK_BYTES) != 0) {
        return decoded;
    }

    struct span head = SPAN_LITERAL(OFFSET_METADATA_NO_TIME);
    if (metadata.len > head.len && memcmp(metadata.data, head.data, head.len) == 0) {
        decoded.text = span_of(metadata.data + head.len, metadata.len - head.len);
        return decoded;
    }

    struct span rest = span_of(metadata.data + MARK_BYTES, metadata.len - MARK_BYTES);
    int64_t time_ms = decimal_take(&rest);
    bool is_delimited = rest.len == 0 || rest.data[0] == ' ';
    if (time_ms >= 0 && is_delimited) {
        decoded.time_ms = time_ms;
        decoded.text = rest.len == 0 ? rest : span_of(rest.data + 1, rest.len - 1);
    }
    return decoded;
}
