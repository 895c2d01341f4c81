#include "server/driver/pattern_syntax.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdint.h>

#include "rpc/base/minmax.h"
#include "server/driver/pattern.h"

struct scanner {
    struct span text;
    size_t at;
    bool is_in_class;
    bool is_repeated;        /* a quantifier directly precedes [at] */
    bool ignores_case;       /* a group before [at] has the flag i */
    int wide_ranges;         /* seen after such a group */
    const char *unsupported; /* the error at [at]; NULL: none yet */
};

/* Returns NUL past the end of the text. NUL is not a metacharacter. */
static char peek(const struct scanner *s, size_t ahead)
{
    return ahead < s->text.len - s->at ? (char)s->text.data[s->at + ahead] : '\0';
}

static bool has(const struct scanner *s, const char *word)
{
    size_t len = strlen(word);
    return s->text.len - s->at >= len && memcmp(s->text.data + s->at, word, len) == 0;
}

/* Moves [at] past the next [word], or to the end of the text if there is none. */
static void skip_past(struct scanner *s, const char *word)
{
    while (s->at < s->text.len && !has(s, word)) {
        s->at++;
    }
    s->at += s->at < s->text.len ? strlen(word) : 0;
}

/* ---- Escapes ---- */

static void scan_escape(struct scanner *s)
{
    static const char anywhere[] = "dDsSwWaftnrvxpP0";
    static const char outside[] = "bBAzQE";
    char ch = peek(s, 1);
    bool is_known = ch == '\0' || strchr(anywhere, ch) != NULL ||
                    (!s->is_in_class && strchr(outside, ch) != NULL);
    if (isalnum((unsigned char)ch) && !is_known) {
        s->unsupported = isdigit((unsigned char)ch)
                             ? "a back reference or octal escape is not supported"
                             : "this escape is not supported";
        return;
    }
    size_t left = s->text.len - s->at;
    s->at += min(left, 2);
    if (ch == 'Q') {
        skip_past(s, "\\E");
    } else if (ch != '\0' && strchr("xpP", ch) != NULL && peek(s, 0) == '{') {
        skip_past(s, "}");
    }
}

/* ---- Classes ---- */

static void scan_class_start(struct scanner *s)
{
    s->is_in_class = true;
    s->at += peek(s, 1) == '^' ? 2 : 1;
    s->at += peek(s, 0) == ']' ? 1 : 0; /* a leading ']' is a literal */
}

/* Whether the end of a range follows that may lie above U+07FF. To ignore case, PCRE2 looks at each
 * character of a range, which takes up to 15 ms. */
static bool has_wide_range(const struct scanner *s)
{
    uint8_t first_byte = (uint8_t)peek(s, peek(s, 1) == '\\' ? 2 : 1);
    return has(s, "-\\x{") || (peek(s, 0) == '-' && first_byte >= 0xe0);
}

static void scan_in_class(struct scanner *s)
{
    if (has(s, "[:<:]") || has(s, "[:>:]")) {
        s->unsupported = "this class is not supported";
    } else if (s->ignores_case && has_wide_range(s) && ++s->wide_ranges > PATTERN_WIDE_RANGES_MAX) {
        s->unsupported = "with the flag i, too many ranges end in \\x{...} or above U+07FF";
    } else if (has(s, "[:")) {
        s->at += 2;
        while (isalpha((unsigned char)peek(s, 0)) || peek(s, 0) == '^') {
            s->at++;
        }
        s->at += has(s, ":]") ? 2 : 0;
    } else {
        s->is_in_class = peek(s, 0) != ']';
        s->at++;
    }
}

/* ---- Groups ---- */

/* Returns the length of what opens the group, with its bracket, or 0 if RE2 has no such group. */
static size_t group_start_len(const struct scanner *s)
{
    if (peek(s, 1) != '?') {
        return peek(s, 1) == '*' ? 0 : 1;
    }
    if (peek(s, 2) == '<') {
        return peek(s, 3) == '=' || peek(s, 3) == '!' ? 0 : 3;
    }
    if (peek(s, 2) == 'P') {
        return peek(s, 3) == '<' ? 4 : 0;
    }
    size_t len = 2;
    while (peek(s, len) != '\0' && strchr("imsU-", peek(s, len)) != NULL) {
        len++;
    }
    return peek(s, len) == ':' || (peek(s, len) == ')' && len > 2) ? len + 1 : 0;
}

static void scan_group(struct scanner *s)
{
    size_t len = group_start_len(s);
    if (len == 0) {
        s->unsupported = "this kind of group is not supported";
    }
    s->ignores_case = s->ignores_case || memchr(s->text.data + s->at, 'i', len) != NULL;
    s->at += len;
}

/* ---- Repeats ---- */

static size_t digits_len(const struct scanner *s, size_t ahead, unsigned *value)
{
    size_t len = 0;
    *value = 0;
    for (; isdigit((unsigned char)peek(s, ahead + len)); len++) {
        *value = *value > PATTERN_REPEAT_MAX ? *value
                                             : *value * 10 + (unsigned)(peek(s, ahead + len) - '0');
    }
    return len;
}

/* Returns the length of {n}, {n,} or {n,m}. If it is 0, the brace is an ordinary character. */
static size_t counted_len(const struct scanner *s, unsigned *max)
{
    unsigned low;
    unsigned high = 0;
    size_t len = 1 + digits_len(s, 1, &low);
    if (len == 1) {
        return 0;
    }
    if (peek(s, len) == ',') {
        len++;
        len += digits_len(s, len, &high);
    }
    *max = max(low, high);
    return peek(s, len) == '}' ? len + 1 : 0;
}

static size_t repeat_len(const struct scanner *s, unsigned *max)
{
    *max = 0;
    char ch = peek(s, 0);
    if (ch == '{') {
        return counted_len(s, max);
    }
    return ch == '*' || ch == '+' || ch == '?' ? 1 : 0;
}

static void scan_repeat(struct scanner *s, size_t len, unsigned max)
{
    if (s->is_repeated) {
        s->unsupported = "nested repetition is not supported";
    } else if (max > PATTERN_REPEAT_MAX) {
        s->unsupported = "a repeat count is over 1000";
    } else {
        s->at += len;
        s->at += peek(s, 0) == '?' ? 1 : 0; /* a lazy repeat; it matches the same names */
        s->is_repeated = true;
    }
}

static void scan_next(struct scanner *s)
{
    unsigned max;
    size_t len;
    char ch = peek(s, 0);
    if (!s->is_in_class && (len = repeat_len(s, &max)) > 0) {
        scan_repeat(s, len, max);
        return;
    }
    s->is_repeated = false;
    if (ch == '\\') {
        scan_escape(s);
    } else if (s->is_in_class) {
        scan_in_class(s);
    } else if (ch == '[') {
        scan_class_start(s);
    } else if (ch == '(') {
        scan_group(s);
    } else {
        s->at++;
    }
}

const char *pattern_syntax_find(struct span text, size_t *at)
{
    struct scanner s = {.text = text};
    while (s.at < text.len && s.unsupported == NULL) {
        scan_next(&s);
    }
    *at = s.at;
    return s.unsupported;
}
