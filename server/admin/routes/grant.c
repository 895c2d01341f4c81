#include "server/admin/routes/grant.h"

#include "rpc/kafka/errors.h"
#include "server/admin/limits.h"
#include "server/config/roles.h"
#include "server/core/limits.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/respond.h"

struct grant_parser {
    struct exchange *exchange;
    bool are_filters;
    struct acl base;
    const struct role *role;            /* NULL: none */
    uint16_t operations[ACL_ALLOW + 1]; /* by permission: the bit 1 << operation */
    struct span *names[ACL_CLUSTER + 1];
    int32_t names_count[ACL_CLUSTER + 1];
    struct grant *grant;
};

static bool reject(const struct grant_parser *parser, const char *why)
{
    respond_error(parser->exchange, 400, KAFKA_INVALID_REQUEST, "%s", why);
    return false;
}

static bool has(const struct grant_parser *parser, const char *name)
{
    return json_object_get(parser->exchange->json, name) != NULL;
}

/* ---- Body fields ---- */

static bool read_principal(struct grant_parser *parser)
{
    struct exchange *exchange = parser->exchange;
    const struct span kind = SPAN_LITERAL("User:");
    struct span user;
    if (!body_text(exchange, exchange->json, "user", &user)) {
        return false;
    }
    if (user.len == 0 || (user.len >= kind.len && memcmp(user.data, kind.data, kind.len) == 0)) {
        return reject(parser, "Specify the user name without the prefix \"User:\".");
    }
    uint8_t *principal = arena_alloc(&exchange->arena, kind.len + user.len);
    memcpy(principal, kind.data, kind.len);
    memcpy(principal + kind.len, user.data, user.len);
    parser->base.principal = span_of(principal, kind.len + user.len);
    parser->base.host = parser->are_filters ? SPAN_NULL : ACL_WILDCARD;
    return !has(parser, "host") || body_text(exchange, exchange->json, "host", &parser->base.host);
}

static bool read_operations(struct grant_parser *parser, enum acl_permission permission)
{
    struct exchange *exchange = parser->exchange;
    struct span *words;
    int32_t count;
    if (!body_texts(exchange, exchange->json, acl_value_name(ACL_FIELD_PERMISSION, (int)permission),
                    ACL_TWO_PHASE_COMMIT, &words, &count)) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        int8_t operation = acl_value(ACL_FIELD_OPERATION, words[i]);
        if (operation == 0) {
            return reject(parser,
                          "Unknown operation. Valid operations are read, describe, create, alter, "
                          "delete, describe_configs, alter_configs, cluster_action and all.");
        }
        parser->operations[permission] |= (uint16_t)(1 << operation);
    }
    return true;
}

static bool read_names(struct grant_parser *parser, const char *member, enum acl_resource resource)
{
    return body_texts(parser->exchange, parser->exchange->json, member, ADMIN_GRANTED_NAMES,
                      &parser->names[resource], &parser->names_count[resource]);
}

static void set_name(struct grant_parser *parser, enum acl_resource resource, struct span name)
{
    parser->names[resource] = arena_alloc(&parser->exchange->arena, sizeof name);
    parser->names[resource][0] = name;
    parser->names_count[resource] = 1;
}

static bool read_cluster(struct grant_parser *parser)
{
    const json_t *cluster = json_object_get(parser->exchange->json, "cluster");
    if (json_is_true(cluster)) {
        set_name(parser, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
    return cluster == NULL || json_is_boolean(cluster) ||
           reject(parser, "\"cluster\" must be true or false.");
}

static bool read_role(struct grant_parser *parser)
{
    struct span name;
    if (!body_text(parser->exchange, parser->exchange->json, "role", &name)) {
        return false;
    }
    parser->role = roles_find(name);
    if (parser->role == NULL) {
        return reject(parser, "The role must be " ROLES_NAMES ".");
    }
    if (has(parser, "allow") || has(parser, "deny") || has(parser, "cluster")) {
        return reject(parser, "A role can be combined only with groups, topics and a host.");
    }
    for (enum acl_resource resource = ACL_TOPIC; resource <= ACL_GROUP; resource++) {
        if (parser->names_count[resource] == 0 && parser->role->needs_names) {
            return reject(parser,
                          "Specify the groups and the topics of this role; \"*\" means all.");
        }
        if (parser->names_count[resource] == 0) {
            set_name(parser, resource, ACL_WILDCARD);
        }
    }
    set_name(parser, ACL_CLUSTER, ACL_CLUSTER_NAME);
    return true;
}

/* ---- The ACLs ---- */

static bool add(struct grant_parser *parser,
                struct acl acl,
                enum acl_permission permission,
                uint16_t set)
{
    struct grant *grant = parser->grant;
    for (int8_t operation = ACL_ANY; operation <= ACL_TWO_PHASE_COMMIT; operation++) {
        if ((set & 1 << operation) == 0) {
            continue;
        }
        acl.permission = (int8_t)permission;
        acl.operation = operation;
        if (!parser->are_filters && acl_validate(&acl) != NULL) {
            return reject(parser, acl_validate(&acl));
        }
        if (grant->count == LIMIT_CHANGES) {
            return reject(parser,
                          "The request expands to too many ACLs. Send several smaller requests.");
        }
        grant->acls[grant->count++] = acl;
    }
    return true;
}

static bool add_operations(struct grant_parser *parser, struct acl acl)
{
    if (parser->role != NULL) {
        return add(parser, acl, ACL_ALLOW, parser->role->operations[acl.resource]);
    }
    if ((parser->operations[ACL_ALLOW] | parser->operations[ACL_DENY]) == 0) {
        return parser->are_filters
                   ? add(parser, acl, (enum acl_permission)ACL_ANY, 1 << ACL_ANY)
                   : reject(parser, "Specify a role, or operations to allow or to deny.");
    }
    return add(parser, acl, ACL_DENY, parser->operations[ACL_DENY]) &&
           add(parser, acl, ACL_ALLOW, parser->operations[ACL_ALLOW]);
}

static bool add_name(struct grant_parser *parser, enum acl_resource resource, struct span name)
{
    struct acl acl = parser->base;
    bool is_prefix = name.len > 1 && name.data[name.len - 1] == '*';
    acl.resource = (int8_t)resource;
    acl.pattern = is_prefix ? ACL_PREFIXED : ACL_LITERAL;
    acl.name = span_of(name.data, name.len - is_prefix);
    if (!parser->are_filters && name.len > 1 && memchr(acl.name.data, '*', acl.name.len) != NULL) {
        return reject(parser, "A name may have \"*\" only at its end.");
    }
    return add_operations(parser, acl);
}

static bool add_all(struct grant_parser *parser)
{
    bool has_names = false;
    for (enum acl_resource resource = ACL_TOPIC; resource <= ACL_CLUSTER; resource++) {
        for (int32_t i = 0; i < parser->names_count[resource]; i++) {
            has_names = true;
            if (!add_name(parser, resource, parser->names[resource][i])) {
                return false;
            }
        }
    }
    if (has_names) {
        return true;
    }
    return parser->are_filters ? add_operations(parser, parser->base)
                               : reject(parser, "Specify groups, topics or the cluster.");
}

bool grant_read(struct exchange *exchange, bool are_filters, struct grant *grant)
{
    struct grant_parser parser = {
        .exchange = exchange,
        .are_filters = are_filters,
        .base = {.resource = ACL_ANY, .pattern = ACL_ANY},
        .grant = grant,
    };
    *grant = (struct grant){
        .acls = arena_alloc_raw(&exchange->arena, LIMIT_CHANGES * sizeof *grant->acls)};
    return body_has_only(exchange, exchange->json,
                         are_filters ? "user host role allow deny groups topics cluster dry_run"
                                     : "user host role allow deny groups topics cluster") &&
           read_principal(&parser) && read_operations(&parser, ACL_ALLOW) &&
           read_operations(&parser, ACL_DENY) && read_names(&parser, "groups", ACL_GROUP) &&
           read_names(&parser, "topics", ACL_TOPIC) && read_cluster(&parser) &&
           (!has(&parser, "role") || read_role(&parser)) && add_all(&parser);
}
