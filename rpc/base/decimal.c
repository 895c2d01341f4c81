#include "rpc/base/decimal.h"

#include <stdckdint.h>

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

int64_t decimal_take(struct span *text)
{
    int64_t value = 0;
    size_t len = 0;
    for (; len < text->len && is_digit(text->data[len]); len++) {
        if (ckd_mul(&value, value, 10)) {
            return -1;
        }
        if (ckd_add(&value, value, text->data[len] - '0')) {
            return -1;
        }
    }
    if (len == 0) {
        return -1;
    }
    *text = span_of(text->data + len, text->len - len);
    return value;
}

int64_t decimal_parse(struct span text, int64_t limit)
{
    int64_t value = decimal_take(&text);
    if (text.len > 0 || value > limit) {
        return -1;
    }
    return value;
}
