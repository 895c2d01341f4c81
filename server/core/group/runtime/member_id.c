#include "server/core/group/runtime/member_id.h"

#include "rpc/base/minmax.h"
#include "server/core/limits.h"

enum { UUID_BYTES = 16, UUID_CHARS = 36 };

/* Version 4, variant 1 (RFC 4122 4.4). */
static void format_uuid(const uint8_t entropy[UUID_BYTES], uint8_t *out)
{
    static const char digits[] = "0123456789abcdef";
    static const bool follows_dash[UUID_BYTES] = {[4] = true, [6] = true, [8] = true, [10] = true};
    enum { VERSION_AT = 6, VARIANT_AT = 8 };
    for (int i = 0; i < UUID_BYTES; i++) {
        uint8_t byte = entropy[i];
        if (i == VERSION_AT) {
            byte = (uint8_t)((byte & 0x0f) | 0x40);
        } else if (i == VARIANT_AT) {
            byte = (uint8_t)((byte & 0x3f) | 0x80);
        }
        if (follows_dash[i]) {
            *out++ = '-';
        }
        *out++ = (uint8_t)digits[byte >> 4];
        *out++ = (uint8_t)digits[byte & 15];
    }
}

struct span member_id_make(struct request *req, struct span prefix)
{
    size_t len = min(prefix.len, LIMIT_CLIENT_ID_BYTES);
    uint8_t *id = arena_alloc(req->arena, len + 1 + UUID_CHARS);
    if (len > 0) {
        memcpy(id, prefix.data, len);
    }
    id[len] = '-';
    format_uuid(req->entropy, id + len + 1);
    return span_of(id, len + 1 + UUID_CHARS);
}
