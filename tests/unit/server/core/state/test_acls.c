/* ACL lookups against a linear search, host parsing against libc, and limits. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/security/acls.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

static uint64_t seed = 1;

static unsigned below(unsigned count)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(seed >> 33) % count;
}

#define ONE_OF(list) text((list)[below(sizeof(list) / sizeof(list)[0])])

static struct acl reading(struct span name)
{
    return (struct acl){ACL_TOPIC, ACL_LITERAL,    ACL_READ, ACL_ALLOW,
                        name,      text("User:a"), text("*")};
}

static bool is_for(const struct acl *acl, const struct acl_query *question)
{
    struct acl_host range, around;
    struct span user = span_of(acl->principal.data + 5, acl->principal.len - 5);
    cr_assert(acl_host_parse(acl->host, &range));
    return acl->principal.data[0] == 'U' &&
           (span_equal(user, question->user) || span_equal(user, ACL_WILDCARD)) &&
           acl_host_network(question->address, range.bits, &around) &&
           memcmp(around.address, range.address, ACL_HOST_BYTES) == 0;
}

static void compare_with_a_loop(const struct acls *acls, const struct acl_query *question)
{
    struct acl filter = {(int8_t)question->resource,
                         ACL_MATCH,
                         ACL_ANY,
                         ACL_ANY,
                         question->name,
                         SPAN_NULL,
                         SPAN_NULL};
    bool is_covered = false, matches[ACL_ALLOW + 1] = {0};
    for (int32_t i = 0; i < acls->count; i++) {
        const struct acl *acl = &acls_row(acls, i)->acl;
        is_covered |= acl_matches(&filter, acl);
        matches[acl->permission] |=
            acl_matches(&filter, acl) && is_for(acl, question) && acl->operation != ACL_WRITE;
    }
    struct acl_permissions permissions = acls_permissions(acls, question);
    cr_assert_eq(permissions.is_covered, is_covered);
    cr_assert_eq(permissions.allowed >> ACL_READ & 1, matches[ACL_ALLOW]);
    cr_assert_eq(permissions.denied >> ACL_READ & 1, matches[ACL_DENY]);
    cr_assert_eq(acls_find_deny(acls, question, ACL_READ) != NULL, matches[ACL_DENY]);
}

Test(acls, searches_find_what_a_loop_finds)
{
    static const char *const names[] = {"a",   "aa",   "aab", "ab", "aba",
                                        "abb", "abba", "b",   "*",  "*a"};
    static const char *const users[] = {"User:a", "User:ab", "User:*", "Team:a"};
    static const char *const hosts[] = {"*",          "10.0.0.1", "10.0.0.2", "10.0.0.0/31",
                                        "10.0.0.0/8", "::/0",     "::1"};
    static const char *const clients[] = {"10.0.0.1", "10.0.0.2", "11.0.0.1", "::1"};
    for (int life = 0; life < 60; life++) {
        struct state_fixture fixture;
        state_fixture_init(&fixture);
        for (int step = 0; step < 60; step++) {
            struct acl acl = {(int8_t)(ACL_TOPIC + below(2)),
                              (int8_t)(ACL_LITERAL + below(2)),
                              (int8_t)(ACL_ALL + below(3)),
                              (int8_t)(ACL_DENY + below(2)),
                              ONE_OF(names),
                              ONE_OF(users),
                              ONE_OF(hosts)};
            const struct acls *acls = acls_of(fixture.state);
            bool deletes = acls->count > 0 && below(5) == 0;
            acl = deletes ? acls_row(acls, (int32_t)below((unsigned)acls->count))->acl : acl;
            cr_assert_eq(state_fixture_acl(&fixture, acl, deletes).error, KAFKA_NONE);
            for (int i = 0; i < 5; i++) {
                struct acl_host client;
                cr_assert(acl_host_parse(ONE_OF(clients), &client));
                compare_with_a_loop(acls, &(struct acl_query){text("a"), client.address,
                                                              ACL_TOPIC + below(2), ONE_OF(names)});
            }
        }
        state_fixture_close(&fixture);
    }
}

Test(acls, a_prefix_matches_whichever_byte_follows_it)
{
    struct state_fixture fixture;
    struct acl acl = reading(text("a"));
    struct acl_host client;
    acl.pattern = ACL_PREFIXED;
    state_fixture_init(&fixture);
    cr_assert_eq(state_fixture_acl(&fixture, acl, false).error, KAFKA_NONE);
    cr_assert(acl_host_parse(text("::1"), &client));
    for (int i = 0; i <= UINT8_MAX; i++) {
        uint8_t name[] = {'a', (uint8_t)i};
        struct acl_query query = {text("a"), client.address, ACL_TOPIC, span_of(name, sizeof name)};
        compare_with_a_loop(acls_of(fixture.state), &query);
    }
    state_fixture_close(&fixture);
}

/* Changes are either random or adjacent to the previous one. */
Test(acls, each_change_finds_its_place)
{
    enum { NAMES = 200 };
    bool is_there[NAMES] = {0};
    char name[8];
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    for (unsigned step = 0, at = 0; step < 3000; step++) {
        at = below(2) == 0 ? below(NAMES) : (at + NAMES - 2 + below(5)) % NAMES;
        is_there[at] = below(3) > 0;
        snprintf(name, sizeof name, "%03u", at);
        cr_assert_eq(state_fixture_acl(&fixture, reading(text(name)), !is_there[at]).error,
                     KAFKA_NONE);
        const struct acls *acls = acls_of(fixture.state);
        int32_t place = 0;
        for (unsigned i = 0; i < NAMES; i++) {
            snprintf(name, sizeof name, "%03u", i);
            if (is_there[i] && !span_equal(acls_row(acls, place++)->acl.name, text(name))) {
                cr_assert_fail("%s is not in its place", name);
            }
        }
        cr_assert_eq(place, acls->count);
    }
    state_fixture_close(&fixture);
}

Test(acls, addresses_are_read_as_the_c_library_reads_them)
{
    static const char *const parts[] = {":",     ":", "::",      "0:", "1:",  "ffff:", "Ab:",   "1",
                                        "12345", ".", "1.2.3.4", "01", "256", "g",     "1:2:3:"};
    int good = 0;
    for (int i = 0; i < 100000; i++) {
        char host[80] = "";
        for (size_t n = below(8), len = 0; n > 0; n--) {
            len += (size_t)snprintf(host + len, sizeof host - len, "%s",
                                    (const char *)ONE_OF(parts).data);
        }
        uint8_t address[ACL_HOST_BYTES] = {[10] = 255, [11] = 255};
        bool is_good =
            inet_pton(AF_INET, host, address + 12) == 1 || inet_pton(AF_INET6, host, address) == 1;
        struct acl_host read;
        cr_assert(acl_host_parse(text(host), &read) == is_good &&
                      (!is_good || memcmp(read.address, address, sizeof address) == 0),
                  "%s", host);
        good += is_good;
    }
    cr_assert_gt(good, 1000);
}

Test(acls, ranges)
{
    struct acl_host range;
    cr_assert(acl_host_parse(text("10.255.3.4/9"), &range));
    cr_assert(range.bits == 105 && range.address[13] == 128 && range.address[15] == 0);
    cr_assert(acl_host_parse(text("1.2.3.4/32"), &range) && acl_host_parse(text("::/128"), &range));
    const char *const wrong[] = {"1.2.3.4/33", "::/129", "1.2.3.4/",     "/8",
                                 "localhost",  "**",     "::ffff:0:0/95"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        cr_assert_not(acl_host_parse(text(wrong[i]), &range), "%s", wrong[i]);
    }
}

Test(acls, limits)
{
    static char long_text[LIMIT_ACL_PRINCIPAL_BYTES + 1] = "User:";
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    for (size_t more = 0; more < 2; more++) {
        int16_t error = more == 0 ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
        struct acl acl = reading(span_of(long_text, LIMIT_ACL_NAME_BYTES + more));
        cr_assert_eq(state_fixture_acl(&fixture, acl, false).error, error);
        acl = reading(text("t"));
        acl.principal = span_of(long_text, LIMIT_ACL_PRINCIPAL_BYTES + more);
        cr_assert_eq(state_fixture_acl(&fixture, acl, false).error, error);
    }
    for (int i = 2; i < LIMIT_ACLS; i++) {
        char name[16];
        snprintf(name, sizeof name, "u%05d", i);
        struct acl acl = reading(text(name));
        record_append(&fixture.records, RECORD_ACL, &(struct record_acl){ACL_FIELDS(&acl)});
    }
    state_apply(fixture.state, ++fixture.index, fixture.term, 0, buf_span(&fixture.records), NULL,
                0);
    buf_close(&fixture.records);
    cr_assert_eq(acls_of(fixture.state)->count, LIMIT_ACLS);
    cr_assert_eq(state_fixture_acl(&fixture, reading(text("more")), false).error,
                 KAFKA_POLICY_VIOLATION);
    cr_assert_eq(state_fixture_acl(&fixture, reading(text("u00002")), false).error, KAFKA_NONE);
    state_fixture_close(&fixture);
}

Test(acls, a_cursor_and_a_snapshot_survive_changes)
{
    struct state_fixture fixture;
    struct acls_cursor walk = {0};
    struct buf bytes = BUF_EMPTY;
    state_fixture_init(&fixture);
    const struct acls *acls = acls_of(fixture.state);
    for (const char *name = "bcd"; *name != '\0'; name++) {
        state_fixture_acl(&fixture, reading(span_of(name, 1)), false);
    }
    uint64_t version = acls->version;
    void *frozen = state_freeze(fixture.state);
    cr_assert_eq(acls_next(acls, &walk)->name.data[0], 'b');
    state_fixture_acl(&fixture, reading(text("b")), true);
    cr_assert_eq(acls_next(acls, &walk)->name.data[0], 'c');
    state_fixture_acl(&fixture, reading(text("a")), false);
    cr_assert_eq(acls_next(acls, &walk)->name.data[0], 'd');
    cr_assert_null(acls_next(acls, &walk));
    state_encode(frozen, &bytes);
    state_release(fixture.state, frozen);
    cr_assert_eq(state_restore(fixture.state, buf_span(&bytes)), 0);
    cr_assert(acls->version == version && acls_contains(acls, &walk.last));
    buf_close(&bytes);
    state_fixture_close(&fixture);
}
