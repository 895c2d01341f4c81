#include "server/net/tls/tls_mapping.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

enum { NO_GROUP = -1, HEAP_KIB = 1024, NAME_BYTES = 64 };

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
    skip(text, has ? len : 0);
    return has;
}

/* ---- Replacements ---- */

/* Takes what follows a '$'. Returns the group's number, or less than NO_GROUP after a mistake. As
 * in Kafka, a number that no group has is text, and "$12" is "$1" and "2" if there are fewer. */
static int take_group(const struct rule *rule, struct span *text)
{
    if (take(text, "{")) {
        char name[NAME_BYTES] = "";
        for (size_t i = 0; i + 1 < sizeof name && text->len > 0 && isalnum(text->data[0]); i++) {
            name[i] = (char)text->data[0];
            skip(text, 1);
        }
        return take(text, "}") ? pcre2_substring_number_from_name(rule->pattern, (PCRE2_SPTR)name)
                               : NO_GROUP - 1;
    }
    if (text->len == 0 || !isdigit(text->data[0]) || (rule->groups == 0 && text->data[0] != '0')) {
        return NO_GROUP - 1;
    }
    int group = NO_GROUP;
    for (int longer = 0; text->len > 0 && isdigit(text->data[0]); skip(text, 1)) {
        longer = longer * 10 + (text->data[0] - '0');
        if (longer > (int)rule->groups) {
            break;
        }
        group = longer;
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
            take(&text, "\\");
            buf_append(out, text.data, 1);
            skip(&text, 1);
            continue;
        }
        int group = take_group(rule, &text);
        if (group < NO_GROUP) {
            return false;
        }
        if (group == NO_GROUP) {
            buf_put_u8(out, '$');
        } else if (match != NULL && match[2 * group] < match[2 * group + 1]) {
            size_t from = match[2 * group];
            buf_append(out, subject.data + from, match[2 * group + 1] - from);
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

/* Returns NULL, or what is wrong, which may stand in [words]. */
static const char *take_rule(struct rule *rule, struct span *text, char words[256])
{
    struct span pattern;
    struct span replacement;
    if (take(text, "DEFAULT")) {
        return NULL;
    }
    if (!take(text, "RULE:") || !take_part(text, &pattern) || !take_part(text, &replacement)) {
        return "expected DEFAULT or RULE:pattern/replacement/";
    }
    rule->recase = take(text, "L") ? "\\L$0" : take(text, "U") ? "\\U$0" : NULL;
    if (memmem(pattern.data, pattern.len, "&&", 2) != NULL) {
        return "Java's intersection of classes, &&, is not supported";
    }
    int error;
    rule->pattern = compile(pattern, 0, &error);
    if (rule->pattern == NULL) {
        pcre2_get_error_message(error, (PCRE2_UCHAR *)words, 256);
        return words;
    }
    pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &rule->groups);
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
    for (; text->len > 0 && (isspace(text->data[0]) || text->data[0] == ','); skip(text, 1)) {
        has_comma |= text->data[0] == ',';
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
    take_gap(&text);
    struct rule **link = &rules->first;
    for (int number = 1; text.len > 0 || number == 1; number++, link = &(*link)->next) {
        char words[256];
        *link = memory_new(sizeof **link);
        const char *invalid = take_rule(*link, &text, words);
        if (invalid == NULL && !take_gap(&text)) {
            invalid = "only L, U or a comma may follow; use \\/ for a / within the rule";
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
        if (found < 0 || count == TLS_MAPPING_MATCHES_MAX || name->len > TLS_USER_BYTES_MAX) {
            return false;
        }
        buf_append(name, subject.data + copied, match[0] - copied);
        replace(rule, subject, match, name);
        copied = match[1];
        from = match[0] < match[1] ? match[1] : match[1] + 1;
        while (from < subject.len && (subject.data[from] & 0xc0) == 0x80) {
            from++;
        }
    }
    buf_append(name, subject.data + copied, subject.len - copied);
    return true;
}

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

/* A rule that reaches a limit ends the search. Otherwise a client could choose a later rule. */
bool tls_mapping_apply(const struct tls_mapping *rules, struct span subject, struct buf *user)
{
    subject = subject.len == 0 ? SPAN_LITERAL("") : subject;
    for (const struct rule *rule = rules->first; rule != NULL; rule = rule->next) {
        if (rule->pattern == NULL) {
            return finish(rules, rule, subject, user);
        }
        pcre2_match_data *data = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
        ensure(data != NULL);
        int found = pcre2_match(rule->pattern, subject.data, subject.len, 0,
                                PCRE2_ANCHORED | PCRE2_ENDANCHORED, data, rules->limits);
        struct buf name = BUF_EMPTY;
        bool has_name = found > 0 && replace_all(rules, rule, subject, data, &name) &&
                        finish(rules, rule, buf_span(&name), user);
        buf_close(&name);
        pcre2_match_data_free(data);
        if (found != PCRE2_ERROR_NOMATCH) {
            return has_name;
        }
    }
    return false;
}
