/* yyjson cannot yield while it reads, so its part of the work is kept short:
 *
 *   1. check_text() applies the limits that bound the work of the next steps.
 *   2. yyjson checks the syntax and decodes the strings. It leaves numbers as text, since a crafted
 *      fraction takes microseconds to round.
 *   3. check_value() converts the numbers, and applies the other limits and the rules for keys. */
#include "server/http/json/json_body.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/http/exchange.h"
#include "server/http/limits.h"

enum {
    PAGE_BYTES = 4096,
    UTF8_LEAD_MIN = 0xc0, /* of the first byte of a non-ASCII character */
};

struct body_parser {
    struct exchange *exchange;
    bool is_sync; /* HTTP_SYNC_JSON_VALUES applies instead of HTTP_JSON_ITEMS */
    char *error;
};

/* Always returns false, for the caller to pass on. */
__attribute__((format(printf, 2, 3))) static bool reject(const struct body_parser *parser,
                                                         const char *format,
                                                         ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(parser->error, JSON_BODY_ERROR_BYTES, format, arguments);
    va_end(arguments);
    return false;
}

/* ---- The text ---- */

struct scan {
    bool is_in_string;
    bool is_escaped; /* the previous byte began an escape sequence */
    int values;      /* commas, arrays and objects so far */
    int slow_characters;
    size_t value_bytes; /* of the current string or number */
};

static void scan_byte(struct scan *scan, uint8_t ch)
{
    if (ch == '"' && !scan->is_escaped) {
        scan->is_in_string = !scan->is_in_string;
    } else if (scan->is_in_string) {
        scan->is_escaped = ch == '\\' && !scan->is_escaped;
        scan->value_bytes++;
        if (scan->is_escaped || ch >= UTF8_LEAD_MIN) {
            scan->slow_characters++;
        }
    } else if (ch == '[' || ch == '{' || ch == ',') {
        scan->values++;
        scan->value_bytes = 0;
    } else if (ch == ':' || ch <= ' ') {
        scan->value_bytes = 0;
    } else if (ch != ']' && ch != '}') {
        scan->value_bytes++;
    }
}

/* Invalid JSON may pass this check, since yyjson stops at the first error. */
static bool check_text(const struct body_parser *parser, struct span text)
{
    /* All that is counted takes at least a byte, so a short text is within the lowest limit. */
    static_assert(HTTP_SYNC_JSON_VALUES <= HTTP_JSON_VALUE_BYTES &&
                      HTTP_SYNC_JSON_VALUES <= HTTP_JSON_SLOW_CHARACTERS,
                  "the lowest limit");
    if (text.len <= HTTP_SYNC_JSON_VALUES) {
        return true;
    }

    struct scan scan = {0};
    for (size_t i = 0; i < text.len; i++) {
        if (i % YIELD_STEP_BYTES == 0) {
            yield_step(parser->exchange->yield, YIELD_STEP_BYTES);
        }
        scan_byte(&scan, text.data[i]);
        if (parser->is_sync && scan.values > HTTP_SYNC_JSON_VALUES) {
            return reject(parser,
                          "it is longer than a list of %d names or %d stream shards; fewer fit if "
                          "they have requirements",
                          LIMIT_SYNC_NAMES, LIMIT_SYNC_STREAM_SHARDS);
        }
        if (scan.slow_characters > HTTP_JSON_SLOW_CHARACTERS) {
            return reject(parser, "it has more than %d escapes and non-ASCII characters",
                          HTTP_JSON_SLOW_CHARACTERS);
        }
        if (scan.value_bytes > HTTP_JSON_VALUE_BYTES) {
            return reject(parser, "a string or a number has more than %d bytes",
                          HTTP_JSON_VALUE_BYTES);
        }
    }
    return true;
}

/* ---- yyjson's allocator ---- */

/* Returns NULL if the port has no memory left, which stops yyjson. */
static void *allocate(void *ctx, size_t size)
{
    struct exchange *exchange = ctx;
    yield_step(exchange->yield, size); /* first, so that a queued task holds no memory */
    uint8_t *memory = arena_alloc_raw(&exchange->json_arena, size);
    if (!exchange_charge(exchange)) {
        return NULL;
    }
    /* Page faults take longer than parsing, so cause them here, where the task can yield. */
    for (size_t at = PAGE_BYTES; at < size; at += PAGE_BYTES) {
        memory[at] = 0;
        yield_step(exchange->yield, PAGE_BYTES);
    }
    return memory;
}

static void *reallocate(void *ctx, void *old, size_t old_size, size_t size)
{
    struct exchange *exchange = ctx;
    uint8_t *memory = allocate(exchange, size);
    if (memory == NULL) {
        return NULL;
    }
    size_t kept = min(old_size, size);
    for (size_t at = 0; at < kept; at += PAGE_BYTES) {
        size_t len = min(kept - at, PAGE_BYTES);
        memcpy(memory + at, (const uint8_t *)old + at, len);
        yield_step(exchange->yield, len);
    }
    return memory;
}

static void release(void *ctx, void *memory)
{
    (void)ctx;
    (void)memory; /* it is freed with the arena */
}

/* ---- The values ---- */

/* [value] is the text of a valid JSON number, followed by NUL. */
static bool convert_number(const struct body_parser *parser, yyjson_val *value)
{
    const char *text = yyjson_get_raw(value);
    size_t len = yyjson_get_len(value);
    /* Nearly all numbers are offsets and epochs, and strtoll() costs twice as much. */
    int64_t natural = decimal_parse(span_of(text, len), INT64_MAX);
    if (natural >= 0) {
        yyjson_set_sint(value, natural);
        return true;
    }

    yield_steps(parser->exchange->yield, (int64_t)len);
    bool is_integer = strpbrk(text, ".eE") == NULL;
    bool is_in_range;
    if (is_integer) {
        errno = 0;
        yyjson_set_sint(value, strtoll(text, NULL, 10));
        is_in_range = errno == 0;
    } else {
        double real = strtod(text, NULL);
        yyjson_set_real(value, real);
        is_in_range = isfinite(real);
    }
    if (!is_in_range) {
        return reject(parser, "the number %.60s is out of range", text);
    }
    return true;
}

/* The keys of one object, in a hash table with linear probing that is at most half full. */
struct key_set {
    yyjson_val **slots;
    size_t slots_count;
};

static bool add_key(const struct body_parser *parser, struct key_set *keys, yyjson_val *key)
{
    struct span text = json_body_text(key);
    const char *name = yyjson_get_str(key);
    yield_step(parser->exchange->yield, text.len);
    if (strlen(name) < text.len) {
        return reject(parser, "a key has a NUL character after \"%.60s\"", name);
    }

    size_t at = key_hash(text) % keys->slots_count;
    while (keys->slots[at] != NULL) {
        if (span_equal(json_body_text(keys->slots[at]), text)) {
            return reject(parser, "duplicate key \"%.60s\"", name);
        }
        at = (at + 1) % keys->slots_count;
    }
    keys->slots[at] = key;
    return true;
}

static bool check_value(const struct body_parser *parser, yyjson_val *value, int depth);

static bool check_object(const struct body_parser *parser, yyjson_val *object, int depth)
{
    struct exchange *exchange = parser->exchange;
    struct key_set keys = {.slots_count = 2 * yyjson_obj_size(object)};
    keys.slots = arena_alloc_yielding(&exchange->json_arena,
                                      keys.slots_count * sizeof(yyjson_val *), exchange->yield);

    yyjson_obj_iter members = yyjson_obj_iter_with(object);
    while (yyjson_obj_iter_has_next(&members)) {
        yyjson_val *key = yyjson_obj_iter_next(&members);
        if (!add_key(parser, &keys, key)) {
            return false;
        }
        if (!check_value(parser, yyjson_obj_iter_get_val(key), depth + 1)) {
            return false;
        }
    }
    return true;
}

static bool check_array(const struct body_parser *parser, yyjson_val *array, int depth)
{
    yyjson_arr_iter items = yyjson_arr_iter_with(array);
    while (yyjson_arr_iter_has_next(&items)) {
        yield_steps(parser->exchange->yield, 1);
        if (!check_value(parser, yyjson_arr_iter_next(&items), depth + 1)) {
            return false;
        }
    }
    return true;
}

/* [depth]: the number of arrays and objects around the value. */
static bool check_value(const struct body_parser *parser, yyjson_val *value, int depth)
{
    if (yyjson_is_raw(value)) {
        return convert_number(parser, value);
    }
    if (!yyjson_is_ctn(value)) {
        return true;
    }

    if (depth == HTTP_JSON_DEPTH) {
        return reject(parser, "its depth is more than %d arrays and objects", HTTP_JSON_DEPTH);
    }
    if (!parser->is_sync && yyjson_get_len(value) > HTTP_JSON_ITEMS) {
        return reject(parser, "an array or an object has more than %d items", HTTP_JSON_ITEMS);
    }
    if (yyjson_is_arr(value)) {
        return check_array(parser, value, depth);
    }
    return check_object(parser, value, depth);
}

yyjson_val *json_body_parse(struct exchange *exchange, char error[JSON_BODY_ERROR_BYTES])
{
    struct body_parser parser = {exchange, exchange->route->kind == ROUTE_SYNC, error};
    struct span text = exchange->body.len == 0 ? SPAN_LITERAL("{}") : buf_span(&exchange->body);
    if (!check_text(&parser, text)) {
        return NULL;
    }

    /* Without YYJSON_READ_INSITU, yyjson does not write to its input. */
    char *input = (char *)(uintptr_t)text.data;
    yyjson_alc allocator = {allocate, reallocate, release, exchange};
    yyjson_read_err failure;
    yyjson_doc *document =
        yyjson_read_opts(input, text.len, YYJSON_READ_NUMBER_AS_RAW, &allocator, &failure);
    if (document == NULL) {
        /* No yield may follow, or the caller might no longer see that memory was the cause. */
        reject(&parser, "%s, after %zu bytes", failure.msg, failure.pos);
        return NULL;
    }

    yield_step(exchange->yield, text.len);
    yyjson_val *root = yyjson_doc_get_root(document);
    if (!check_value(&parser, root, 0)) {
        return NULL;
    }
    return root;
}
