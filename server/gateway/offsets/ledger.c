#include "server/gateway/offsets/ledger.h"

#include <inttypes.h>
#include <stdio.h>

static struct span join(struct arena *arena, struct span head, struct span rest)
{
    uint8_t *bytes = arena_alloc(arena, head.len + rest.len);
    memcpy(bytes, head.data, head.len);
    if (rest.len > 0) {
        memcpy(bytes + head.len, rest.data, rest.len);
    }
    return span_of(bytes, head.len + rest.len);
}

static bool begins_with(struct span text, struct span head)
{
    return text.len >= head.len && memcmp(text.data, head.data, head.len) == 0;
}

static struct span tag_of(char text[static LEDGER_TAG_BYTES + 1], uint64_t series)
{
    snprintf(text, LEDGER_TAG_BYTES + 1, "%0*" PRIx64, LEDGER_TAG_BYTES,
             series & ((UINT64_C(1) << OFFSET_SERIES_BITS) - 1));
    return span_of(text, LEDGER_TAG_BYTES);
}

struct span ledger_name(struct arena *arena, struct span group)
{
    return join(arena, LEDGER_PREFIX, group);
}

struct span ledger_tag(struct arena *arena, uint64_t series, struct span metadata)
{
    char text[LEDGER_TAG_BYTES + 1];
    return join(arena, tag_of(text, series), metadata);
}

void ledger_untag(struct record_offset *offset, uint64_t series)
{
    char text[LEDGER_TAG_BYTES + 1];
    struct span tagged = offset->metadata;
    if (begins_with(tagged, tag_of(text, series))) {
        offset->metadata = span_of(tagged.data + LEDGER_TAG_BYTES, tagged.len - LEDGER_TAG_BYTES);
    } else {
        offset->offset = -1;
        offset->leader_epoch = -1;
        offset->metadata = SPAN_EMPTY;
    }
}
