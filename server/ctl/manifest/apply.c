/* rosterctl apply. Only differences are sent, so an unchanged manifest writes nothing. */
#include <stdlib.h>

#include "rpc/base/buf.h"
#include "rpc/base/memory.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/json_items.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/parallel.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/group_set.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/commands/requirements.h"
#include "server/ctl/manifest/acl_changes.h"
#include "server/ctl/manifest/manifest.h"

struct run {
    struct ctl *ctl;
    struct manifest file, cluster;
    size_t changes_count;
    struct json_items changes; /* only for JSON, which is printed at the end */
    enum ctl_status status;    /* after a failure, nothing is sent or reported */

    /* The requests of one section are queued, and then sent together. */
    struct buf requests; /* of struct parallel_request */
    struct buf purposes; /* of struct purpose, one for each request */
};

/* [declared] and [current] are the entries of the file and the cluster; NULL: it has none. */
struct entry {
    const char *kind, *name;
    json_t *declared, *current;
};

struct purpose {
    struct entry entry;
    json_t *changes; /* to report when the request has succeeded */
};

static void warn(const struct run *run, struct entry entry, const char *message)
{
    if (entry.declared == NULL) {
        ctl_error("%s: %s %s: %s", run->ctl->apply.file, entry.kind, entry.name, message);
        return;
    }
    ctl_error("%s:%s: %s %s: %s", run->ctl->apply.file, ctl_text(entry.declared, "line"),
              entry.kind, entry.name, message);
}

static void locate_failure(const struct run *run, struct entry entry)
{
    if (run->status != CTL_OK) {
        warn(run, entry, "stopped at this entry");
    }
}

static bool may_send(const struct run *run)
{
    return run->status == CTL_OK && !run->ctl->apply.is_dry_run;
}

static void print_change(const json_t *change)
{
    const char *kind = ctl_text(change, "kind");
    const char *name = ctl_text(change, "name");
    const char *field = ctl_text(change, "field");
    const json_t *from = json_object_get(change, "from");
    const json_t *to = json_object_get(change, "to");
    json_t *before = manifest_format(from);
    json_t *after = manifest_format(to);
    if (json_is_null(from)) {
        terminal_print("+ %s %s %s: %s\n", kind, name, field, json_string_value(after));
    } else if (json_is_null(to)) {
        terminal_print("- %s %s %s: %s\n", kind, name, field, json_string_value(before));
    } else {
        terminal_print("~ %s %s %s: %s -> %s\n", kind, name, field, json_string_value(before),
                       json_string_value(after));
    }
    json_decref(before);
    json_decref(after);
}

/* [from] is NULL for an addition, and [to] for a removal. */
static json_t *change_new(struct entry entry, const char *field, json_t *from, json_t *to)
{
    return json_pack("{ss ss ss sO? sO?}", "kind", entry.kind, "name", entry.name, "field", field,
                     "from", from, "to", to);
}

static void report_change(struct run *run, json_t *change)
{
    run->changes_count++;
    if (run->ctl->is_json) {
        json_t *changes = json_pack("[O]", change);
        json_items_extend(&run->changes, changes);
        json_decref(changes);
    } else {
        print_change(change);
    }
}

static void report(struct run *run, struct entry entry, const char *field, json_t *from, json_t *to)
{
    if (run->status == CTL_OK) {
        json_t *change = change_new(entry, field, from, to);
        report_change(run, change);
        json_decref(change);
    }
}

static void report_all(struct run *run, const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        report_change(run, json_array_get(changes, i));
    }
}

/* Takes ownership of the request's path and body, and of [changes]. */
static void enqueue(struct run *run,
                    struct entry entry,
                    struct parallel_request request,
                    json_t *changes)
{
    buf_append(&run->requests, &request, sizeof request);
    buf_append(&run->purposes, &(struct purpose){entry, changes}, sizeof(struct purpose));
}

/* Like enqueue(), but a dry run only reports the changes. */
static void submit(struct run *run,
                   struct entry entry,
                   struct parallel_request request,
                   json_t *changes)
{
    if (may_send(run)) {
        enqueue(run, entry, request, changes);
        return;
    }
    if (run->status == CTL_OK) {
        report_all(run, changes);
    }
    json_decref(changes);
    json_decref(request.body);
    free(request.path);
}

static void report_sent(void *ctx, size_t index)
{
    struct run *run = ctx;
    const struct purpose *purposes = (void *)run->purposes.data;
    report_all(run, purposes[index].changes);
}

/* Sends the queue. Reports all changes that were made, and then the first failure. */
static void flush(struct run *run)
{
    struct parallel_request *requests = (void *)run->requests.data;
    const struct purpose *purposes = (void *)run->purposes.data;
    size_t count = run->requests.len / sizeof *requests;
    parallel_send(run->ctl->client, (struct parallel_batch){requests, count, report_sent, run});

    for (size_t i = 0; i < count; i++) {
        /* Any other status would promise that this request has changed nothing. */
        bool is_first_unknown = requests[i].status == CTL_UNKNOWN && run->status != CTL_UNKNOWN;
        bool is_first_failure = requests[i].status != CTL_OK && run->status == CTL_OK;
        if (is_first_failure || is_first_unknown) {
            run->status = requests[i].status;
            parallel_report(&requests[i]);
            locate_failure(run, purposes[i].entry);
        }
        json_decref(requests[i].error);
        json_decref(requests[i].body);
        free(requests[i].path);
        json_decref(purposes[i].changes);
    }
    buf_close(&run->requests);
    buf_close(&run->purposes);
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

static const json_t *or_null(const json_t *value)
{
    return value != NULL ? value : json_null();
}

/* Arrays are compared as sets. An absent value equals null. */
static bool is_same(const json_t *a, const json_t *b)
{
    if (!json_is_array(a) || !json_is_array(b)) {
        return json_equal(or_null(a), or_null(b));
    }
    json_t *added = subtract(a, b);
    json_t *removed = subtract(b, a);
    size_t count = json_array_size(added) + json_array_size(removed);
    json_decref(added);
    json_decref(removed);
    return count == 0;
}

/* Returns a new object with the values to send. Null removes one. */
static json_t *changed_values(const struct run *run, struct entry entry)
{
    const char *key;
    json_t *value;
    json_t *changed = json_object();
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
        bool is_undeclared = !json_is_null(value) && json_object_get(declared, key) == NULL;
        if (run->ctl->apply.prunes && is_undeclared) {
            json_object_set_new(changed, key, json_null());
        }
    }
    return changed;
}

static struct parallel_request request_of_values(struct entry entry, json_t *changed)
{
    const json_t *either = entry.declared != NULL ? entry.declared : entry.current;
    json_t *entity = json_object_get(either, "entity");
    struct parallel_request request = {.method = "PATCH", .body = json_deep_copy(changed)};
    bool is_quota = entity != NULL;
    if (is_quota) {
        json_object_update(request.body, entity);
        request.path = memory_strdup("/v1/quotas");
    } else {
        request.path = client_path("/v1/groups/", entry.name, "/settings");
    }
    return request;
}

static void apply_values(struct run *run, struct entry entry)
{
    json_t *changed = changed_values(run, entry);
    json_t *changes = json_array();
    const char *field;
    json_t *value;
    json_t *current = json_object_get(entry.current, "values");
    json_object_foreach(changed, field, value)
    {
        json_t *from = manifest_value(field, json_object_get(current, field));
        json_t *to = manifest_value(field, value);
        json_array_append_new(changes, change_new(entry, manifest_key(field), from, to));
        json_decref(from);
        json_decref(to);
    }
    if (json_object_size(changed) > 0) {
        submit(run, entry, request_of_values(entry, changed), json_incref(changes));
    }
    json_decref(changes);
    json_decref(changed);
}

/* Valid values depend on the nodes' configuration. A dry run also works for a read-only user. */
static void check_group(struct run *run, struct entry entry)
{
    json_t *changed = changed_values(run, entry);
    run->status = requirements_guard_settings(run->ctl, entry.name, changed);
    locate_failure(run, entry);
    if (run->status == CTL_OK && json_object_size(changed) > 0) {
        struct parallel_request request = request_of_values(entry, changed);
        json_object_set_new(request.body, "dry_run", json_true());
        request.ignored_code = run->ctl->apply.is_dry_run ? "GROUP_AUTHORIZATION_FAILED" : NULL;
        enqueue(run, entry, request, NULL);
    }
    json_decref(changed);
}

/* A node that does not respond may have one. */
static bool may_have_gateway(struct client *client)
{
    json_t *cluster = client_probe(client, "/v1/cluster");
    bool is_off =
        json_is_false(json_object_get(json_object_get(cluster, "own"), "gateway_enabled"));
    json_decref(cluster);
    return !is_off;
}

static void warn_of_kafkas_groups(const struct run *run)
{
    bool has_new_groups =
        json_object_size(run->file.groups) > json_object_size(run->cluster.groups);
    /* Those were not in the cluster's list, so their coordinator is not known yet. */
    bool asks = has_new_groups && may_send(run) && may_have_gateway(run->ctl->client);
    const char *name;
    json_t *declared;
    json_object_foreach(run->file.groups, name, declared)
    {
        json_t *group = json_incref(json_object_get(run->cluster.groups, name));
        if (group == NULL && asks) {
            char *path = client_path("/v1/groups/", name, "?limit=1");
            group = client_probe(run->ctl->client, path);
            free(path);
            client_reset_probes(run->ctl->client); /* or the next request pays for their time */
        }
        group_members_warn_of_kafka(group, name, GROUP_SET_NO_EFFECT);
        json_decref(group);
    }
}

static void apply_quota(struct run *run, struct entry entry)
{
    const char *user =
        json_string_value(json_object_get(json_object_get(entry.current, "entity"), "user"));
    /* --prune removes an undeclared quota only if the file lists its user under acls. */
    bool is_of_declared_user = user != NULL && json_object_get(run->file.acls, user) != NULL;
    if (entry.declared != NULL || is_of_declared_user) {
        apply_values(run, entry);
    }
}

/* ---- Topics ---- */

/* A topic that exists must be of the kind that the file declares. */
static void check_topic(struct run *run, struct entry entry)
{
    bool declares_names = json_object_get(entry.declared, "shards") != NULL;
    const char *kind = declares_names ? "shards" : "partitions";
    if (entry.current == NULL || json_object_get(entry.current, kind) != NULL) {
        return;
    }

    if (json_object_size(entry.current) == 0) {
        ctl_error("topic %s belongs to Kafka; remove it from the file", entry.name);
    } else if (declares_names) {
        ctl_error("topic %s has numbered shards; declare its partitions", entry.name);
    } else {
        ctl_error("topic %s has named shards; declare its shards", entry.name);
    }
    run->status = CTL_REJECTED;
    locate_failure(run, entry);
}

/* Returns a new object with the labels to send, by the names of their shards. */
static json_t *changed_requirements(struct entry entry)
{
    const char *name;
    json_t *labels;
    json_t *changed = json_object();
    json_object_foreach(json_object_get(entry.declared, "requires"), name, labels)
    {
        const json_t *old = json_object_get(json_object_get(entry.current, "requires"), name);
        /* apply_shards() warns of these. */
        bool is_skipped =
            json_is_string(json_object_get(json_object_get(entry.current, "shards"), name));
        if (!is_skipped && !requirements_are_same(labels, old)) {
            json_object_set(changed, name, labels);
        }
    }
    return changed;
}

static void check_requirements(struct run *run, struct entry entry)
{
    if (entry.current == NULL) {
        return; /* none of its shards is running */
    }
    json_t *changed = changed_requirements(entry);
    run->status = requirements_guard(run->ctl, entry.name, changed);
    locate_failure(run, entry);
    json_decref(changed);
}

/* This also creates the shards that are new, so that none of them runs without its requirements. */
static void apply_requirements(struct run *run, struct entry entry)
{
    json_t *changed = changed_requirements(entry);
    if (json_object_size(changed) > 0) {
        flush(run); /* so that the changes are reported in the order of the file */
    }
    if (may_send(run)) {
        run->status = named_shards_send_requirements(run->ctl, entry.name, changed);
        locate_failure(run, entry);
    }

    const char *name;
    json_t *labels;
    json_object_foreach(changed, name, labels)
    {
        json_t *old = json_object_get(json_object_get(entry.current, "requires"), name);
        json_t *field = json_sprintf("requires.%s", name);
        report(run, entry, json_string_value(field), old,
               json_array_size(labels) > 0 ? labels : NULL);
        json_decref(field);
    }
    json_decref(changed);
}

/* Creates or reweights the shards [names], which all have the same declared weight. */
static void apply_batch(struct run *run, struct entry entry, json_t *names)
{
    int64_t count = 0;
    json_t *weight = json_object_get(json_object_get(entry.declared, "shards"),
                                     json_string_value(json_array_get(names, 0)));
    flush(run); /* so that the changes are reported in the order of the file */
    if (may_send(run)) {
        run->status = named_shards_send(run->ctl, entry.name, "create", names,
                                        json_integer_value(weight), &count);
        locate_failure(run, entry);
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
    json_t *value;
    json_t *batches = json_object(); /* names by weight, since a request has only one weight */
    if (entry.current == NULL && json_object_size(shards) == 0) {
        /* No batch will create this topic. */
        struct parallel_request request = {.method = "POST", .body = json_object()};
        request.path = client_path("/v1/topics/", entry.name, "/shards");
        submit(run, entry, request, json_pack("[o]", change_new(entry, "shards", NULL, shards)));
    }

    json_object_foreach(shards, key, value)
    {
        const json_t *old = json_object_get(json_object_get(entry.current, "shards"), key);
        if (json_is_string(old)) {
            ctl_error("shard %s/%s is %s, and is skipped; remove it from the file", entry.name, key,
                      json_string_value(old));
            continue;
        }
        bool has_new_weight = json_integer_value(value) >= 0 && !json_equal(old, value);
        if (old == NULL || has_new_weight) {
            const char *weight = ctl_text(shards, key);
            json_t *batch = manifest_get_or_add(batches, weight, json_array());
            json_array_append_new(batch, json_string(key));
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
        apply_requirements(run, entry);
        apply_shards(run, entry, json_object_get(entry.declared, "shards"));
    } else if (from == NULL) {
        struct parallel_request request = {.method = "POST", .path = memory_strdup("/v1/topics")};
        request.body = json_pack("{ss sO}", "topic", entry.name, "partition_count", to);
        submit(run, entry, request, json_pack("[o]", change_new(entry, "partitions", from, to)));
    } else if (json_integer_value(to) > json_integer_value(from)) {
        struct parallel_request request = {.method = "PUT"};
        request.path = client_path("/v1/topics/", entry.name, "/partitions");
        request.body = json_pack("{sO}", "partition_count", to);
        submit(run, entry, request, json_pack("[o]", change_new(entry, "partitions", from, to)));
    } else if (!json_equal(from, to)) {
        warn(run, entry, "it has more partitions than declared, and keeps them");
    }
}

/* ---- ACLs ---- */

enum acl_action { ADD, REMOVE };

static const json_t *operations_of(const json_t *entry, const char *permission)
{
    return json_object_get(json_object_get(entry, "grant"), permission);
}

/* Returns a new array with the changes that add the ACLs with [permission] that only the file has,
 * or that remove those that it lacks. */
static json_t *plan_acls(const struct run *run, enum acl_action action, const char *permission)
{
    json_t *source = action == ADD ? run->file.acls : run->cluster.acls;
    json_t *other = action == ADD ? run->cluster.acls : run->file.acls;
    json_t *changes = json_array();
    const char *user;
    json_t *entries;
    json_object_foreach(source, user, entries)
    {
        const char *key;
        json_t *entry;
        json_object_foreach(entries, key, entry)
        {
            const json_t *match = json_object_get(json_object_get(other, user), key);
            json_t *operations =
                subtract(operations_of(entry, permission), operations_of(match, permission));
            if (json_array_size(operations) > 0) {
                json_t *grant = json_pack("{ss sO}", "user", user, permission, operations);
                json_object_update_missing(grant, json_object_get(entry, "grant"));
                json_array_append_new(
                    changes, json_pack("{ss sO sO so}", "key", key, "entry", entry, "operations",
                                       operations, "grant", grant));
            }
            json_decref(operations);
        }
    }
    return changes;
}

static struct entry entry_of(const json_t *change, enum acl_action action)
{
    return (struct entry){.kind = "acl",
                          .name = ctl_text(json_object_get(change, "grant"), "user"),
                          .declared = action == ADD ? json_object_get(change, "entry") : NULL};
}

static void apply_acls(struct run *run, enum acl_action action, const char *permission)
{
    if (run->status != CTL_OK) {
        return;
    }
    json_t *changes = plan_acls(run, action, permission);
    size_t count = json_array_size(changes);
    for (size_t done = 0; done < count && run->status == CTL_OK;) {
        size_t end = count;
        if (may_send(run)) {
            const char *path = action == ADD ? "/v1/acls" : "/v1/acls/delete";
            run->status = acl_changes_send(run->ctl->client, path, changes, done, &end);
        }
        locate_failure(run, entry_of(json_array_get(changes, done), action));

        for (; done < end; done++) {
            const json_t *change = json_array_get(changes, done);
            json_t *operations = json_object_get(change, "operations");
            report(run, entry_of(change, action), ctl_text(change, "key"),
                   action == ADD ? NULL : operations, action == ADD ? operations : NULL);
        }
    }
    json_decref(changes);
}

/* ---- The command ---- */

/* Visits each entry that is in either section, and sends what that has queued. */
static void visit_all(struct run *run,
                      const char *kind,
                      json_t *declared,
                      json_t *current,
                      void (*visit)(struct run *, struct entry))
{
    const char *name;
    json_t *value;
    json_t *both = json_copy(declared);
    json_object_update_missing(both, current);
    json_object_foreach(both, name, value)
    {
        struct entry entry = {kind, name, json_object_get(declared, name),
                              json_object_get(current, name)};
        if (run->status == CTL_OK) {
            visit(run, entry);
        }
    }
    flush(run);
    json_decref(both);
}

static void apply_all(struct run *run)
{
    /* The checks come first, so that a mistake that they find changes nothing. */
    visit_all(run, "topic", run->file.topics, run->cluster.topics, check_topic);
    visit_all(run, "topic", run->file.topics, run->cluster.topics, check_requirements);
    visit_all(run, "group", run->file.groups, run->cluster.groups, check_group);

    /* Settings precede the shards that they limit. */
    visit_all(run, "group", run->file.groups, run->cluster.groups, apply_values);
    if (run->status == CTL_OK) {
        warn_of_kafkas_groups(run);
    }
    visit_all(run, "topic", run->file.topics, run->cluster.topics, apply_topic);

    /* Denials are added first and removed last. So at no moment is anything allowed that both the
     * old and the new ACLs deny. */
    apply_acls(run, ADD, "deny");
    apply_acls(run, ADD, "allow");
    visit_all(run, "quota", run->file.quotas, run->cluster.quotas, apply_quota);
    if (run->ctl->apply.prunes) {
        apply_acls(run, REMOVE, "allow");
        apply_acls(run, REMOVE, "deny");
    }
}

static void print_result(const struct run *run)
{
    size_t count = run->changes_count;
    /* After a failure a script still needs the changes that were made. As text they have been
     * printed one by one. */
    bool has_result = run->status == CTL_OK || count > 0;
    if (run->ctl->is_json && has_result) {
        json_t *result = json_pack("{sb s[]}", "executed", !run->ctl->apply.is_dry_run, "changes");
        json_items_print_object(result, &run->changes, 1);
        json_decref(result);
    } else if (run->status == CTL_OK && count == 0) {
        terminal_print("no changes\n");
    } else if (run->status == CTL_OK) {
        const char *done = run->ctl->apply.is_dry_run ? "to apply (dry run)" : "applied";
        terminal_print("%zu change%s %s\n", count, terminal_plural(count), done);
    }
}

enum ctl_status apply_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    if (ctl->apply.file == NULL) {
        ctl_error("specify the manifest with -f FILE, or -f - for standard input");
        return CTL_USAGE;
    }
    struct run run = {.ctl = ctl, .changes = {.key = "changes"}};
    manifest_init(&run.file);
    manifest_init(&run.cluster);
    if (manifest_read(&run.file, ctl->apply.file)) {
        run.status = manifest_fetch(&run.cluster, ctl, &run.file);
    } else {
        run.status = CTL_USAGE;
    }

    interrupt_set_advice("the manifest may be partially applied; it is safe to retry");
    apply_all(&run);
    print_result(&run);
    if (run.status != CTL_OK && client_has_changed(ctl->client)) {
        interrupt_print_advice();
        run.status = CTL_UNKNOWN;
    }
    buf_close(&run.changes.text);
    manifest_close(&run.file);
    manifest_close(&run.cluster);
    return run.status;
}
