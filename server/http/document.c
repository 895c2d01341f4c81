#include "server/http/document.h"

#include <stdio.h>
#include <stdlib.h>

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

__attribute__((constructor)) static void take_over_allocation(void)
{
    json_set_alloc_funcs(allocate, release);
}

/* The library's own limit is too high for the stack of a chore. */
static bool is_too_deep(struct span text, struct pace *pace)
{
    int depth = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < text.len && depth <= HTTP_JSON_DEPTH; i++) {
        uint8_t ch = text.data[i];
        is_in_string ^= ch == '"';
        if (is_in_string) {
            i += ch == '\\';
        } else {
            depth += (ch == '[' || ch == '{') - (ch == ']' || ch == '}');
        }
        pace_steps(pace, i % PACE_STEP_BYTES < 2);
    }
    return depth > HTTP_JSON_DEPTH;
}

struct input {
    struct span rest;
    struct exchange *exchange;
};

static size_t read_more(void *to, size_t most, void *ctx)
{
    struct input *input = ctx;
    size_t len = input->rest.len < most ? input->rest.len : most;
    current = NULL;
    pace_steps(input->exchange->pace, (int64_t)len / STEP_BYTES);
    current = &input->exchange->json_arena;
    if (!exchange_charge(input->exchange)) {
        return 0;
    }
    memcpy(to, input->rest.data, len);
    input->rest = span_of(input->rest.data + len, input->rest.len - len);
    return len;
}

json_t *document_parse(struct exchange *exchange, json_error_t *error)
{
    struct span text = exchange->body.len == 0 ? SPAN_LITERAL("{}") : buf_span(&exchange->body);
    if (is_too_deep(text, exchange->pace)) {
        snprintf(error->text, sizeof error->text, "its depth is more than %d lists and objects",
                 HTTP_JSON_DEPTH);
        return NULL;
    }
    struct input input = {text, exchange};
    current = &exchange->json_arena;
    json_t *json =
        json_load_callback(read_more, &input, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, error);
    current = NULL;
    return json;
}
