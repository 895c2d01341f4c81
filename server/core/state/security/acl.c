#include "server/core/state/security/acl.h"

#include "server/core/limits.h"
#include "server/core/state/security/acl_host.h"

/* [replicated] */
enum { WORDS_MAX = ACL_TWO_PHASE_COMMIT };

/* Each list begins with the name of ACL_ANY. */
static const char *const words[][WORDS_MAX] = {
    [ACL_FIELD_RESOURCE] = {"any", "topic", "group", "cluster", "transactional_id",
                            "delegation_token", "user"},
    [ACL_FIELD_PATTERN] = {"any", "match", "literal", "prefixed"},
    [ACL_FIELD_OPERATION] = {"any", "all", "read", "write", "create", "delete", "alter", "describe",
                             "cluster_action", "describe_configs", "alter_configs",
                             "idempotent_write", "create_tokens", "describe_tokens",
                             "two_phase_commit"},
    [ACL_FIELD_PERMISSION] = {"any", "deny", "allow"},
};

const char *acl_value_name(enum acl_field field, int value)
{
    if (value < ACL_ANY || value > WORDS_MAX) {
        return NULL;
    }
    return words[field][value - ACL_ANY];
}

/* Whether [text] equals the lower-case [word], ignoring case. */
static bool is_word(struct span text, const char *word)
{
    if (text.len != strlen(word)) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        int letter = text.data[i];
        if (letter >= 'A' && letter <= 'Z') {
            letter += 'a' - 'A';
        }
        if (letter != word[i]) {
            return false;
        }
    }
    return true;
}

int8_t acl_value(enum acl_field field, struct span word)
{
    for (int8_t value = ACL_ANY; acl_value_name(field, value) != NULL; value++) {
        if (is_word(word, acl_value_name(field, value))) {
            return value;
        }
    }
    return 0;
}

const char *acl_validate_filter(const struct acl *filter)
{
    if (acl_value_name(ACL_FIELD_RESOURCE, filter->resource) == NULL) {
        return "Unknown resource type.";
    }
    if (acl_value_name(ACL_FIELD_PATTERN, filter->pattern) == NULL) {
        return "Unknown pattern type.";
    }
    if (acl_value_name(ACL_FIELD_OPERATION, filter->operation) == NULL) {
        return "Unknown operation.";
    }
    if (acl_value_name(ACL_FIELD_PERMISSION, filter->permission) == NULL) {
        return "Unknown permission type.";
    }
    return NULL;
}

static_assert(LIMIT_ACL_NAME_BYTES == 249 && LIMIT_ACL_PRINCIPAL_BYTES == 1024,
              "the messages below state these limits");

static bool is_principal(struct span text)
{
    if (text.len == 0 || text.len > LIMIT_ACL_PRINCIPAL_BYTES) {
        return false;
    }
    return memchr(text.data, ':', text.len) != NULL;
}

const char *acl_validate(const struct acl *acl)
{
    const char *error = acl_validate_filter(acl);
    if (error != NULL) {
        return error;
    }
    bool has_any =
        acl->resource == ACL_ANY || acl->operation == ACL_ANY || acl->permission == ACL_ANY;
    bool has_filter_pattern = acl->pattern == ACL_ANY || acl->pattern == ACL_MATCH;
    if (has_any || has_filter_pattern) {
        return "\"any\" and \"match\" are valid only in filters.";
    }
    if (acl->name.len == 0 || acl->name.len > LIMIT_ACL_NAME_BYTES) {
        return "The resource's name must have 1 to 249 bytes.";
    }
    if (acl->resource == ACL_CLUSTER && !span_equal(acl->name, ACL_CLUSTER_NAME)) {
        return "The cluster resource must be named kafka-cluster.";
    }
    if (!is_principal(acl->principal)) {
        return "The principal must be User:NAME, with at most 1024 bytes.";
    }
    if (!acl_host_parse(acl->host, &(struct acl_host){0})) {
        return "The host must be *, an IP address, or a range such as 10.0.0.0/8. Host names are "
               "not supported.";
    }
    return NULL;
}

static bool matches_value(int8_t filter, int8_t value)
{
    return filter == ACL_ANY || filter == value;
}

static bool matches_text(struct span filter, struct span text)
{
    return span_is_null(filter) || span_equal(filter, text);
}

static bool covers(const struct acl *acl, struct span name)
{
    if (acl->pattern == ACL_LITERAL) {
        return span_equal(acl->name, name) || span_equal(acl->name, ACL_WILDCARD);
    }
    return acl->name.len <= name.len && span_equal(acl->name, span_of(name.data, acl->name.len));
}

static bool matches_name(const struct acl *filter, const struct acl *acl)
{
    if (filter->pattern == ACL_MATCH) {
        return span_is_null(filter->name) || covers(acl, filter->name);
    }
    return matches_value(filter->pattern, acl->pattern) && matches_text(filter->name, acl->name);
}

bool acl_matches(const struct acl *filter, const struct acl *acl)
{
    bool has_action = matches_value(filter->operation, acl->operation) &&
                      matches_value(filter->permission, acl->permission);
    if (!has_action) {
        return false;
    }
    bool has_resource = matches_value(filter->resource, acl->resource) && matches_name(filter, acl);
    if (!has_resource) {
        return false;
    }
    return matches_text(filter->principal, acl->principal) && matches_text(filter->host, acl->host);
}

struct acl acl_copy(struct arena *arena, const struct acl *acl)
{
    struct acl copy = *acl;
    copy.name = arena_copy(arena, acl->name);
    copy.principal = arena_copy(arena, acl->principal);
    copy.host = arena_copy(arena, acl->host);
    return copy;
}
