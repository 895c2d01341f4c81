#include "server/ctl/commands/requirements.h"

#include <stdlib.h>
#include <string.h>

#include "server/core/limits.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/shard_filter.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/commands/typed_label.h"
#include "server/ctl/manifest/manifest.h"

constexpr size_t PLAN_BATCH = 1000; /* shards in one request */
constexpr size_t SHOWN_SHARDS = 10;

json_t *requirements_parse(const char *text)
{
    json_t *labels = json_array();
    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ",");
        const char *problem = typed_label_check(span_of(at, len));
        if (problem != nullptr) {
            ctl_error("invalid label '%.*s': %s", (int)len, at, problem);
            json_decref(labels);
            return nullptr;
        }
        json_array_append_new(labels, json_stringn(at, len));
        at += len;
        if (*at == '\0') {
            return labels;
        }
    }
}

static bool is_subset(const json_t *a, const json_t *b)
{
    for (size_t i = 0; i < json_array_size(a); i++) {
        if (!manifest_contains(b, json_array_get(a, i))) {
            return false;
        }
    }
    return true;
}

bool requirements_are_same(const json_t *a, const json_t *b)
{
    return is_subset(a, b) && is_subset(b, a);
}

json_t *requirements_format(const json_t *labels)
{
    return json_array_size(labels) == 0 ? json_null() : manifest_format(labels);
}

static void take_shards(void *labels_by_name, json_t *page)
{
    const json_t *shards = json_object_get(page, "shards");
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *shard = json_array_get(shards, i);
        if (json_object_get(shard, "name") == nullptr || named_shards_is_deleted(shard)) {
            continue;
        }
        json_t *labels = json_object_get(shard, "requires");
        json_object_set_new(labels_by_name, ctl_text(shard, "name"),
                            labels == nullptr ? json_array() : json_incref(labels));
    }
}

/* [ids] is as in a shard_filter. */
static enum ctl_status fetch_labels(struct client *client,
                                    const char *topic,
                                    json_t *ids,
                                    json_t *labels_by_name)
{
    char *path = client_path("/v1/topics/", topic, "/shards");
    struct shard_filter filter = {path, "shards", "UNKNOWN_TOPIC_OR_PARTITION", .ids = ids};
    enum ctl_status status =
        shard_filter_visit(client, filter, (struct client_visitor){take_shards, labels_by_name});
    free(path);
    return status;
}

/* ---- Labels that a change would remove ---- */

/* Adds those of the [labels] to [set] that are not [excluded]. Both of these may be NULL. */
static void add_labels(json_t *set, const json_t *labels, const json_t *excluded)
{
    for (size_t i = 0; i < json_array_size(labels); i++) {
        json_t *label = json_array_get(labels, i);
        if (!manifest_contains(excluded, label) && !manifest_contains(set, label)) {
            json_array_append(set, label);
        }
    }
}

/* Returns a new array. [current] has the labels by name. */
static json_t *find_lost(const json_t *current,
                         const char *name,
                         const json_t *parents,
                         const json_t *labels)
{
    json_t *lost = json_array();
    const json_t *own = json_object_get(current, name);
    if (own != nullptr) {
        add_labels(lost, own, labels);
        return lost;
    }
    for (size_t i = 0; i < json_array_size(parents); i++) {
        const char *parent = json_string_value(json_array_get(parents, i));
        add_labels(lost, json_object_get(current, parent), labels);
    }
    return lost;
}

static void add_ids(json_t *ids, const char *topic, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        shard_filter_add(ids, topic, json_string_value(json_array_get(names, i)));
    }
}

enum ctl_status requirements_guard_removal(struct ctl *ctl,
                                           const char *topic,
                                           const json_t *names,
                                           const json_t *parents,
                                           const json_t *labels)
{
    json_t *current = json_object();
    json_t *ids = json_object();
    add_ids(ids, topic, names);
    add_ids(ids, topic, parents);
    enum ctl_status status = fetch_labels(ctl->client, topic, ids, current);
    json_decref(ids);

    size_t count = 0;
    for (size_t i = 0; i < json_array_size(names) && status == CTL_OK; i++) {
        const char *name = json_string_value(json_array_get(names, i));
        json_t *lost = find_lost(current, name, parents, labels);
        if (json_array_size(lost) > 0) {
            count++;
        }
        if (json_array_size(lost) > 0 && count <= SHOWN_SHARDS) {
            json_t *text = requirements_format(lost);
            ctl_error("shard %s/%s would lose the requirement %s", topic, name,
                      json_string_value(text));
            json_decref(text);
        }
        json_decref(lost);
    }
    json_decref(current);
    if (count == 0) {
        return status;
    }
    if (count > SHOWN_SHARDS) {
        ctl_error("in all, %zu shards would lose a requirement", count);
    }
    ctl_error("Nothing was changed. Give --require all labels that are to stay, or add --replace.");
    return CTL_REJECTED;
}

/* ---- The guard ---- */

/* What the plans for one change have found. */
struct losses {
    json_t *groups;  /* by name: the item of the first plan, with the shard_count of all plans */
    bool has_others; /* groups that no plan names */
};

/* Takes ownership of [body]. [*plan] is NULL if the topic is missing. */
static enum ctl_status fetch_plan(struct ctl *ctl, const char *topic, json_t *body, json_t **plan)
{
    char *path = client_path("/v1/topics/", topic, "/shards/plan");
    enum ctl_status status = client_request_ignoring(ctl->client, "POST", path, body,
                                                     "UNKNOWN_TOPIC_OR_PARTITION", plan);
    json_decref(body);
    free(path);
    return status;
}

static void add_losses(struct losses *losses, const char *topic, const json_t *plan)
{
    const json_t *groups = json_object_get(plan, "groups");
    for (size_t i = 0; i < json_array_size(groups); i++) {
        json_t *group = json_array_get(groups, i);
        json_t *known = json_object_get(losses->groups, ctl_text(group, "group"));
        if (known == nullptr) {
            json_object_set_new(group, "topic", json_string(topic));
            json_object_set(losses->groups, ctl_text(group, "group"), group);
        } else {
            json_int_t count =
                ctl_integer(known, "shard_count") + ctl_integer(group, "shard_count");
            json_object_set_new(known, "shard_count", json_integer(count));
        }
    }
    if ((size_t)ctl_integer(plan, "group_count") > json_array_size(groups)) {
        losses->has_others = true;
    }
}

/* Takes ownership of [body]. */
static enum ctl_status add_plan(struct ctl *ctl,
                                const char *topic,
                                json_t *body,
                                struct losses *losses)
{
    json_t *plan;
    enum ctl_status status = fetch_plan(ctl, topic, body, &plan);
    add_losses(losses, topic, plan);
    json_decref(plan);
    return status;
}

static void report_group(const json_t *group)
{
    size_t count = (size_t)ctl_integer(group, "shard_count");
    json_t *missing = requirements_format(json_object_get(group, "missing_labels"));
    ctl_error(
        "group %s: %zu running shard%s would have no owner; for %s/%s, no available member "
        "has %s",
        ctl_text(group, "group"), count, terminal_plural(count), ctl_text(group, "topic"),
        ctl_text(group, "name"), json_string_value(missing));
    json_decref(missing);
}

/* Closes [losses], and returns whether there were any. */
static bool report_losses(struct losses *losses)
{
    const char *name;
    const json_t *group;
    json_object_foreach(losses->groups, name, group)
    {
        report_group(group);
    }
    if (losses->has_others) {
        ctl_error("running shards would have no owner in groups that are not shown to you");
    }
    bool has_losses = losses->has_others || json_object_size(losses->groups) > 0;
    json_decref(losses->groups);
    return has_losses;
}

/* Closes [losses]. [status] is that of the plans. */
static enum ctl_status conclude(const struct ctl *ctl,
                                struct losses *losses,
                                enum ctl_status status)
{
    bool has_losses = report_losses(losses);

    /* The port for workers changes shards, but has no plans. */
    if (status == CTL_USAGE) {
        ctl_error(
            "to change requirements without checking that all shards keep an owner, add --execute");
    }
    if (status != CTL_OK || !has_losses) {
        return status;
    }
    if (ctl->apply.is_dry_run) {
        ctl_error("applying this needs --execute");
        return CTL_OK;
    }
    ctl_error("Nothing was changed. Start members with these labels first, or add --execute.");
    return CTL_REJECTED;
}

/* Returns a new array for plans. Shards with the same labels tend to have the same result, so they
 * stand together. */
static json_t *plan_items(json_t *labels_by_name)
{
    const char *key;
    json_t *value;
    json_t *items_by_labels = json_object();
    json_object_foreach(labels_by_name, key, value)
    {
        if (json_array_size(value) > 0) {
            json_t *text = manifest_format(value);
            json_t *same =
                manifest_get_or_add(items_by_labels, json_string_value(text), json_array());
            json_array_append_new(same, json_pack("{ss sO}", "name", key, "requires", value));
            json_decref(text);
        }
    }
    json_t *items = json_array();
    json_object_foreach(items_by_labels, key, value)
    {
        json_array_extend(items, value);
    }
    json_decref(items_by_labels);
    return items;
}

enum ctl_status requirements_guard(struct ctl *ctl, const char *topic, json_t *labels_by_name)
{
    if (ctl->executes) {
        return CTL_OK;
    }
    json_t *items = plan_items(labels_by_name);
    struct losses losses = {.groups = json_object()};
    enum ctl_status status = CTL_OK;
    for (size_t at = 0; at < json_array_size(items) && status == CTL_OK;) {
        json_t *batch = named_shards_next_batch(items, PLAN_BATCH, &at);
        status = add_plan(ctl, topic, json_pack("{so}", "shards", batch), &losses);
    }
    json_decref(items);
    return conclude(ctl, &losses, status);
}

/* A plan counts the shards that would stop, but names only one for each group. So this halves a
 * batch until all of its shards stop, or none does. */
struct search {
    struct ctl *ctl;
    const char *topic;
    struct losses losses;
    json_t *stopped;
    json_t *batches; /* those that are still to be examined, the next one last */
};

/* A plan is rejected if it has more labels than a topic may have. */
static bool has_too_many_labels(const json_t *batch)
{
    json_t *labels = json_array();
    for (size_t i = 0; i < json_array_size(batch) && json_array_size(labels) <= LIMIT_TOPIC_LABELS;
         i++) {
        add_labels(labels, json_object_get(json_array_get(batch, i), "requires"), nullptr);
    }
    bool is_too_many = json_array_size(labels) > LIMIT_TOPIC_LABELS;
    json_decref(labels);
    return is_too_many;
}

static bool stops_all(const json_t *plan, size_t count)
{
    const json_t *groups = json_object_get(plan, "groups");
    for (size_t i = 0; i < json_array_size(groups); i++) {
        if ((size_t)ctl_integer(json_array_get(groups, i), "shard_count") == count) {
            return true;
        }
    }
    return count == 1 && ctl_integer(plan, "group_count") > 0; /* the group may be hidden */
}

static void halve(struct search *search, const json_t *batch)
{
    json_t *first = json_array();
    json_t *second = json_array();
    size_t count = json_array_size(batch);
    for (size_t i = 0; i < count; i++) {
        json_array_append(i < count / 2 ? first : second, json_array_get(batch, i));
    }
    json_array_append_new(search->batches, second);
    json_array_append_new(search->batches, first);
}

static enum ctl_status examine(struct search *search, json_t *batch)
{
    size_t count = json_array_size(batch);
    if (count > 1 && has_too_many_labels(batch)) {
        halve(search, batch);
        return CTL_OK;
    }
    json_t *plan;
    enum ctl_status status =
        fetch_plan(search->ctl, search->topic, json_pack("{sO}", "shards", batch), &plan);
    if (stops_all(plan, count)) {
        add_losses(&search->losses, search->topic, plan);
        for (size_t i = 0; i < count; i++) {
            json_object_set(search->stopped, ctl_text(json_array_get(batch, i), "name"),
                            json_true());
        }
    } else if (ctl_integer(plan, "group_count") > 0) {
        halve(search, batch);
    }
    json_decref(plan);
    return status;
}

enum ctl_status requirements_find_stopped(struct ctl *ctl,
                                          const char *topic,
                                          json_t *labels_by_name,
                                          json_t *stopped)
{
    if (ctl->executes) {
        return CTL_OK;
    }
    json_t *items = plan_items(labels_by_name);
    struct search search = {ctl, topic, {.groups = json_object()}, stopped, json_array()};
    for (size_t at = 0; at < json_array_size(items);) {
        json_array_insert_new(search.batches, 0, named_shards_next_batch(items, PLAN_BATCH, &at));
    }
    json_decref(items);

    enum ctl_status status = CTL_OK;
    while (status == CTL_OK && json_array_size(search.batches) > 0) {
        size_t last = json_array_size(search.batches) - 1;
        json_t *batch = json_incref(json_array_get(search.batches, last));
        json_array_remove(search.batches, last);
        status = examine(&search, batch);
        json_decref(batch);
    }
    json_decref(search.batches);
    report_losses(&search.losses);
    return status;
}

enum ctl_status requirements_guard_merge(struct ctl *ctl,
                                         const char *topic,
                                         const char *first,
                                         const char *second)
{
    json_t *current = json_object();
    json_t *ids = json_object();
    shard_filter_add(ids, topic, first);
    shard_filter_add(ids, topic, second);
    enum ctl_status status = fetch_labels(ctl->client, topic, ids, current);
    json_decref(ids);
    json_t *a = json_object_get(current, first);
    json_t *b = json_object_get(current, second);
    /* Otherwise the child can run wherever one of its parents does. */
    bool is_new_combination = !is_subset(a, b) && !is_subset(b, a);
    if (status == CTL_OK && is_new_combination) {
        json_array_extend(a, b);
        json_t *both = json_pack("{sO}", first, a);
        status = requirements_guard(ctl, topic, both);
        json_decref(both);
    }
    json_decref(current);
    return status;
}

/* Adds the topics of a page of members to the object [topics]. */
static void take_topics(void *topics, json_t *page)
{
    const json_t *members = json_object_get(page, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *assignment = json_object_get(json_array_get(members, i), "assignment");
        for (size_t k = 0; k < json_array_size(assignment); k++) {
            json_object_set(topics, ctl_text(json_array_get(assignment, k), "topic"), json_true());
        }
    }
}

/* Whether [settings] turn ignore_requirements off while it is on. */
static bool ends_exemption(struct client *client, const char *group, const json_t *settings)
{
    const json_t *value = json_object_get(settings, "ignore_requirements");
    if (value == nullptr || json_is_true(value)) {
        return false;
    }
    char *path = client_path("/v1/groups/", group, "/settings");
    json_t *current = client_probe(client, path);
    bool is_exempt = ctl_is_true(current, "ignore_requirements");
    json_decref(current);
    free(path);
    return is_exempt;
}

enum ctl_status requirements_guard_settings(struct ctl *ctl,
                                            const char *group,
                                            const json_t *settings)
{
    if (ctl->executes || !ends_exemption(ctl->client, group, settings)) {
        return CTL_OK;
    }
    json_t *topics = json_object();
    char *path = client_path("/v1/groups/", group, "");
    enum ctl_status status =
        client_visit_pages(ctl->client, path, (struct client_visitor){take_topics, topics});
    free(path);

    struct losses losses = {.groups = json_object()};
    const char *topic;
    const json_t *unused;
    json_object_foreach(topics, topic, unused)
    {
        if (status == CTL_OK) {
            status = add_plan(ctl, topic, json_pack("{ss}", "group", group), &losses);
        }
    }
    json_decref(topics);
    return conclude(ctl, &losses, status);
}
