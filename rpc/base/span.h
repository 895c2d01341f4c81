/* Borrowed bytes. A span does not own its bytes and must not be used after they are freed. Spans in
 * decoded messages borrow from the frame, spans in records from the batch. The owner of bytes is a
 * struct buf (base/buf.h) or an arena (base/arena.h). */
#ifndef RPC_BASE_SPAN_H
#define RPC_BASE_SPAN_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* data == NULL is Kafka's null. An empty span has len == 0, but data != NULL. */
struct span {
    const uint8_t *data;
    size_t len;
};

#define SPAN_LITERAL(text) ((struct span){(const uint8_t *)("" text), sizeof(text) - 1})
#define SPAN_NULL ((struct span){NULL, 0})
#define SPAN_EMPTY SPAN_LITERAL("")

static inline struct span span_of(const void *data, size_t len)
{
    return (struct span){(const uint8_t *)data, len};
}

/* Makes a span of a C string. NULL gives the null span. */
static inline struct span span_from_cstr(const char *text)
{
    return (struct span){(const uint8_t *)text, text == NULL ? 0 : strlen(text)};
}

static inline bool span_is_null(struct span s)
{
    return s.data == NULL;
}

/* True for null, too. */
static inline bool span_is_empty(struct span s)
{
    return s.len == 0;
}

/* memcpy() for loops over many names, most of which are too short to be worth a call. */
static inline void span_copy(uint8_t *to, struct span s)
{
    if (s.len > 16) {
        memcpy(to, s.data, s.len);
    } else if (s.len >= 8) {
        /* Two overlapping copies of a constant size, which the compiler inlines. */
        memcpy(to, s.data, 8);
        memcpy(to + s.len - 8, s.data + s.len - 8, 8);
    } else if (s.len >= 4) {
        memcpy(to, s.data, 4);
        memcpy(to + s.len - 4, s.data + s.len - 4, 4);
    } else {
        for (size_t i = 0; i < s.len; i++) {
            to[i] = s.data[i];
        }
    }
}

/* Null only equals null. */
static inline bool span_equal(struct span a, struct span b)
{
    if (span_is_null(a) != span_is_null(b) || a.len != b.len) {
        return false;
    }
    return a.len == 0 || memcmp(a.data, b.data, a.len) == 0;
}

/* Orders by bytes; a prefix comes before the longer span. Null counts as empty. */
static inline int span_compare(struct span a, struct span b)
{
    size_t common = a.len < b.len ? a.len : b.len;
    if (common > 0) {
        int order = memcmp(a.data, b.data, common);
        if (order != 0) {
            return order;
        }
    }
    if (a.len == b.len) {
        return 0;
    }
    return a.len < b.len ? -1 : 1;
}

#endif
