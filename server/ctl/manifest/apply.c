/* rosterctl apply. Only differences are sent, so an unchanged manifest writes nothing. */
#include <stdlib.h>

#include "rpc/base/memory.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/group_set.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/manifest/manifest.h"

struct run {
    struct ctl *ctl;
    struct manifest file, cluster;
    json_t *changes;
    enum ctl_status status; /* after a failure, nothing is sent or reported */
};

/* [declared] and [current] are the entries of the file and the cluster; NULL: it has none. */
struct entry {
    const char *kind, *name;
    json_t *declared, *current;
};

static void warn(const struct run *run, struct entry entry, const char *message)
{
    bool has_line = entry.declared != NULL;
    ctl_error("%s%s%s: %s %s: %s", run->ctl->file, has_line ? ":" : "",
              has_line ? ctl_text(entry.declared, "line") : "", entry.kind, entry.name, message);
}

static void locate_failure(const struct run *run, struct entry entry)
{
    if (run->status != CTL_OK) {
        warn(run, entry, "stopped at this entry");
    }
}

/* Takes ownership of [path] and [body]. */
static void submit(struct run *run, const char *method, char *path, json_t *body)
{
    json_t *response = NULL;
    if (run->status == CTL_OK && !run->ctl->is_dry_run) {
        run->status = client_request(run->ctl->client, method, path, body, &response);
    }
    json_decref(response);
    json_decref(body);
    free(path);
}

/* [from] is NULL for an addition, and [to] for a removal. */
static void report(struct run *run, struct entry entry, const char *field, json_t *from, json_t *to)
{
    if (run->status != CTL_OK) {
        return;
    }
    json_array_append_new(run->changes,
                          json_pack("{ss ss ss sO? sO?}", "kind", entry.kind, "name", entry.name,
                                    "field", field, "from", from, "to", to));
    json_t *before = manifest_format(from), *after = manifest_format(to);
    const char *sign = from == NULL ? "+" : to == NULL ? "-" : "~";
    if (!run->ctl->is_json) {
        printf("%s %s %s %s: %s%s%s\n", sign, entry.kind, entry.name, field,
               json_string_value(before), *sign == '~' ? " -> " : "", json_string_value(after));
    }
    json_decref(before);
    json_decref(after);
}

/* Returns a new array with the items of [a] that are not in [b]. */
static json_t *subtract(const json_t *a, const json_t *b)
{
    json_t *rest = json_array();
    for (size_t i = 0; i < json_array_size(a); i++) {
        if (!manifest_contains(b, json_array_get(a, i))) {
            json_array_append(rest, json_array_get(a, i));
        }
    }
    return rest;
}

/* ---- Group settings and quotas ---- */

/* Arrays are compared as sets. An absent value equals null. */
static bool is_same(const json_t *a, const json_t *b)
{
    if (!json_is_array(a) || !json_is_array(b)) {
        return json_equal(a != NULL ? a : json_null(), b != NULL ? b : json_null());
    }
    json_t *added = subtract(a, b), *removed = subtract(b, a);
    size_t count = json_array_size(added) + json_array_size(removed);
    json_decref(added);
    json_decref(removed);
    return count == 0;
}

/* Returns a new object with the values to send. Null removes one. */
static json_t *changed_values(const struct run *run, struct entry entry)
{
    const char *key;
    json_t *value, *changed = json_object();
    json_t *declared = json_object_get(entry.declared, "values");
    json_t *current = json_object_get(entry.current, "values");
    json_object_foreach(declared, key, value)
    {
        if (!is_same(value, json_object_get(current, key))) {
            json_object_set(changed, key, value);
        }
    }
    json_object_foreach(current, key, value)
    {
        if (run->ctl->prunes && !json_is_null(value) && json_object_get(declared, key) == NULL) {
            json_object_set_new(changed, key, json_null());
        }
    }
    return changed;
}

static void apply_values(struct run *run, struct entry entry)
{
    json_t *changed = changed_values(run, entry);
    json_t *entity =
        json_object_get(entry.declared != NULL ? entry.declared : entry.current, "entity");
    if (json_object_size(changed) > 0 && entity == NULL) {
        submit(run, "PUT", client_path("/v1/groups/", entry.name, "/settings"),
               json_incref(changed));
    } else if (json_object_size(changed) > 0) {
        json_t *body = json_copy(entity);
        json_object_update(body, changed);
        submit(run, "POST", memory_strdup("/v1/quotas"), body);
    }
    const char *field;
    json_t *value, *current = json_object_get(entry.current, "values");
    json_object_foreach(changed, field, value)
    {
        json_t *from = manifest_value(field, json_object_get(current, field));
        json_t *to = manifest_value(field, value);
        report(run, entry, manifest_key(field), from, to);
        json_decref(from);
        json_decref(to);
    }
    json_decref(changed);
}

/* Valid values depend on the nodes' configuration. A dry run also works for a read-only user. */
static void check_group(struct run *run, struct entry entry)
{
    json_t *response = NULL, *body = changed_values(run, entry);
    char *path = client_path("/v1/groups/", entry.name, "/settings");
    if (json_object_size(body) > 0) {
        json_object_set_new(body, "dry_run", json_true());
        run->status = client_request_ignoring(
            run->ctl->client, "PUT", path, body,
            run->ctl->is_dry_run ? "GROUP_AUTHORIZATION_FAILED" : NULL, &response);
    }
    json_decref(response);
    json_decref(body);
    free(path);
}

static void apply_group(struct run *run, struct entry entry)
{
    apply_values(run, entry);
    char *path = client_path("/v1/groups/", entry.name, "?limit=1");
    bool is_created = entry.current == NULL && run->status == CTL_OK && !run->ctl->is_dry_run;
    json_t *group = is_created ? client_probe(run->ctl->client, path) : json_incref(entry.current);
    group_members_warn_of_kafka(group, entry.name, GROUP_SET_NO_EFFECT);
    json_decref(group);
    free(path);
}

static void apply_quota(struct run *run, struct entry entry)
{
    const char *user =
        json_string_value(json_object_get(json_object_get(entry.current, "entity"), "user"));
    if (entry.declared != NULL || (user != NULL && json_object_get(run->file.acls, user) != NULL)) {
        apply_values(run, entry);
    }
}

/* ---- Topics ---- */

static void check_topic(struct run *run, struct entry entry)
{
    bool is_named = json_object_get(entry.declared, "shards") != NULL;
    if (entry.current != NULL &&
        json_object_get(entry.current, is_named ? "shards" : "partitions") == NULL) {
        ctl_error("topic %s %s", entry.name,
                  json_object_size(entry.current) == 0 ? "belongs to Kafka; remove it from the file"
                  : is_named ? "has numbered shards; declare its partitions"
                             : "has named shards; declare its shards");
        run->status = CTL_REJECTED;
    }
}

/* Creates or reweights the shards [names], which all have the same declared weight. */
static void apply_batch(struct run *run, struct entry entry, json_t *names)
{
    int64_t count = 0;
    json_t *weight = json_object_get(json_object_get(entry.declared, "shards"),
                                     json_string_value(json_array_get(names, 0)));
    if (run->status == CTL_OK && !run->ctl->is_dry_run) {
        run->status = named_shards_send(run->ctl, entry.name, "create", names,
                                        json_integer_value(weight), &count);
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        json_t *name = json_array_get(names, i);
        json_t *old =
            json_object_get(json_object_get(entry.current, "shards"), json_string_value(name));
        json_t *field = json_sprintf("weights.%s", json_string_value(name));
        if (old == NULL) {
            report(run, entry, "shards", NULL, name);
        }
        if (json_integer_value(weight) >= 0) {
            report(run, entry, json_string_value(field), old, weight);
        }
        json_decref(field);
    }
}

static void apply_shards(struct run *run, struct entry entry, json_t *shards)
{
    const char *key;
    json_t *value, *batches = json_object();
    if (entry.current == NULL && json_object_size(shards) == 0) {
        submit(run, "POST", client_path("/v1/topics/", entry.name, "/shards"), json_object());
        report(run, entry, "shards", NULL, shards);
    }
    json_object_foreach(shards, key, value)
    {
        const json_t *old = json_object_get(json_object_get(entry.current, "shards"), key);
        if (json_is_string(old)) {
            ctl_error("shard %s/%s is %s, and is skipped; remove it from the file", entry.name, key,
                      json_string_value(old));
        } else if (old == NULL || (json_integer_value(value) >= 0 && !json_equal(old, value))) {
            json_array_append_new(manifest_get_or_add(batches, ctl_text(shards, key), json_array()),
                                  json_string(key));
        }
    }
    json_object_foreach(batches, key, value)
    {
        apply_batch(run, entry, value);
    }
    json_decref(batches);
}

static void apply_topic(struct run *run, struct entry entry)
{
    json_t *from = json_object_get(entry.current, "partitions");
    json_t *to = json_object_get(entry.declared, "partitions");
    if (to == NULL) {
        apply_shards(run, entry, json_object_get(entry.declared, "shards"));
    } else if (from == NULL) {
        submit(run, "POST", memory_strdup("/v1/topics"),
               json_pack("{ss sO}", "topic", entry.name, "partitions", to));
        report(run, entry, "partitions", from, to);
    } else if (json_integer_value(to) > json_integer_value(from)) {
        submit(run, "PUT", client_path("/v1/topics/", entry.name, "/partitions"),
               json_pack("{sO}", "partitions", to));
        report(run, entry, "partitions", from, to);
    } else if (!json_equal(from, to)) {
        warn(run, entry, "it has more partitions than declared, and keeps them");
    }
}

/* ---- ACLs ---- */

/* Adds the ACLs with [permission] that only the file has, or removes those that it lacks. */
static void apply_acls(struct run *run, const char *permission, bool removes)
{
    const char *user, *key;
    json_t *entries, *entry;
    json_t *source = removes ? run->cluster.acls : run->file.acls;
    json_t *other = removes ? run->file.acls : run->cluster.acls;
    json_object_foreach(source, user, entries)
    {
        json_object_foreach(entries, key, entry)
        {
            json_t *grant = json_object_get(entry, "grant");
            json_t *match =
                json_object_get(json_object_get(json_object_get(other, user), key), "grant");
            json_t *rest =
                subtract(json_object_get(grant, permission), json_object_get(match, permission));
            if (run->status == CTL_OK && json_array_size(rest) > 0) {
                struct entry acl = {"acl", user, removes ? NULL : entry, NULL};
                json_t *body = json_pack("{ss sO}", "user", user, permission, rest);
                json_object_update_missing(body, grant);
                submit(run, "POST", memory_strdup(removes ? "/v1/acls/delete" : "/v1/acls"), body);
                report(run, acl, key, removes ? rest : NULL, removes ? NULL : rest);
                locate_failure(run, acl);
            }
            json_decref(rest);
        }
    }
}

/* ---- The command ---- */

/* Visits each entry that is in either section. */
static void visit_all(struct run *run,
                      const char *kind,
                      json_t *declared,
                      json_t *current,
                      void (*visit)(struct run *, struct entry))
{
    const char *name;
    json_t *value, *both = json_copy(declared);
    json_object_update_missing(both, current);
    json_object_foreach(both, name, value)
    {
        struct entry entry = {kind, name, json_object_get(declared, name),
                              json_object_get(current, name)};
        if (run->status == CTL_OK) {
            visit(run, entry);
            locate_failure(run, entry);
        }
    }
    json_decref(both);
}

/* Settings precede the shards that they limit. The order of the ACLs never allows what both the old
 * and the new ones deny. */
static void apply_all(struct run *run)
{
    visit_all(run, "topic", run->file.topics, run->cluster.topics, check_topic);
    visit_all(run, "group", run->file.groups, run->cluster.groups, check_group);
    visit_all(run, "group", run->file.groups, run->cluster.groups, apply_group);
    visit_all(run, "topic", run->file.topics, run->cluster.topics, apply_topic);
    apply_acls(run, "deny", false);
    apply_acls(run, "allow", false);
    visit_all(run, "quota", run->file.quotas, run->cluster.quotas, apply_quota);
    if (run->ctl->prunes) {
        apply_acls(run, "allow", true);
        apply_acls(run, "deny", true);
    }
}

enum ctl_status apply_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    if (ctl->file == NULL) {
        ctl_error("specify the manifest with -f FILE, or -f - for standard input");
        return CTL_USAGE;
    }
    struct run run = {.ctl = ctl, .changes = json_array()};
    manifest_init(&run.file);
    manifest_init(&run.cluster);
    run.status = manifest_read(&run.file, ctl->file) ? manifest_fetch(&run.cluster, ctl, &run.file)
                                                     : CTL_USAGE;
    apply_all(&run);
    size_t count = json_array_size(run.changes);
    json_t *result = json_pack("{sb so}", "executed", !ctl->is_dry_run, "changes", run.changes);
    if (ctl->is_json && (run.status == CTL_OK || count > 0)) {
        ctl_print_json(result);
    } else if (run.status == CTL_OK && count == 0) {
        puts("no changes");
    } else if (run.status == CTL_OK) {
        printf("%zu change%s %s\n", count, count == 1 ? "" : "s",
               ctl->is_dry_run ? "to apply (dry run)" : "applied");
    }
    if (run.status != CTL_OK && client_has_changed(ctl->client)) {
        ctl_error("the manifest was partially applied; it is safe to retry");
        run.status = CTL_UNKNOWN;
    }
    json_decref(result);
    manifest_close(&run.file);
    manifest_close(&run.cluster);
    return run.status;
}
