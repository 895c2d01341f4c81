#include "server/http/json/json_body.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/minmax.h"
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

/* The library's own limit of the depth is too high for the stack of a task, and it has no other.
 * What is no JSON may pass, since the library stops where that begins. */
static bool is_within_limits(struct span text, struct yield *yield, json_error_t *error)
{
    int commas[HTTP_JSON_DEPTH + 1] = {0};
    int depth = 0;
    size_t value_bytes = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        yield_steps(yield, i % YIELD_STEP_BYTES < 2);
        is_in_string ^= ch == '"';
        if (is_in_string || ch == '"') {
            size_t escaped = ch == '\\';
            i += escaped;
            value_bytes += ch == '"' ? 0 : 1 + escaped;
        } else if (ch == '[' || ch == '{') {
            if (depth == HTTP_JSON_DEPTH) {
                return reject(error, "its depth is", HTTP_JSON_DEPTH, "arrays and objects");
            }
            commas[++depth] = 0;
        } else if (ch == ']' || ch == '}') {
            if (depth > 0) {
                depth--;
            }
        } else if (ch == ',' && ++commas[depth] == HTTP_JSON_ITEMS) {
            return reject(error, "an array or an object has", HTTP_JSON_ITEMS, "items");
        } else {
            value_bytes = ch == ',' || ch == ':' || ch <= ' ' ? 0 : value_bytes + 1;
        }
        if (value_bytes > HTTP_JSON_VALUE_BYTES) {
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
    current = NULL;
    yield_steps(input->exchange->yield, (int64_t)len / STEP_BYTES);
    current = &input->exchange->json_arena;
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
    if (!is_within_limits(text, exchange->yield, error)) {
        return NULL;
    }
    struct input input = {text, exchange};
    current = &exchange->json_arena;
    json_t *json =
        json_load_callback(read_more, &input, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, error);
    current = NULL;
    return json;
}
