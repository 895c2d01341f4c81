#include "rpc/base/utf8.h"

size_t utf8_sequence_len(const uint8_t *at, size_t left)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t len = at[0] < 0x80 ? 1 : at[0] < 0xc0 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    if (len <= 1) {
        return len;
    }
    if (len > left || at[0] > 0xf4) {
        return 0;
    }
    uint32_t code = at[0] & (0x7fU >> len);
    for (size_t i = 1; i < len; i++) {
        if ((at[i] & 0xc0) != 0x80) {
            return 0;
        }
        code = code << 6 | (at[i] & 0x3fU);
    }
    bool is_good = code >= least[len] && code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
    return is_good ? len : 0;
}

bool utf8_is_valid(struct span text)
{
    for (size_t at = 0; at < text.len;) {
        size_t len = utf8_sequence_len(text.data + at, text.len - at);
        if (len == 0) {
            return false;
        }
        at += len;
    }
    return true;
}
