#include "server/driver/pattern_syntax.h"

#include <ctype.h>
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
static char peek(const struct scanner *scanner, size_t ahead)
{
    return ahead < scanner->text.len - scanner->at ? (char)scanner->text.data[scanner->at + ahead]
                                                   : '\0';
}

static bool has(const struct scanner *scanner, const char *word)
{
    size_t len = strlen(word);
    return scanner->text.len - scanner->at >= len &&
           memcmp(scanner->text.data + scanner->at, word, len) == 0;
}

static bool is_one_of(char ch, const char *set)
{
    return ch != '\0' && strchr(set, ch) != NULL;
}

/* Moves [at] past [word], if that comes next. */
static void skip_optional(struct scanner *scanner, const char *word)
{
    if (has(scanner, word)) {
        scanner->at += strlen(word);
    }
}

/* Moves [at] past the next [word], or to the end of the text if there is none. */
static void skip_past(struct scanner *scanner, const char *word)
{
    while (scanner->at < scanner->text.len && !has(scanner, word)) {
        scanner->at++;
    }
    skip_optional(scanner, word);
}

/* ---- Escapes ---- */

static bool is_supported_escape(const struct scanner *scanner, char ch)
{
    bool is_literal = !isalnum((unsigned char)ch);
    if (is_literal || is_one_of(ch, "dDsSwWaftnrvxpP0")) {
        return true;
    }
    /* Anchors and quoting work only outside a class. */
    return !scanner->is_in_class && is_one_of(ch, "bBAzQE");
}

static void scan_escape(struct scanner *scanner)
{
    char ch = peek(scanner, 1);
    if (!is_supported_escape(scanner, ch)) {
        scanner->unsupported = isdigit((unsigned char)ch)
                                   ? "a back reference or octal escape is not supported"
                                   : "this escape is not supported";
        return;
    }
    size_t left = scanner->text.len - scanner->at;
    scanner->at += min(left, 2);
    if (ch == 'Q') {
        skip_past(scanner, "\\E");
    } else if (is_one_of(ch, "xpP") && peek(scanner, 0) == '{') {
        skip_past(scanner, "}");
    }
}

/* ---- Classes ---- */

static void scan_class_start(struct scanner *scanner)
{
    scanner->is_in_class = true;
    scanner->at++;
    skip_optional(scanner, "^");
    skip_optional(scanner, "]"); /* a leading ']' is a literal */
}

/* Whether the end of a range follows that may lie above U+07FF. To ignore case, PCRE2 looks at each
 * character of a range, which takes up to 15 ms. */
static bool has_wide_range(const struct scanner *scanner)
{
    enum { UTF8_LEAD_OF_THREE = 0xe0 }; /* characters from U+0800 on take three bytes or more */
    if (peek(scanner, 0) != '-') {
        return false;
    }
    size_t end_at = peek(scanner, 1) == '\\' ? 2 : 1;
    return has(scanner, "-\\x{") || (uint8_t)peek(scanner, end_at) >= UTF8_LEAD_OF_THREE;
}

static void scan_in_class(struct scanner *scanner)
{
    if (has(scanner, "[:<:]") || has(scanner, "[:>:]")) {
        scanner->unsupported = "this class is not supported";
        return;
    }
    if (scanner->ignores_case && has_wide_range(scanner)) {
        scanner->wide_ranges++;
        if (scanner->wide_ranges > PATTERN_WIDE_RANGES_MAX) {
            scanner->unsupported =
                "with the flag i, too many ranges end in \\x{...} or above U+07FF";
            return;
        }
    }

    if (has(scanner, "[:")) { /* a POSIX class, whose ']' does not end the enclosing one */
        scanner->at += 2;
        while (isalpha((unsigned char)peek(scanner, 0)) || peek(scanner, 0) == '^') {
            scanner->at++;
        }
        skip_optional(scanner, ":]");
    } else {
        scanner->is_in_class = peek(scanner, 0) != ']';
        scanner->at++;
    }
}

/* ---- Groups ---- */

/* Returns the length of what opens the group, with its bracket, or 0 if RE2 has no such group. */
static size_t group_start_len(const struct scanner *scanner)
{
    bool is_verb = has(scanner, "(*");
    bool is_lookbehind = has(scanner, "(?<=") || has(scanner, "(?<!");
    if (is_verb || is_lookbehind) {
        return 0;
    }
    if (!has(scanner, "(?")) {
        return strlen("(");
    }

    /* A named group has two spellings. */
    if (has(scanner, "(?<")) {
        return strlen("(?<");
    }
    if (has(scanner, "(?P<")) {
        return strlen("(?P<");
    }

    /* Only "(?flags:" and "(?flags)" remain. The second needs at least one flag. */
    size_t len = strlen("(?");
    while (is_one_of(peek(scanner, len), "imsU-")) {
        len++;
    }
    bool sets_flags = peek(scanner, len) == ')' && len > strlen("(?");
    if (sets_flags || peek(scanner, len) == ':') {
        return len + 1;
    }
    return 0;
}

static void scan_group(struct scanner *scanner)
{
    size_t len = group_start_len(scanner);
    if (len == 0) {
        scanner->unsupported = "this kind of group is not supported";
    }
    if (memchr(scanner->text.data + scanner->at, 'i', len) != NULL) {
        scanner->ignores_case = true;
    }
    scanner->at += len;
}

/* ---- Repeats ---- */

static size_t digits_len(const struct scanner *scanner, size_t ahead, unsigned *value)
{
    size_t len = 0;
    *value = 0;
    for (; isdigit((unsigned char)peek(scanner, ahead + len)); len++) {
        /* A value above the limit stops growing, so that it cannot overflow. */
        if (*value <= PATTERN_REPEAT_MAX) {
            *value = *value * 10 + (unsigned)(peek(scanner, ahead + len) - '0');
        }
    }
    return len;
}

/* Returns the length of {n}, {n,} or {n,m}. If it is 0, the brace is an ordinary character. */
static size_t counted_len(const struct scanner *scanner, unsigned *max)
{
    unsigned low;
    unsigned high = 0;
    size_t len = 1 + digits_len(scanner, 1, &low);
    if (len == 1) {
        return 0;
    }
    if (peek(scanner, len) == ',') {
        len++;
        len += digits_len(scanner, len, &high);
    }
    *max = max(low, high);
    return peek(scanner, len) == '}' ? len + 1 : 0;
}

static size_t repeat_len(const struct scanner *scanner, unsigned *max)
{
    *max = 0;
    char ch = peek(scanner, 0);
    if (ch == '{') {
        return counted_len(scanner, max);
    }
    return is_one_of(ch, "*+?") ? 1 : 0;
}

static void scan_repeat(struct scanner *scanner, size_t len, unsigned max)
{
    if (scanner->is_repeated) {
        scanner->unsupported = "nested repetition is not supported";
    } else if (max > PATTERN_REPEAT_MAX) {
        scanner->unsupported = "a repeat count is over 1000";
    } else {
        scanner->at += len;
        skip_optional(scanner, "?"); /* a lazy repeat; it matches the same names */
        scanner->is_repeated = true;
    }
}

static void scan_next(struct scanner *scanner)
{
    if (!scanner->is_in_class) {
        unsigned max;
        size_t len = repeat_len(scanner, &max);
        if (len > 0) {
            scan_repeat(scanner, len, max);
            return;
        }
    }

    scanner->is_repeated = false;
    char ch = peek(scanner, 0);
    if (ch == '\\') {
        scan_escape(scanner);
    } else if (scanner->is_in_class) {
        scan_in_class(scanner);
    } else if (ch == '[') {
        scan_class_start(scanner);
    } else if (ch == '(') {
        scan_group(scanner);
    } else {
        scanner->at++;
    }
}

const char *pattern_syntax_find(struct span text, size_t *at)
{
    struct scanner scanner = {.text = text};
    while (scanner.at < text.len && scanner.unsupported == NULL) {
        scan_next(&scanner);
    }
    *at = scanner.at;
    return scanner.unsupported;
}
