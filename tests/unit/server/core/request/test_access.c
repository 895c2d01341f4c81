/* The authorizer. tests/integration/security/test_oracle.py compares it with Kafka's own. */
#include <criterion/criterion.h>

#include "server/core/request/access.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

static struct state_fixture fixture;
static struct access_policy policy;
static struct access rules;
static struct principal *ann;
static uint64_t denials;
static const struct acl *rule;

static void note(void *ctx, const struct access_denial *denial)
{
    (void)ctx;
    rule = denial->rule;
}

static void begin(void)
{
    state_fixture_init(&fixture);
    policy = (struct access_policy){.is_on = true};
    rules = (struct access){fixture.state, &policy, &denials, note, NULL, false};
    ann = principal_new(text("ann"), (uint8_t[PRINCIPAL_ADDRESS_BYTES]){0});
}

static void end(void)
{
    principal_release(ann);
    state_fixture_close(&fixture);
}

TestSuite(access, .init = begin, .fini = end);

static struct acl acl(int8_t permission, int8_t operation, int8_t pattern, const char *name)
{
    return (struct acl){ACL_TOPIC,  pattern,          operation, permission,
                        text(name), text("User:ann"), text("*")};
}

static bool may(enum acl_operation operation, const char *topic)
{
    return access_allows(&rules, ann, operation, ACL_TOPIC, text(topic));
}

Test(access, only_an_allow_implies)
{
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_READ, ACL_LITERAL, "t"), false);
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_ALTER_CONFIGS, ACL_LITERAL, "t"), false);
    state_fixture_acl(&fixture, acl(ACL_DENY, ACL_READ, ACL_LITERAL, "*"), false);
    cr_assert_eq(access_operations(&rules, ann, ACL_TOPIC, text("t")),
                 1 << ACL_DESCRIBE | 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_ALTER_CONFIGS);
}

Test(access, a_prefix_covers_longer_names)
{
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_READ, ACL_PREFIXED, "job"), false);
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_READ, ACL_PREFIXED, "*"), false);
    cr_assert(may(ACL_READ, "job") && may(ACL_READ, "jobs"));
    cr_assert(!may(ACL_READ, "jo") && !may(ACL_READ, "ajob") && !may(ACL_READ, ""));
    cr_assert_not(access_allows(&rules, ann, ACL_READ, ACL_GROUP, text("job")));
}

Test(access, the_wildcard_covers_names_that_begin_with_it)
{
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_READ, ACL_PREFIXED, "*"), false);
    cr_assert(may(ACL_READ, "*x"));
    state_fixture_acl(&fixture, acl(ACL_DENY, ACL_READ, ACL_LITERAL, "*"), false);
    cr_assert_not(may(ACL_READ, "*x"));
}

Test(access, a_change_or_a_snapshot_invalidates_the_cache)
{
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_READ, ACL_LITERAL, "u"), false);
    struct buf before = state_fixture_snapshot(&fixture);
    cr_assert_not(may(ACL_READ, "t"));
    state_fixture_acl(&fixture, acl(ACL_ALLOW, ACL_READ, ACL_LITERAL, "t"), false);
    cr_assert(may(ACL_READ, "t"));
    cr_assert_eq(state_restore(fixture.state, buf_span(&before)), 0);
    cr_assert_not(may(ACL_READ, "t"));
    buf_close(&before);
}

Test(access, super_users_and_resources_without_acls)
{
    policy.allows_uncovered = true;
    cr_assert(may(ACL_DELETE, "t"));
    struct acl other = acl(ACL_ALLOW, ACL_READ, ACL_LITERAL, "*");
    other.principal = text("User:bob");
    state_fixture_acl(&fixture, other, false);
    state_fixture_acl(&fixture, acl(ACL_DENY, ACL_ALL, ACL_LITERAL, "u"), false);
    policy.super_users = "User:an;User:anna;User:Ann;ann;User:*";
    cr_assert_not(may(ACL_DELETE, "t"));
    policy.super_users = "User:bob; User:ann ;";
    cr_assert_eq(access_operations(&rules, ann, ACL_TOPIC, text("u")), 3576);
    cr_assert_eq(access_operations(&rules, ann, ACL_GROUP, text("u")), 3400);
    cr_assert_eq(access_operations(&rules, ann, ACL_CLUSTER, ACL_CLUSTER_NAME), 8096);
}

Test(access, only_access_check_reports_a_denial)
{
    state_fixture_acl(&fixture, acl(ACL_DENY, ACL_WRITE, ACL_LITERAL, "t"), false);
    state_fixture_acl(&fixture, acl(ACL_DENY, ACL_READ, ACL_PREFIXED, "t"), false);
    cr_assert(!may(ACL_WRITE, "t") && denials == 0);
    cr_assert_not(access_check(&rules, ann, ACL_WRITE, ACL_TOPIC, text("t")));
    cr_assert(denials == 1 && rule->operation == ACL_WRITE);
    cr_assert_not(access_check(&rules, ann, ACL_ALTER, ACL_TOPIC, text("t")));
    cr_assert(denials == 2 && rule == NULL);
}
