/* Splits text at a separator. All results borrow from the argument. */
#ifndef RPC_BASE_SPAN_SPLIT_H
#define RPC_BASE_SPAN_SPLIT_H

#include "rpc/base/span.h"

/* The index of the first [separator], or the length of [text] if there is none. */
static inline size_t span_len_before(struct span text, char separator)
{
    if (text.len == 0) {
        return 0;
    }
    const uint8_t *found = memchr(text.data, separator, text.len);
    return found == NULL ? text.len : (size_t)(found - text.data);
}

/* Returns the text before the first [separator], and leaves the text after it in [rest]. Without a
 * separator, returns everything and leaves [rest] empty. */
static inline struct span span_take_until(struct span *rest, char separator)
{
    struct span head = span_of(rest->data, span_len_before(*rest, separator));
    size_t taken = head.len < rest->len ? head.len + 1 : head.len;
    if (taken > 0) {
        *rest = span_of(rest->data + taken, rest->len - taken);
    }
    return head;
}

#endif
