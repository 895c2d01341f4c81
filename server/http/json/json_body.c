#include "server/http/json/json_body.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/core/limits.h"
#include "server/http/exchange.h"
#include "server/http/limits.h"

/* To parse so many bytes takes about as long as other steps. */
enum { STEP_BYTES = 2 };

/* Where the library allocates; NULL: on the heap. */
static _Thread_local struct arena *current;

static void *allocate(size_t size)
{
    return current != NULL ? arena_alloc_raw(current, size) : malloc(size);
}

static void release(void *memory)
{
    if (current == NULL) {
        free(memory);
    }
}

__attribute__((constructor)) static void install_allocator(void)
{
    json_set_alloc_funcs(allocate, release);
}

static bool reject(json_error_t *error, const char *what, int max, const char *unit)
{
    snprintf(error->text, sizeof error->text, "%s more than %d %s", what, max, unit);
    return false;
}

/* The position of is_within_limits() in the structure of a text. */
struct scan {
    int depth;
    int commas[HTTP_JSON_DEPTH + 1]; /* of each open array or object, by depth */
    bool is_sync;                    /* [values] is limited instead of [commas] */
    int values;                      /* commas, arrays and objects so far */
    size_t value_bytes;              /* of the current string or number */
};

/* Counts a byte that is not part of a string. Returns false if it exceeds a limit. */
static bool scan_outside_string(struct scan *scan, uint8_t ch, json_error_t *error)
{
    if (ch == '[' || ch == '{' || ch == ',') {
        scan->values++;
    }
    if (scan->is_sync && scan->values > HTTP_SYNC_JSON_VALUES) {
        snprintf(error->text, sizeof error->text,
                 "it is longer than a list of %d names or %d stream shards", LIMIT_SYNC_NAMES,
                 LIMIT_SYNC_STREAM_SHARDS);
        return false;
    }

    if (ch == '[' || ch == '{') {
        if (scan->depth == HTTP_JSON_DEPTH) {
            return reject(error, "its depth is", HTTP_JSON_DEPTH, "arrays and objects");
        }
        scan->depth++;
        scan->commas[scan->depth] = 0;
    } else if (ch == ']' || ch == '}') {
        if (scan->depth > 0) {
            scan->depth--;
        }
    } else if (ch == ',') {
        scan->commas[scan->depth]++;
        if (!scan->is_sync && scan->commas[scan->depth] == HTTP_JSON_ITEMS) {
            return reject(error, "an array or an object has", HTTP_JSON_ITEMS, "items");
        }
        scan->value_bytes = 0;
    } else if (ch == ':' || ch <= ' ') {
        scan->value_bytes = 0;
    } else {
        scan->value_bytes++;
    }
    return true;
}

/* Jansson's depth limit is too high for the stack of a task, and it has no other limits. Invalid
 * JSON may pass this check, since Jansson stops at the first error. */
static bool is_within_limits(const struct exchange *exchange, struct span text, json_error_t *error)
{
    struct scan scan = {.is_sync = exchange->route->kind == ROUTE_SYNC};
    bool is_in_string = false;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        /* Two adjacent positions count, because an escape sequence can skip one of them. */
        bool counts_step = i % YIELD_STEP_BYTES < 2;
        yield_steps(exchange->yield, counts_step ? 1 : 0);

        if (ch == '"') {
            is_in_string = !is_in_string;
        } else if (is_in_string && ch == '\\') {
            i++; /* the escaped byte may be a quote */
            scan.value_bytes += 2;
        } else if (is_in_string) {
            scan.value_bytes++;
        } else if (!scan_outside_string(&scan, ch, error)) {
            return false;
        }
        if (scan.value_bytes > HTTP_JSON_VALUE_BYTES) {
            return reject(error, "a string or a number has", HTTP_JSON_VALUE_BYTES, "bytes");
        }
    }
    return true;
}

struct input {
    struct span rest;
    struct exchange *exchange;
};

static size_t read_more(void *to, size_t max, void *ctx)
{
    struct input *input = ctx;
    size_t len = min(input->rest.len, max);

    /* Other code uses Jansson while this task yields, and must not allocate in this arena. */
    current = NULL;
    yield_steps(input->exchange->yield, (int64_t)len / STEP_BYTES);
    current = &input->exchange->json_arena;

    /* Ending the input stops the parser. */
    if (!exchange_charge(input->exchange)) {
        return 0;
    }
    memcpy(to, input->rest.data, len);
    input->rest = span_of(input->rest.data + len, input->rest.len - len);
    return len;
}

json_t *json_body_parse(struct exchange *exchange, json_error_t *error)
{
    struct span text = exchange->body.len == 0 ? SPAN_LITERAL("{}") : buf_span(&exchange->body);
    if (!is_within_limits(exchange, text, error)) {
        return NULL;
    }
    struct input input = {text, exchange};
    current = &exchange->json_arena;
    json_t *json =
        json_load_callback(read_more, &input, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, error);
    current = NULL;
    return json;
}
