#include "rpc/base/decimal.h"

int64_t decimal_take(struct span *text)
{
    int64_t value = 0;
    size_t len = 0;
    for (; len < text->len && text->data[len] >= '0' && text->data[len] <= '9'; len++) {
        if (__builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, text->data[len] - '0', &value)) {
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
    return text.len == 0 && value <= limit ? value : -1;
}
