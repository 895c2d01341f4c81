#include "server/driver/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/driver/pattern_syntax.h"
#include "server/system/clock.h"

enum {
    ERROR_CHARS = 256,
    STATE_INTS = 6, /* pcre2_dfa_match() keeps two lists of states in its workspace, with three
                       numbers for each */
    /* The matcher recurses for some constructs. pattern_syntax_find() rejects all of them. */
    MATCH_CALLS_MAX = 4,
};

/* The last three switch off optimisations that study the pattern and make repeats possessive. These
 * would be slower in this mode. */
static const uint32_t OPTIONS = PCRE2_UTF | PCRE2_ANCHORED | PCRE2_ENDANCHORED |
                                PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C |
                                PCRE2_NO_START_OPTIMIZE | PCRE2_NO_AUTO_POSSESS |
                                PCRE2_NO_DOTSTAR_ANCHOR;

struct pattern {
    pcre2_code *code;
};

static void put_error(struct buf *error, const char *what, size_t at)
{
    char text[ERROR_CHARS + 32];
    if (error != NULL) {
        int len = snprintf(text, sizeof text, "%s at position %zu", what, at);
        ensure(len > 0 && (size_t)len < sizeof text);
        buf_append(error, text, (size_t)len);
    }
}

/* PCRE2 allocates memory with this function, so that a failed allocation ends the process as
 * anywhere else. */
static void *allocate(size_t size, void *ctx)
{
    (void)ctx;
    return memory_alloc(size);
}

static void deallocate(void *memory, void *ctx)
{
    free(memory);
    (void)ctx;
}

static pcre2_general_context *new_general(void)
{
    return pcre2_general_context_create(allocate, deallocate, NULL);
}

static pcre2_code *compile_code(struct span text, struct buf *error)
{
    int code_error;
    size_t at;
    pcre2_general_context *general = new_general();
    pcre2_compile_context *context = pcre2_compile_context_create(general);
    pcre2_set_parens_nest_limit(context, PATTERN_DEPTH_MAX);
    pcre2_set_newline(context, PCRE2_NEWLINE_LF);
    pcre2_code *code = pcre2_compile(text.data, text.len, OPTIONS, &code_error, &at, context);
    pcre2_compile_context_free(context);
    pcre2_general_context_free(general);
    if (code == NULL) {
        char what[ERROR_CHARS];
        pcre2_get_error_message(code_error, (PCRE2_UCHAR *)what, sizeof what);
        put_error(error, what, at);
    }
    return code;
}

struct pattern *pattern_compile(struct span text, struct buf *error)
{
    size_t at;
    size_t bytes;
    if (text.len > PATTERN_BYTES_MAX) {
        put_error(error, "the expression is too long", PATTERN_BYTES_MAX);
        return NULL;
    }
    if (text.len == 0) {
        text = SPAN_EMPTY; /* PCRE2 needs a pointer */
    }
    const char *unsupported = pattern_syntax_find(text, &at);
    if (unsupported != NULL) {
        put_error(error, unsupported, at);
        return NULL;
    }
    pcre2_code *code = compile_code(text, error);
    if (code == NULL) {
        return NULL;
    }
    ensure(pcre2_pattern_info(code, PCRE2_INFO_SIZE, &bytes) == 0);
    if (bytes > PATTERN_COMPILED_BYTES_MAX) {
        put_error(error, "the expression is too large", text.len);
        pcre2_code_free(code);
        return NULL;
    }
    struct pattern *pattern = allocate(sizeof *pattern, NULL);
    pattern->code = code;
    return pattern;
}

void pattern_free(struct pattern *pattern)
{
    if (pattern != NULL) {
        pcre2_code_free(pattern->code);
        free(pattern);
    }
}

int64_t pattern_deadline_ms(int64_t budget_ms)
{
    return clock_thread_cpu_ms() + budget_ms;
}

/* What PCRE2 needs to match a list of names. */
struct matcher {
    pcre2_general_context *general;
    pcre2_match_context *context;
    pcre2_match_data *data;
    int *workspace;
};

static void matcher_init(struct matcher *matcher)
{
    matcher->general = new_general();
    matcher->context = pcre2_match_context_create(matcher->general);
    matcher->data = pcre2_match_data_create(1, matcher->general);
    matcher->workspace =
        allocate((size_t)PATTERN_STATES_MAX * STATE_INTS * sizeof *matcher->workspace, NULL);
    pcre2_set_match_limit(matcher->context, MATCH_CALLS_MAX);
    pcre2_set_depth_limit(matcher->context, MATCH_CALLS_MAX);
    pcre2_set_heap_limit(matcher->context, 0);
}

static void matcher_close(struct matcher *matcher)
{
    pcre2_match_context_free(matcher->context);
    pcre2_match_data_free(matcher->data);
    pcre2_general_context_free(matcher->general);
    free(matcher->workspace);
}

/* Returns false if the match needed too many states. */
static bool match_name(struct matcher *matcher,
                       const struct pattern *pattern,
                       struct span name,
                       bool *is_match)
{
    const uint8_t *subject = name.len == 0 ? SPAN_EMPTY.data : name.data;
    int result =
        pcre2_dfa_match(pattern->code, subject, name.len, 0, 0, matcher->data, matcher->context,
                        matcher->workspace, (size_t)PATTERN_STATES_MAX * STATE_INTS);
    *is_match = result >= 0;
    bool is_mismatch = result == PCRE2_ERROR_NOMATCH || result == PCRE2_ERROR_PARTIAL;
    /* A name that is not UTF-8 cannot be a topic's, and matches nothing. */
    bool is_not_utf8 = result <= PCRE2_ERROR_UTF8_ERR1 && result >= PCRE2_ERROR_UTF8_ERR21;
    return *is_match || is_mismatch || is_not_utf8;
}

enum pattern_result pattern_match(const struct pattern *pattern,
                                  const struct span *names,
                                  size_t count,
                                  int64_t deadline_ms,
                                  bool *matches)
{
    struct matcher matcher;
    matcher_init(&matcher);
    size_t done = 0;
    while (done < count && clock_thread_cpu_ms() <= deadline_ms) {
        if (!match_name(&matcher, pattern, names[done], &matches[done])) {
            break;
        }
        done++;
    }
    matcher_close(&matcher);
    return done == count ? PATTERN_MATCHED : PATTERN_COSTLY;
}
