/* Roster's side of tests/integration/security/test_oracle.py, which documents the input format. */
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "server/core/request/access.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

enum { CLIENTS_MAX = 64 };

/* Principals are reused, so that their caches are tested too. */
static struct principal *principal_of(struct principal **known, struct span name, struct span host)
{
    struct acl_host client;
    ensure(acl_host_parse(host, &client));
    for (int i = 0;; i++) {
        ensure(i < CLIENTS_MAX);
        known[i] = known[i] != NULL ? known[i] : principal_new(name, client.address);
        if (span_equal(known[i]->name, name) &&
            memcmp(known[i]->address, client.address, ACL_HOST_BYTES) == 0) {
            return known[i];
        }
    }
}

int main(void)
{
    static struct principal *known[CLIENTS_MAX];
    struct state_fixture fixture;
    struct access_policy policy = {.is_on = true, .super_users = "User:root"};
    state_fixture_init(&fixture);
    struct access access = {.state = fixture.state, .policy = &policy};
    char verb, name[64], principal[64], host[64];
    struct acl acl;
    while (scanf(" %c %hhd %hhd %hhd %hhd %63s %63s %63s", &verb, &acl.resource, &acl.pattern,
                 &acl.operation, &acl.permission, name, principal, host) == 8) {
        acl.name = text(name);
        acl.principal = text(principal);
        acl.host = text(host);
        if (verb == '+' || verb == '-') {
            ensure(state_fixture_acl(&fixture, acl, verb == '-').error == 0);
        } else if (verb == 'f') {
            acl.name = name[0] == '_' ? SPAN_NULL : acl.name;
            acl.principal = principal[0] == '_' ? SPAN_NULL : acl.principal;
            acl.host = host[0] == '_' ? SPAN_NULL : acl.host;
            struct acls_range part = acls_range(acls_of(fixture.state), &acl);
            int count = 0;
            for (int32_t i = part.first; i < part.end; i++) {
                count += acl_matches(&acl, &acls_row(acls_of(fixture.state), i)->acl);
            }
            printf("%d\n", count);
        } else {
            struct principal *who =
                principal_of(known, text(principal + strlen("User:")), acl.host);
            policy.allows_uncovered = verb == '!';
            puts(access_allows(&access, who, (enum acl_operation)acl.operation,
                               (enum acl_resource)acl.resource, acl.name)
                     ? "ALLOWED"
                     : "DENIED");
        }
    }
    state_fixture_close(&fixture);
    return 0;
}
