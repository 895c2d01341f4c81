/* Topic names by regular expression: the language is RE2's. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/driver/pattern.h"
#include "server/driver/pattern_syntax.h"

enum { BUDGET_MS = 10000 };

static struct buf error;

static void tear_down(void)
{
    buf_close(&error);
}

TestSuite(pattern, .fini = tear_down);

static bool compiles(struct span text, struct buf *why)
{
    struct pattern *pattern = pattern_compile(text, why);
    pattern_free(pattern);
    return pattern != NULL;
}

static struct pattern *compile(struct span text)
{
    error.len = 0;
    struct pattern *pattern = pattern_compile(text, &error);
    cr_assert_not_null(pattern, "%.*s: %.*s", (int)text.len, (const char *)text.data,
                       (int)error.len, (const char *)error.data);
    return pattern;
}

static bool is_match(const char *text, const char *name)
{
    bool matches = false;
    struct span names[] = {span_from_cstr(name)};
    struct pattern *pattern = compile(span_from_cstr(text));
    cr_assert_eq(pattern_match(pattern, names, 1, pattern_deadline_ms(BUDGET_MS), &matches),
                 PATTERN_MATCHED, "%s", text);
    pattern_free(pattern);
    return matches;
}

Test(pattern, the_whole_name_matches)
{
    static const struct {
        const char *text, *yes, *no;
    } rows[] = {
        {"orders", "orders", "orders-1"},
        {"orders", "orders", "my-orders"},
        {"^orders$", "orders", "orders2"},
        {"\\Aorders\\z", "orders", "orders2"},
        {"orders.*", "orders-eu", "my-orders"},
        {"a|ab", "ab", "abc"}, /* also if the first alternative matches a part of the name */
        {"(a|ab)(c|bcd)", "abcd", "abcde"},
        {"(?:a|b)+?", "abab", "abc"},
        {"x{2,3}", "xxx", "xxxx"},
        {"x{2}", "xx", "x"},
        {"x{2,}", "xxxxx", "x"},
        {"[a-c]+[^a-c]", "abcd", "abca"},
        {"[]a]+", "a", "b"},
        {"[[:digit:]_]+", "1_2", "a"},
        {"[[:^digit:]]+", "ab", "a1"},
        {"\\d+\\.\\w+", "12.ab_1", "12xab"},
        {"\\Qa.b\\E+", "a.bb", "axb"},
        {"\\Q(*a\\E|b", "b", "c"},
        {"(?i)ORDERS", "orders", "order"},
        {"(?i:A)b", "ab", "aB"},
        {"(?P<region>eu|us)-.*", "eu-1", "as-1"},
        {"(?<region>eu|us)-.*", "us-1", "as-1"},
        {"\\x61\\x{62}", "ab", "ba"},
        {"\\p{Lu}+\\pN", "AB1", "ab1"},
        {"a\\b-\\Bb?", "a-", "ab"},
        {"x{y", "x{y", "xx"}, /* no repeat: characters */
        {"", "", "a"},
        {"a\\-b", "a-b", "ab"},
        {"(a|b)*c|(a|ab)*c", "abc", "xabc"},
        {".*", "anything.at-all_1", "a\nb"},
        {"(?s).*", "a\nb", "\xff"}, /* a name that is not valid UTF-8 does not exist */
        {"\xc3\xa9+", "\xc3\xa9\xc3\xa9", "\xc3\xa8"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect(is_match(rows[i].text, rows[i].yes), "%s: %s", rows[i].text, rows[i].yes);
        cr_expect(!is_match(rows[i].text, rows[i].no), "%s: %s", rows[i].text, rows[i].no);
    }
}

Test(pattern, what_re2_lacks_is_rejected_and_reports_where)
{
    static const struct {
        const char *text;
        size_t at;
    } rows[] = {
        {"(a)\\1", 3},
        {"(a)\\g{1}", 3},
        {"a(?=b)", 1},
        {"a(?!b)", 1},
        {"(?<=a)b", 0},
        {"(?<!a)b", 0},
        {"(?>a+)b", 0},
        {"a++b", 2},
        {"a*+b", 2},
        {"a?+b", 2},
        {"a{1,2}+b", 6},
        {"a+?+", 3},
        {"a**", 2},
        {"a{2}{3}", 4},
        {"(a)(?1)", 3},
        {"(?R)?", 0},
        {"(?P>n)", 0},
        {"(?P=n)", 0},
        {"(?(1)a|b)", 0},
        {"(?#note)a", 0},
        {"(?x) a", 0},
        {"(?|a|b)", 0},
        {"(*ACCEPT)", 0},
        {"(*UCP)a", 0},
        {"(*LIMIT_MATCH=1)a", 0},
        {"(?C1)a", 0},
        {"a\\Kb", 1},
        {"\\Ga", 0},
        {"\\Xa", 0},
        {"\\Ra", 0},
        {"\\Ca", 0},
        {"a\\Z", 1},
        {"\\ha", 0},
        {"\\k<n>", 0},
        {"(?'n'a)", 0},
        {"[\\b]", 1},
        {"[\\Qa\\E]", 1},
        {"[[:<:]]a", 1},
        {"\\ca", 0},
        {"(?^:a)", 0},
        {"(?)a", 0},
        {"ab(?&n)", 2},
        {"(?-1)", 0},
        {"\\012", 4},
    };
    for (size_t i = 0; i + 1 < sizeof rows / sizeof rows[0]; i++) {
        size_t at = SIZE_MAX;
        struct buf text = BUF_EMPTY;
        char where[64];
        cr_expect_not_null(pattern_syntax_find(span_from_cstr(rows[i].text), &at), "%s",
                           rows[i].text);
        cr_expect_eq(at, rows[i].at, "%s: at %zu", rows[i].text, at);
        cr_expect(!compiles(span_from_cstr(rows[i].text), &text), "%s", rows[i].text);
        int len = snprintf(where, sizeof where, "at position %zu", rows[i].at);
        cr_expect(text.len > (size_t)len &&
                      memcmp(text.data + text.len - (size_t)len, where, (size_t)len) == 0,
                  "%s: %.*s", rows[i].text, (int)text.len, (const char *)text.data);
        buf_close(&text);
    }
}

Test(pattern, mistakes_have_a_text)
{
    static const char *const bad[] = {"(",      "a)",      "[",           "[b-a]", "*a", "+",
                                      "a{3,2}", "[[:x:]]", "\\p{Nobody}", "(?P<",  "\\", "\xff"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        error.len = 0;
        cr_expect_null(pattern_compile(span_from_cstr(bad[i]), &error), "%s", bad[i]);
        cr_expect_gt(error.len, strlen(" at position 0"), "%s", bad[i]);
        cr_expect(!compiles(span_from_cstr(bad[i]), NULL), "%s", bad[i]);
    }
    error.len = 0;
    cr_assert(!compiles(SPAN_LITERAL("ab(cd"), &error));
    cr_assert(
        span_equal(buf_span(&error), SPAN_LITERAL("missing closing parenthesis at position 5")),
        "%.*s", (int)error.len, (const char *)error.data);
}

/* Any text is either rejected, or it compiles and gives a result. */
Test(pattern, random_texts)
{
    static const char letters[] = "ab()[]{}|*+?\\^$.,-:=!<>PQEdwp01279#&'";
    struct span names[] = {SPAN_LITERAL("abba"), SPAN_LITERAL(""), SPAN_LITERAL("a0.b-1")};
    unsigned seed = 1;
    unsigned good = 0;
    for (int i = 0; i < 100000; i++) {
        char text[24];
        bool matches[3];
        size_t len = (size_t)(rand_r(&seed) % (int)sizeof text);
        for (size_t at = 0; at < len; at++) {
            text[at] = letters[rand_r(&seed) % (int)(sizeof letters - 1)];
        }
        struct pattern *pattern = pattern_compile(span_of(text, len), NULL);
        if (pattern != NULL) {
            good++;
            cr_expect_eq(pattern_match(pattern, names, 3, pattern_deadline_ms(BUDGET_MS), matches),
                         PATTERN_MATCHED, "%.*s", (int)len, text);
            pattern_free(pattern);
        }
    }
    cr_expect_gt(good, 1000);
}
