#include "server/ctl/manifest/manifest.h"

#include <stdlib.h>

#include "server/ctl/cli/duration.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/acls.h"
#include "server/ctl/commands/group_set.h"

const char *const manifest_entity_keys[QUOTA_TYPES] = {"user", "client_id", "ip"};

void manifest_init(struct manifest *manifest)
{
    *manifest = (struct manifest){json_object(), json_object(), json_object(), json_object()};
}

void manifest_close(struct manifest *manifest)
{
    json_decref(manifest->topics);
    json_decref(manifest->groups);
    json_decref(manifest->acls);
    json_decref(manifest->quotas);
}

bool manifest_contains(const json_t *array, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (json_equal(json_array_get(array, i), item)) {
            return true;
        }
    }
    return false;
}

json_t *manifest_get_or_add(json_t *object, const char *key, json_t *initial)
{
    if (json_object_get(object, key) == NULL) {
        json_object_set(object, key, initial);
    }
    json_decref(initial);
    return json_object_get(object, key);
}

void manifest_add_acl(struct manifest *manifest, const char *user, const struct acl *acl, int line)
{
    const char *permission = acl_value_name(ACL_FIELD_PERMISSION, acl->permission);
    const char *resource = acl_value_name(ACL_FIELD_RESOURCE, acl->resource);
    json_t *name =
        json_pack("s%+", acl->name.data, acl->name.len, acl->pattern == ACL_PREFIXED ? "*" : "");
    json_t *grant;
    if (acl->resource == ACL_CLUSTER) {
        grant = json_pack("{s[] sb}", permission, "cluster", true);
    } else {
        /* "s+" joins two strings, so the key is "groups" or "topics". */
        grant = json_pack("{s[] s+[O]}", permission, resource, "s", name);
    }
    json_object_set_new(grant, "host", json_pack("s%", acl->host.data, acl->host.len));

    /* ACLs that differ only in their operation share an entry. */
    json_t *key = json_sprintf("%s=%s host=%s %s", resource, json_string_value(name),
                               ctl_text(grant, "host"), permission);
    json_t *entries = manifest_get_or_add(manifest->acls, user, json_object());
    json_t *entry = manifest_get_or_add(entries, json_string_value(key),
                                        json_pack("{si so}", "line", line, "grant", grant));
    json_t *operations = json_object_get(json_object_get(entry, "grant"), permission);
    json_t *operation = json_string(acl_value_name(ACL_FIELD_OPERATION, acl->operation));
    if (!manifest_contains(operations, operation)) {
        json_array_append(operations, operation);
    }
    json_decref(operation);
    json_decref(key);
    json_decref(name);
}

json_t *manifest_add_quota(struct manifest *manifest, json_t *entity, int line)
{
    char *key = json_dumps(entity, 0);
    bool is_new = json_object_get(manifest->quotas, key) == NULL;
    json_t *entry = manifest_get_or_add(
        manifest->quotas, key, json_pack("{si so s{}}", "line", line, "entity", entity, "values"));
    free(key);
    return is_new ? json_object_get(entry, "values") : NULL;
}

const char *manifest_key(const char *field)
{
    const struct group_set_option *option = group_set_options;
    while (option->key != NULL && strcmp(option->field, field) != 0) {
        option++;
    }
    return option->key != NULL ? option->key : field;
}

json_t *manifest_value(const char *field, json_t *value)
{
    if (json_is_integer(value) && strstr(field, "_ms") != NULL) {
        return json_string(duration_format(json_integer_value(value)).text);
    }
    return json_is_null(value) ? NULL : json_incref(value);
}

/* 17 digits represent every double exactly, but show 0.1 as 0.10000000000000001. */
static json_t *format_number(double number)
{
    char text[32];
    snprintf(text, sizeof text, "%.15g", number);
    if (strtod(text, NULL) != number) {
        return json_sprintf("%.17g", number);
    }
    return json_string(text);
}

json_t *manifest_format(const json_t *value)
{
    if (json_is_number(value)) {
        return format_number(json_number_value(value));
    }
    if (json_is_string(value)) {
        return json_string(json_string_value(value));
    }
    if (json_is_boolean(value)) {
        return json_string(json_is_true(value) ? "true" : "false");
    }

    json_t *text = json_string("");
    for (size_t i = 0; i < json_array_size(value); i++) {
        json_t *longer = json_pack("s++", json_string_value(text), i > 0 ? "," : "",
                                   json_string_value(json_array_get(value, i)));
        json_decref(text);
        text = longer;
    }
    return text;
}

/* ---- The cluster's configuration ---- */

struct fetch {
    struct manifest *manifest;
    const struct manifest *scope;
    struct client *client;
    enum ctl_status status;
};

/* Whether no string in [item] has a NUL, or the admin API's replacement for invalid UTF-8. */
static bool is_text(json_t *item)
{
    const char *key;
    json_t *value;
    json_object_foreach(item, key, value)
    {
        const char *text = json_string_value(value);
        if (text == NULL) {
            continue;
        }
        bool has_nul = strlen(text) != json_string_length(value);
        bool has_replacement = strstr(text, "\xef\xbf\xbd") != NULL; /* U+FFFD */
        if (has_nul || has_replacement) {
            return false;
        }
    }
    return true;
}

static void warn_skipped(const json_t *item)
{
    char *text = json_dumps(item, 0);
    ctl_error("skipped, because a manifest cannot express it: %s", text);
    free(text);
}

/* Adds the weight of a named shard, or the reason why it must not be created. */
static void add_shard(json_t *shards, const json_t *shard)
{
    /* The stream's listing creates these. A manifest would create them without their parents. */
    if (ctl_is_true(shard, "stream")) {
        const char *key = ctl_text_is(shard, "phase", "vacant") ? "former_name" : "name";
        json_object_set_new(shards, ctl_text(shard, key), json_string("a stream shard"));
        return;
    }
    if (ctl_text_is(shard, "phase", "vacant")) {
        if (json_object_get(shard, "former_name") != NULL) {
            json_object_set_new(shards, ctl_text(shard, "former_name"),
                                json_string("a deleted parent"));
        }
        return;
    }

    /* An unlisted shard counts as missing. An export omits it, and creating it resumes it. */
    if (ctl_text_is(shard, "phase", "unlisted")) {
        return;
    }

    const char *field = "weight";
    if (!ctl_text_is(shard, "phase", "live")) {
        field = "phase";
    } else if (!ctl_text_is(shard, "state", "active")) {
        field = "state";
    }
    json_object_set(shards, ctl_text(shard, "name"), json_object_get(shard, field));
}

static void add_shards(void *topic, json_t *page)
{
    const json_t *list = json_object_get(page, "shards");
    bool is_named = json_object_get(json_array_get(list, 0), "phase") != NULL;
    if (!is_named) {
        json_object_set(topic, "partitions", json_object_get(page, "partition_count"));
        return;
    }
    json_t *shards = manifest_get_or_add(topic, "shards", json_object());
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *shard = json_array_get(list, i);
        add_shard(shards, shard);
        json_t *labels = json_object_get(shard, "requires");
        if (labels != NULL) {
            json_t *labels_by_name = manifest_get_or_add(topic, "requires", json_object());
            json_object_set(labels_by_name, ctl_text(shard, "name"), labels);
        }
    }
}

static void fetch_topic(struct fetch *fetch, json_t *item)
{
    const char *name = ctl_text(item, "topic");
    if (fetch->scope != NULL && json_object_get(fetch->scope->topics, name) == NULL) {
        return;
    }
    json_t *topic = manifest_get_or_add(fetch->manifest->topics, name, json_object());
    if (ctl_is_true(item, "upstream")) {
        return;
    }

    if (json_is_false(json_object_get(item, "named"))) {
        json_object_set(topic, "partitions", json_object_get(item, "partition_count"));
        return;
    }

    char *path = client_path("/v1/topics/", name, "/shards");
    fetch->status =
        client_visit_pages(fetch->client, path, (struct client_visitor){add_shards, topic});
    free(path);
}

/* Returns a new reference, or NULL. The list lacks the settings that the user may not read, and
 * may show another name than the group has. A request then gets the settings, or the error. */
static json_t *fetch_settings(struct fetch *fetch, json_t *item)
{
    json_t *settings = json_object_get(item, "settings");
    if (settings != NULL && is_text(item)) {
        return json_incref(settings);
    }

    /* Only a stale read is served for a group that has moved back to Kafka. */
    bool is_in_kafka = json_object_get(item, "coordinator") != NULL;
    char *path = client_path("/v1/groups/", ctl_text(item, "group"),
                             is_in_kafka ? "/settings?stale=true" : "/settings");
    fetch->status =
        client_request_ignoring(fetch->client, "GET", path, NULL, "GROUP_ID_NOT_FOUND", &settings);
    free(path);
    return settings;
}

static void fetch_group(struct fetch *fetch, json_t *item)
{
    const char *name = ctl_text(item, "group");
    if (fetch->scope != NULL && json_object_get(fetch->scope->groups, name) == NULL) {
        return;
    }
    json_t *settings = fetch_settings(fetch, item);
    json_t *coordinator = json_object_get(item, "coordinator");
    if (settings != NULL) {
        json_object_set_new(fetch->manifest->groups, name,
                            json_pack("{so sO*}", "values", settings, "coordinator", coordinator));
    } else if (!is_text(item)) {
        warn_skipped(item);
    }
}

static bool has_user_prefix(const char *text)
{
    return strncmp(text, "User:", strlen("User:")) == 0;
}

/* Whether a grant in a file can express [acl]. Kafka's tools can create ACLs for which there is
 * none. [name] is that of the resource. */
static bool has_grant(const struct acl *acl, const char *user, const char *name)
{
    if (acl_validate_filter(acl) != NULL) {
        return false;
    }
    if (user[0] == '\0' || has_user_prefix(user)) {
        return false;
    }

    /* A grant is for topics, groups or the cluster, and the cluster has no prefixes. In its names a
     * '*' marks a prefix, or alone means all. */
    bool has_star = strchr(name, '*') != NULL;
    if (acl->pattern != ACL_LITERAL) {
        return acl->resource <= ACL_GROUP && !has_star;
    }
    bool is_valid_name = !has_star || strcmp(name, "*") == 0;
    return acl->resource <= ACL_CLUSTER && is_valid_name;
}

static void fetch_acl(struct fetch *fetch, json_t *item)
{
    const char *principal = ctl_text(item, "principal");
    const char *name = ctl_text(item, "name");
    const char *user = has_user_prefix(principal) ? principal + strlen("User:") : "";
    if (fetch->scope != NULL && json_object_get(fetch->scope->acls, user) == NULL) {
        return;
    }

    struct acl acl = {
        .resource = acl_value(ACL_FIELD_RESOURCE, span_from_cstr(ctl_text(item, "resource"))),
        .pattern = acl_value(ACL_FIELD_PATTERN, span_from_cstr(ctl_text(item, "pattern"))),
        .operation = acl_value(ACL_FIELD_OPERATION, span_from_cstr(ctl_text(item, "operation"))),
        .permission = acl_value(ACL_FIELD_PERMISSION, span_from_cstr(ctl_text(item, "permission"))),
        .name = span_from_cstr(name),
        .host = span_from_cstr(ctl_text(item, "host")),
    };
    if (is_text(item) && has_grant(&acl, user, name)) {
        manifest_add_acl(fetch->manifest, user, &acl, 0);
    } else {
        warn_skipped(item);
    }
}

static void fetch_quota(struct fetch *fetch, json_t *item)
{
    /* In a file this name would mean the default entity. */
    bool has_reserved_name = ctl_text_is(item, "user", MANIFEST_DEFAULT_ENTITY) ||
                             ctl_text_is(item, "client_id", MANIFEST_DEFAULT_ENTITY);
    if (!is_text(item) || has_reserved_name) {
        warn_skipped(item);
        return;
    }

    json_t *entity = json_object();
    for (int type = 0; type < QUOTA_TYPES; type++) {
        const char *key = manifest_entity_keys[type];
        json_object_set(entity, key, json_object_get(item, key));
        json_object_del(item, key);
    }
    /* A manifest cannot declare these, so `export` omits them, and --prune leaves them alone. */
    for (int key = 0; key < QUOTA_KEYS; key++) {
        if (quota_entity_validate_enforced(key) != NULL) {
            json_object_del(item, quota_entity_keys[key]);
        }
    }

    /* What remains of the item are its quotas. */
    if (json_object_size(item) == 0) {
        json_decref(entity);
        return;
    }
    json_t *values = manifest_add_quota(fetch->manifest, entity, 0);
    json_object_update(values, item);
}

struct list {
    struct fetch *fetch;
    const char *items;
    void (*add)(struct fetch *, json_t *);
};

static void add_page(void *ctx, json_t *page)
{
    const struct list *list = ctx;
    const json_t *items = json_object_get(page, list->items);
    for (size_t i = 0; list->fetch->status == CTL_OK && i < json_array_size(items); i++) {
        list->add(list->fetch, json_array_get(items, i));
    }
    if (list->fetch->scope != NULL) {
        acls_warn_if_off(page);
    }
}

static void fetch_list(struct fetch *fetch,
                       const char *items,
                       void (*add)(struct fetch *, json_t *))
{
    if (fetch->status != CTL_OK) {
        return;
    }
    struct list list = {fetch, items, add};
    enum ctl_status status;
    char *path = client_path("/v1/", items, "");
    bool has_pages = strcmp(items, "acls") != 0;
    if (has_pages) {
        status = client_visit_pages(fetch->client, path, (struct client_visitor){add_page, &list});
    } else {
        json_t *page;
        status = client_request(fetch->client, "GET", path, NULL, &page);
        add_page(&list, page);
        json_decref(page);
    }
    if (fetch->status == CTL_OK) {
        fetch->status = status;
    }
    free(path);
}

/* An unused section is not read, so it needs no permission. */
enum ctl_status manifest_fetch(struct manifest *manifest,
                               struct ctl *ctl,
                               const struct manifest *scope)
{
    struct fetch fetch = {manifest, scope, ctl->client, CTL_OK};
    bool has_users = scope == NULL || json_object_size(scope->acls) > 0;
    if (scope == NULL || json_object_size(scope->topics) > 0) {
        fetch_list(&fetch, "topics", fetch_topic);
    }
    if (scope == NULL || json_object_size(scope->groups) > 0) {
        fetch_list(&fetch, "groups", fetch_group);
    }
    if (has_users) {
        fetch_list(&fetch, "acls", fetch_acl);
    }

    bool has_quotas = scope == NULL || json_object_size(scope->quotas) > 0;
    bool prunes_quotas = has_users && ctl->apply.prunes; /* those of the declared users */
    if (has_quotas || prunes_quotas) {
        fetch_list(&fetch, "quotas", fetch_quota);
    }
    return fetch.status;
}
