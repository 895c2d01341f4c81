#include "server/core/live/member_id.h"

#include "server/core/limits.h"
#include "server/core/store/uuid_text.h"

/* Version 4, variant 1 (RFC 4122 4.4). */
static void format_uuid(const uint8_t entropy[UUID_PACKED_BYTES], uint8_t *out)
{
    uint8_t uuid[UUID_PACKED_BYTES];
    memcpy(uuid, entropy, sizeof uuid);
    uuid[6] = (uint8_t)((uuid[6] & 0x0f) | 0x40);
    uuid[8] = (uint8_t)((uuid[8] & 0x3f) | 0x80);
    uuid_text_write(uuid, out);
}

struct span member_id_make(struct call *call, struct span prefix)
{
    size_t len = prefix.len < LIMIT_CLIENT_ID_BYTES ? prefix.len : LIMIT_CLIENT_ID_BYTES;
    uint8_t *id = arena_alloc(call->arena, len + 1 + UUID_TEXT_BYTES);
    if (len > 0) {
        memcpy(id, prefix.data, len);
    }
    id[len] = '-';
    format_uuid(call->entropy, id + len + 1);
    return span_of(id, len + 1 + UUID_TEXT_BYTES);
}
