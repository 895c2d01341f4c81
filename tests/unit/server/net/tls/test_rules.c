/* Where the rules differ from Kafka's on purpose. names.txt has what is the same. */
#include <criterion/criterion.h>

#include "server/net/tls/tls_mapping.h"

static char message[300];

/* Returns the length of the name, 0 if there is none, or -1 if the rules are rejected. */
static long apply(const char *text, size_t letters, const char *end)
{
    struct tls_mapping *rules = tls_mapping_new(span_from_cstr(text), message, sizeof message);
    struct buf subject = BUF_EMPTY;
    struct buf user = BUF_EMPTY;
    memset(buf_reserve(&subject, letters), 'a', letters);
    subject.len = letters;
    buf_append(&subject, end, strlen(end));
    bool has_name = rules != NULL && tls_mapping_apply(rules, buf_span(&subject), &user);
    cr_assert_eq(has_name, user.len > 0);
    long len = rules == NULL ? -1 : (long)user.len;
    tls_mapping_free(rules);
    buf_close(&subject);
    buf_close(&user);
    return len;
}

Test(rules, limits)
{
    for (size_t beyond = 0; beyond < 2; beyond++) {
        long name = beyond ? 0 : TLS_USER_BYTES_MAX;
        cr_assert_eq(apply("DEFAULT", TLS_USER_BYTES_MAX + beyond, ""), name);
        cr_assert_eq(apply("RULE:.+/$0/U,DEFAULT", TLS_USER_BYTES_MAX + beyond, ""), name);
        cr_assert_eq(apply("RULE:a+?/b/,DEFAULT", TLS_MAPPING_MATCHES_MAX + beyond, ""),
                     beyond ? 0 : TLS_MAPPING_MATCHES_MAX);
    }
}

Test(rules, a_pattern_that_runs_away_does_not_lead_to_the_next_rule)
{
    cr_assert_eq(apply("RULE:(a|aa)+/x/,DEFAULT", 5, "!"), 6);
    cr_assert_eq(apply("RULE:(a|aa)+/x/,DEFAULT", 60, "!"), 0);
}

Test(rules, mistakes_are_found_before_a_client_comes)
{
    static const char *const cases[][2] = {
        {"", "rule 1: expected DEFAULT or RULE:"},
        {"DEFAULT,RULE:a/b", "rule 2: expected DEFAULT or RULE:"},
        {"RULE:a/b/c/", "rule 1: only L, U or a comma"},
        {"RULE:[a-z&&[^b]]/x/", "&&, is not supported"},
        {"RULE:a/$1/", "refers to no group"},
        {"RULE:(a)/${b}/", "refers to no group"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        cr_assert_eq(apply(cases[i][0], 1, ""), -1, "%s", cases[i][0]);
        cr_assert_not_null(strstr(message, cases[i][1]), "%s", message);
    }
}
