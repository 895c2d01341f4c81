#include "server/net/tls/tls_mapping.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

enum { HEAP_KIB = 1024, NAME_BYTES = 64, ERROR_BYTES = 256 };

/* What a '$' in a replacement can mean, other than the number of a group. */
enum { LITERAL_DOLLAR = -1, INVALID_GROUP = -2 };

struct rule {
    struct rule *next;
    pcre2_code *pattern; /* NULL: DEFAULT */
    uint32_t groups;
    struct buf replacement;
    const char *recase; /* what PCRE2 must replace the whole name by, or NULL */
};

struct tls_mapping {
    struct rule *first;
    pcre2_code *everything;
    pcre2_match_context *limits;
};

static void skip(struct span *text, size_t len)
{
    *text = span_of(text->data + len, text->len - len);
}

static bool take(struct span *text, const char *word)
{
    size_t len = strlen(word);
    bool has = text->len >= len && memcmp(text->data, word, len) == 0;
    if (has) {
        skip(text, len);
    }
    return has;
}

/* ---- Replacements ---- */

/* Takes "name}". Returns the group's number, or INVALID_GROUP. */
static int take_named_group(const struct rule *rule, struct span *text)
{
    char name[NAME_BYTES] = "";
    for (size_t i = 0; i + 1 < sizeof name; i++) {
        if (text->len == 0 || !isalnum(text->data[0])) {
            break;
        }
        name[i] = (char)text->data[0];
        skip(text, 1);
    }
    if (!take(text, "}")) {
        return INVALID_GROUP;
    }
    int group = pcre2_substring_number_from_name(rule->pattern, (PCRE2_SPTR)name);
    return group < 0 ? INVALID_GROUP : group;
}

static bool begins_with_digit(struct span text)
{
    return text.len > 0 && isdigit(text.data[0]);
}

/* Takes what follows a '$'. Returns the group's number, LITERAL_DOLLAR or INVALID_GROUP. */
static int take_group(const struct rule *rule, struct span *text)
{
    if (take(text, "{")) {
        return take_named_group(rule, text);
    }
    if (!begins_with_digit(*text)) {
        return INVALID_GROUP;
    }
    if (rule->groups == 0 && text->data[0] != '0') {
        return INVALID_GROUP;
    }

    /* As in Kafka, digits count only as long as they name a group. With three groups, "$12" is "$1"
     * and "2", and "$7" is text. */
    int group = LITERAL_DOLLAR;
    int number = 0;
    while (begins_with_digit(*text)) {
        number = number * 10 + (text->data[0] - '0');
        if (number > (int)rule->groups) {
            break;
        }
        group = number;
        skip(text, 1);
    }
    return group;
}

/* Appends the replacement for a match. Without [match], only finds out whether it is well made. */
static bool replace(const struct rule *rule,
                    struct span subject,
                    const PCRE2_SIZE *match,
                    struct buf *out)
{
    struct span text = buf_span(&rule->replacement);
    while (text.len > 0) {
        if (!take(&text, "$")) {
            take(&text, "\\"); /* take_part() guarantees that a byte follows a backslash */
            buf_append(out, text.data, 1);
            skip(&text, 1);
            continue;
        }

        int group = take_group(rule, &text);
        if (group == INVALID_GROUP) {
            return false;
        }
        if (group == LITERAL_DOLLAR) {
            buf_put_u8(out, '$');
        } else if (match != NULL) {
            /* PCRE2 gives two offsets for each group. They are equal if it has matched nothing. */
            size_t start = match[2 * group];
            size_t end = match[2 * group + 1];
            if (start < end) {
                buf_append(out, subject.data + start, end - start);
            }
        }
    }
    return true;
}

/* ---- Reading the rules ---- */

static pcre2_code *compile(struct span pattern, uint32_t options, int *error)
{
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    ensure(context != NULL);
    pcre2_set_newline(context, PCRE2_NEWLINE_ANY); /* nearest to what ends a line in Java */
    PCRE2_SIZE at;
    pcre2_code *code =
        pcre2_compile(pattern.data, pattern.len, options | PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C,
                      error, &at, context);
    pcre2_compile_context_free(context);
    return code;
}

/* Takes the text up to the next '/' that no backslash protects, and that '/'. */
static bool take_part(struct span *text, struct span *part)
{
    size_t len = 0;
    while (len < text->len && text->data[len] != '/') {
        len += text->data[len] == '\\' ? 2 : 1;
    }
    if (len >= text->len) {
        return false;
    }
    *part = span_of(text->data, len);
    skip(text, len + 1);
    return true;
}

/* Takes "RULE:pattern/replacement/". */
static bool take_parts(struct span *text, struct span *pattern, struct span *replacement)
{
    if (!take(text, "RULE:")) {
        return false;
    }
    if (!take_part(text, pattern)) {
        return false;
    }
    return take_part(text, replacement);
}

/* Returns NULL, or what is wrong, which may stand in [words]. */
static const char *take_rule(struct rule *rule, struct span *text, char words[ERROR_BYTES])
{
    struct span pattern;
    struct span replacement;
    if (take(text, "DEFAULT")) {
        return NULL;
    }
    if (!take_parts(text, &pattern, &replacement)) {
        return "expected DEFAULT or RULE:pattern/replacement/";
    }
    if (take(text, "L")) {
        rule->recase = "\\L$0";
    } else if (take(text, "U")) {
        rule->recase = "\\U$0";
    }

    /* PCRE2 would accept such a pattern, but with another meaning. */
    if (memmem(pattern.data, pattern.len, "&&", 2) != NULL) {
        return "Java's intersection of classes, &&, is not supported";
    }
    int error;
    rule->pattern = compile(pattern, 0, &error);
    if (rule->pattern == NULL) {
        pcre2_get_error_message(error, (PCRE2_UCHAR *)words, ERROR_BYTES);
        return words;
    }
    pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &rule->groups);

    /* A dry run finds a bad replacement now, and not at a client's handshake. */
    buf_append(&rule->replacement, replacement.data, replacement.len);
    struct buf unused = BUF_EMPTY;
    bool is_good = replace(rule, SPAN_EMPTY, NULL, &unused);
    buf_close(&unused);
    return is_good ? NULL : "a $ in the replacement refers to no group; use \\$ for a literal $";
}

/* Skips blanks and commas. Returns whether a comma was among them, or the text is at its end. */
static bool take_gap(struct span *text)
{
    bool has_comma = false;
    while (text->len > 0) {
        if (text->data[0] == ',') {
            has_comma = true;
        } else if (!isspace(text->data[0])) {
            break;
        }
        skip(text, 1);
    }
    return has_comma || text->len == 0;
}

struct tls_mapping *tls_mapping_new(struct span text, char *message, size_t message_len)
{
    struct tls_mapping *rules = memory_new(sizeof *rules);
    int error;
    rules->everything = compile(SPAN_LITERAL(".*"), PCRE2_DOTALL, &error);
    rules->limits = pcre2_match_context_create(NULL);
    ensure(rules->everything != NULL && rules->limits != NULL);
    pcre2_set_match_limit(rules->limits, TLS_MAPPING_STEPS_MAX);
    pcre2_set_heap_limit(rules->limits, HEAP_KIB);

    /* There must be at least one rule, so an empty text fails as rule 1. */
    take_gap(&text);
    struct rule **link = &rules->first;
    for (int number = 1; text.len > 0 || number == 1; number++) {
        struct rule *rule = memory_new(sizeof *rule);
        *link = rule;
        link = &rule->next;

        char words[ERROR_BYTES];
        const char *invalid = take_rule(rule, &text, words);
        if (invalid == NULL) {
            if (!take_gap(&text)) {
                invalid = "only L, U or a comma may follow; use \\/ for a / within the rule";
            }
        }
        if (invalid != NULL) {
            snprintf(message, message_len, "rule %d: %s", number, invalid);
            tls_mapping_free(rules);
            return NULL;
        }
    }
    return rules;
}

void tls_mapping_free(struct tls_mapping *rules)
{
    if (rules == NULL) {
        return;
    }
    for (struct rule *rule = rules->first, *next; rule != NULL; rule = next) {
        next = rule->next;
        pcre2_code_free(rule->pattern);
        buf_close(&rule->replacement);
        free(rule);
    }
    pcre2_code_free(rules->everything);
    pcre2_match_context_free(rules->limits);
    free(rules);
}

/* ---- Applying them ---- */

static bool is_utf8_continuation(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* As Java's replaceAll(): after an empty match, the search goes on one character later. */
static bool replace_all(const struct tls_mapping *rules,
                        const struct rule *rule,
                        struct span subject,
                        pcre2_match_data *data,
                        struct buf *name)
{
    const PCRE2_SIZE *match = pcre2_get_ovector_pointer(data);
    size_t copied = 0;
    for (size_t from = 0, count = 0; from <= subject.len; count++) {
        int found =
            pcre2_match(rule->pattern, subject.data, subject.len, from, 0, data, rules->limits);
        if (found == PCRE2_ERROR_NOMATCH) {
            break;
        }
        bool is_over_limit = count == TLS_MAPPING_MATCHES_MAX || name->len > TLS_USER_BYTES_MAX;
        if (found < 0 || is_over_limit) {
            return false;
        }

        size_t start = match[0];
        size_t end = match[1];
        buf_append(name, subject.data + copied, start - copied);
        replace(rule, subject, match, name);
        copied = end;

        from = start < end ? end : end + 1;
        while (from < subject.len && is_utf8_continuation(subject.data[from])) {
            from++;
        }
    }
    buf_append(name, subject.data + copied, subject.len - copied);
    return true;
}

/* Appends [name] to [user] in the rule's letter case. Returns false if it is empty or too long. */
static bool finish(const struct tls_mapping *rules,
                   const struct rule *rule,
                   struct span name,
                   struct buf *user)
{
    uint8_t recased[TLS_USER_BYTES_MAX + 1];
    if (name.len > 0 && rule->recase != NULL) {
        PCRE2_SIZE len = sizeof recased;
        int done = pcre2_substitute(rules->everything, name.data, name.len, 0,
                                    PCRE2_SUBSTITUTE_EXTENDED, NULL, NULL, (PCRE2_SPTR)rule->recase,
                                    PCRE2_ZERO_TERMINATED, recased, &len);
        name = span_of(recased, done < 0 ? 0 : len);
    }
    if (name.len == 0 || name.len > TLS_USER_BYTES_MAX) {
        return false;
    }
    buf_append(user, name.data, name.len);
    return true;
}

/* For a rule whose pattern matches the whole subject. */
static bool apply_rule(const struct tls_mapping *rules,
                       const struct rule *rule,
                       struct span subject,
                       pcre2_match_data *data,
                       struct buf *user)
{
    struct buf name = BUF_EMPTY;
    bool has_name = replace_all(rules, rule, subject, data, &name);
    if (has_name) {
        has_name = finish(rules, rule, buf_span(&name), user);
    }
    buf_close(&name);
    return has_name;
}

/* A rule that reaches a limit ends the search. Otherwise a client could choose a later rule. */
bool tls_mapping_apply(const struct tls_mapping *rules, struct span subject, struct buf *user)
{
    if (subject.len == 0) {
        subject = SPAN_EMPTY; /* a null span has no data to point into */
    }
    for (const struct rule *rule = rules->first; rule != NULL; rule = rule->next) {
        if (rule->pattern == NULL) {
            return finish(rules, rule, subject, user);
        }

        pcre2_match_data *data = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
        ensure(data != NULL);
        int found = pcre2_match(rule->pattern, subject.data, subject.len, 0,
                                PCRE2_ANCHORED | PCRE2_ENDANCHORED, data, rules->limits);
        bool has_name = false;
        if (found > 0) {
            has_name = apply_rule(rules, rule, subject, data, user);
        }
        pcre2_match_data_free(data);
        if (found != PCRE2_ERROR_NOMATCH) {
            return has_name;
        }
    }
    return false;
}
