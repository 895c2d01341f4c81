#include "server/gateway/proxy/response_tail.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/api.h"
#include "server/gateway/rewrite/routes.h"

/* Opcodes that describe a response's layout. A smaller value n skips n bytes. */
enum {
    NUMBER = 100, /* a varint */
    SIZED,        /* a varint n, then n bytes */
    COMPACT,      /* a varint n, then n - 1 bytes */
    COUNTED,      /* a varint n, then n repetitions up to the matching NEXT */
    ARRAY,        /* like COUNTED, with n - 1 repetitions */
    NEXT,
    STOP
};
#define TAGS COUNTED, NUMBER, SIZED, NEXT

/* clang-format off */
static const uint8_t fetch[] = {
    4, TAGS, 10,                    /* header; throttle, error, session */
    ARRAY, 16,                      /* topic */
        ARRAY, 30,                  /* partition, error, three offsets */
            ARRAY, 16, TAGS, NEXT,  /* aborted transactions */
            4, COMPACT,             /* preferred replica, records */
        TAGS, NEXT,
    TAGS, NEXT,
    STOP};

#define PRODUCE(topic) {                                                         \
    4, TAGS,                                /* header */                         \
    ARRAY, topic,                                                                \
        ARRAY, 30,                          /* partition, error, three numbers */\
            ARRAY, 4, COMPACT, TAGS, NEXT,  /* errors of batches */              \
            COMPACT,                        /* message */                        \
        TAGS, NEXT,                                                              \
    TAGS, NEXT,                                                                  \
    4, STOP}                                /* throttle */

static const uint8_t share_fetch[] = {
    4, TAGS, 6, COMPACT, 4,                 /* header; throttle, error, message, lock timeout */
    ARRAY, 16,                              /* topic */
        ARRAY, 6, COMPACT, 2, COMPACT,      /* partition, two errors with messages */
            8, TAGS, COMPACT,               /* leader, records */
            ARRAY, 18, TAGS, NEXT,          /* acquired records */
        TAGS, NEXT,
    TAGS, NEXT,
    STOP};

#define SHARE_ACKNOWLEDGE(lock_timeout) {                                           \
    4, TAGS, 6, COMPACT, lock_timeout,      /* header; throttle, error, message */  \
    ARRAY, 16,                              /* topic */                             \
        ARRAY, 6, COMPACT, 8, TAGS,         /* partition, error, message, leader */ \
        TAGS, NEXT,                                                                 \
    TAGS, NEXT,                                                                     \
    STOP}
/* clang-format on */
static const uint8_t share_acknowledge_v1[] = SHARE_ACKNOWLEDGE(0);
static const uint8_t share_acknowledge[] = SHARE_ACKNOWLEDGE(4);
static const uint8_t produce_by_name[] = PRODUCE(COMPACT);
static const uint8_t produce_by_id[] = PRODUCE(16);

enum { TAG_NODE_ENDPOINTS = 0, TAG_UNKNOWN = 127, TAG_UNKNOWN_LONG = 16383 };

static bool is_share(int key)
{
    return key == ROUTE_KEY_ShareFetch || key == ROUTE_KEY_ShareAcknowledge;
}

static const uint8_t *layout_of(int key, int version)
{
    switch (key) {
        case API_Produce:
            return version < 13 ? produce_by_name : produce_by_id;
        case API_Fetch:
            return fetch;
        case ROUTE_KEY_ShareFetch:
            return share_fetch;
        default:
            return version < 2 ? share_acknowledge_v1 : share_acknowledge;
    }
}

bool response_tail_exists(int key, int version)
{
    switch (key) {
        case API_Produce:
            return version >= 10;
        case API_Fetch:
            return version >= 16;
        default:
            return is_share(key);
    }
}

/* ---- Scanning ---- */

/* Moves past the NEXT that ends an empty list. */
static void skip_list(struct response_tail *tail)
{
    for (int open = 1; open > 0; tail->step++) {
        if (*tail->step == ARRAY || *tail->step == COUNTED) {
            open++;
        } else if (*tail->step == NEXT) {
            open--;
        }
    }
}

static void begin_list(struct response_tail *tail, uint32_t count)
{
    if (count == 0) {
        skip_list(tail);
        return;
    }
    ensure(tail->depth < RESPONSE_TAIL_DEPTH);
    tail->lists[tail->depth].first_step = tail->step;
    tail->lists[tail->depth].left = count;
    tail->depth++;
}

/* Goes back for the list's next element, or leaves the list after the last. */
static void end_element(struct response_tail *tail)
{
    int innermost = tail->depth - 1;
    tail->lists[innermost].left--;
    if (tail->lists[innermost].left > 0) {
        tail->step = tail->lists[innermost].first_step;
    } else {
        tail->depth--;
        tail->step++;
    }
}

/* Executes opcodes until one needs input. */
static void advance(struct response_tail *tail)
{
    while (tail->state == RESPONSE_TAIL_SCANNING && tail->skippable == 0) {
        if (*tail->step < NUMBER) {
            tail->skippable = *tail->step++;
        } else if (*tail->step == STOP) {
            tail->state = RESPONSE_TAIL_FOUND;
        } else if (*tail->step == NEXT) {
            end_element(tail);
        } else {
            break; /* all other opcodes begin with a varint */
        }
    }
    if (tail->skippable >= tail->left) { /* the tail has at least one byte */
        tail->state = RESPONSE_TAIL_INVALID;
        tail->skippable = 0;
    }
}

static void take_number(struct response_tail *tail, uint32_t number)
{
    uint8_t step = *tail->step++;
    /* A compact length is one too high, and 0 means null. */
    bool is_compact = step == COMPACT || step == ARRAY;
    if (is_compact && number > 0) {
        number--;
    }
    if (step == SIZED || step == COMPACT) {
        tail->skippable = number;
    } else if (step == COUNTED || step == ARRAY) {
        begin_list(tail, number);
    }
}

/* Adds a byte to the current varint, which may be split between two reads. */
static void take_byte(struct response_tail *tail, uint8_t byte)
{
    tail->left--;
    bool exceeds_32_bits = tail->shift == 28 && byte > 0x0f;
    if (exceeds_32_bits) {
        tail->state = RESPONSE_TAIL_INVALID;
        return;
    }
    tail->number |= (uint32_t)(byte & 0x7f) << tail->shift;
    tail->shift += 7;
    if (byte < 0x80) {
        take_number(tail, tail->number);
        tail->number = 0;
        tail->shift = 0;
    }
    advance(tail);
}

void response_tail_begin(struct response_tail *tail, int key, int version, uint32_t len)
{
    *tail = (struct response_tail){.left = len, .key = key, .step = layout_of(key, version)};
    advance(tail);
}

void response_tail_skip(struct response_tail *tail, size_t len)
{
    ensure(len <= tail->skippable);
    tail->skippable -= (uint32_t)len;
    tail->left -= (uint32_t)len;
    advance(tail);
}

size_t response_tail_scan(struct response_tail *tail, struct span bytes)
{
    size_t at = 0;
    while (tail->state == RESPONSE_TAIL_SCANNING && at < bytes.len) {
        size_t len = min(bytes.len - at, tail->skippable);
        if (len > 0) {
            response_tail_skip(tail, len);
            at += len;
        } else {
            take_byte(tail, bytes.data[at++]);
        }
    }
    return at;
}

/* ---- Rewriting ---- */

static struct span read_field(struct reader *reader, uint32_t *tag)
{
    *tag = reader_uvarint32(reader);
    size_t len = reader_uvarint32(reader);
    const uint8_t *bytes = reader_take(reader, len);
    return bytes == NULL ? SPAN_EMPTY : span_of(bytes, len);
}

static void skip_fields(struct reader *reader)
{
    for (uint32_t n = reader_uvarint32(reader); n > 0 && !reader_is_failed(reader); n--) {
        uint32_t tag;
        read_field(reader, &tag);
    }
}

/* Appends the elements of the new list, and counts them. */
static void map_brokers(struct reader *reader,
                        response_tail_mapper *mapper,
                        const void *ctx,
                        struct buf *list,
                        size_t *count)
{
    for (uint32_t n = reader_uvarint32(reader); n > 1 && !reader_is_failed(reader); n--) {
        int32_t id = (int32_t)reader_be32(reader);
        struct span host = reader_span(reader);
        int32_t port = (int32_t)reader_be32(reader);
        struct span rack = reader_span(reader);
        skip_fields(reader);
        if (mapper(ctx, id, &host, &port)) {
            buf_put_be32(list, (uint32_t)id);
            buf_put_span(list, host);
            buf_put_be32(list, (uint32_t)port);
            buf_put_span(list, rack);
            buf_put_u8(list, 0); /* no tagged fields */
            ++*count;
        }
    }
}

static size_t varint_bytes(size_t number)
{
    size_t bytes = 1;
    while (number >= 0x80) {
        number >>= 7;
        bytes++;
    }
    return bytes;
}

bool response_tail_rewrite(int key,
                           struct span bytes,
                           response_tail_mapper *mapper,
                           const void *ctx,
                           struct buf *out)
{
    struct reader reader = reader_of(bytes);
    struct buf list = BUF_EMPTY;
    size_t count = 0;

    /* In the share APIs, NodeEndpoints is an ordinary field before the tagged ones. */
    if (is_share(key)) {
        map_brokers(&reader, mapper, ctx, &list, &count);
        buf_put_uvarint(out, count + 1);
        buf_append(out, list.data, list.len);
    }

    for (uint32_t n = reader_uvarint32(&reader); n > 0 && !reader_is_failed(&reader); n--) {
        uint32_t tag;
        struct span value = read_field(&reader, &tag);
        struct reader field = reader_of(value);
        if (tag == TAG_NODE_ENDPOINTS && !is_share(key)) {
            map_brokers(&field, mapper, ctx, &list, &count);
            if (reader_is_failed(&field) || reader_left(&field) > 0) {
                reader_fail(&reader);
            }
        }
    }
    bool has_field = count > 0 && !is_share(key);
    buf_put_u8(out, has_field ? 1 : 0); /* the number of tagged fields */
    if (has_field) {
        buf_put_uvarint(out, TAG_NODE_ENDPOINTS);
        buf_put_uvarint(out, varint_bytes(count + 1) + list.len);
        buf_put_uvarint(out, count + 1);
        buf_append(out, list.data, list.len);
    }
    buf_close(&list);
    return !reader_is_failed(&reader) && reader_left(&reader) == 0;
}

/* Appends exactly [len] bytes: a count of 1, and a field of zeros with this tag. Returns false if
 * no such field has that size. */
static bool append_padding(uint32_t tag, size_t len, struct buf *out)
{
    enum { COUNT_BYTES = 1, SIZE_BYTES_MAX = 5 };
    /* The field's size is a varint, whose own length depends on it. So each length is tried. */
    for (size_t size_bytes = 1; size_bytes <= SIZE_BYTES_MAX; size_bytes++) {
        size_t head = COUNT_BYTES + varint_bytes(tag) + size_bytes;
        if (head > len) {
            return false;
        }
        size_t zeros = len - head;
        if (varint_bytes(zeros) == size_bytes) {
            buf_put_u8(out, 1);
            buf_put_uvarint(out, tag);
            buf_put_uvarint(out, zeros);
            uint8_t *padding = buf_reserve(out, zeros);
            memset(padding, 0, zeros);
            out->len += zeros;
            return true;
        }
    }
    return false;
}

bool response_tail_blank(int key, size_t len, struct buf *out)
{
    if (is_share(key) && len > 0) {
        buf_put_u8(out, 1); /* an empty array */
        len--;
    }
    if (len == 1) {
        buf_put_u8(out, 0); /* no tagged fields */
        return true;
    }
    if (append_padding(TAG_UNKNOWN, len, out)) {
        return true;
    }
    /* Some total sizes are skipped where the length varint grows. The two-byte tag covers them. */
    return append_padding(TAG_UNKNOWN_LONG, len, out);
}
