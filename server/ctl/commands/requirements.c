#include "server/ctl/commands/requirements.h"

#include <stdlib.h>
#include <string.h>

#include "server/core/state/topic/label_list.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/shard_filter.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/manifest/manifest.h"

constexpr size_t PLAN_BATCH = 1000; /* shards in one request */

json_t *requirements_parse(const char *text)
{
    json_t *labels = json_array();
    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ",");
        json_t *label = label_is_legal(span_of(at, len)) ? json_stringn(at, len) : nullptr;
        if (label == nullptr) {
            ctl_error("invalid label '%.*s': must be " LABEL_FORM, (int)len, at);
            json_decref(labels);
            return nullptr;
        }
        json_array_append_new(labels, label);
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

enum ctl_status requirements_fetch(struct client *client, const char *topic, json_t *labels_by_name)
{
    return fetch_labels(client, topic, nullptr, labels_by_name);
}

/* ---- The guard ---- */

/* What the plans for one change have found. */
struct losses {
    json_t *groups;  /* by name: the item of the first plan, with the shard_count of all plans */
    bool has_others; /* groups that no plan names */
};

/* Takes ownership of [body]. */
static enum ctl_status add_plan(struct ctl *ctl,
                                const char *topic,
                                json_t *body,
                                struct losses *losses)
{
    json_t *plan;
    char *path = client_path("/v1/topics/", topic, "/shards/plan");
    enum ctl_status status = client_request_ignoring(ctl->client, "POST", path, body,
                                                     "UNKNOWN_TOPIC_OR_PARTITION", &plan);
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
    json_decref(plan);
    json_decref(body);
    free(path);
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

/* Closes [losses]. [status] is that of the plans. */
static enum ctl_status conclude(const struct ctl *ctl,
                                struct losses *losses,
                                enum ctl_status status)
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

    /* A sync may also be sent to the port for workers, which has no plans. */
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

enum ctl_status requirements_guard(struct ctl *ctl, const char *topic, json_t *labels_by_name)
{
    if (ctl->executes) {
        return CTL_OK;
    }
    const char *name;
    json_t *labels;
    json_t *items = json_array();
    json_object_foreach(labels_by_name, name, labels)
    {
        if (json_array_size(labels) > 0) {
            json_array_append_new(items, json_pack("{ss sO}", "name", name, "requires", labels));
        }
    }

    struct losses losses = {.groups = json_object()};
    enum ctl_status status = CTL_OK;
    for (size_t at = 0; at < json_array_size(items) && status == CTL_OK;) {
        json_t *batch = named_shards_next_batch(items, PLAN_BATCH, &at);
        status = add_plan(ctl, topic, json_pack("{so}", "shards", batch), &losses);
    }
    json_decref(items);
    return conclude(ctl, &losses, status);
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
