/* rosterctl group export: prints what `group import` reads. That is the CSV of
 * kafka-consumer-groups.sh if it can hold the group, and otherwise JSON.
 * rosterctl group delete-offsets: prints an export of what it deletes, as its undo. */
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/json_items.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/seek_plan.h"
#include "server/ctl/commands/seek_report.h"

/* The offsets of a group, or of one of its topics. */
struct group_export {
    const char *topic;       /* NULL: all */
    json_t *plan;            /* as in seek_plan.h */
    json_t *started;         /* the names of the topics that the group has started */
    json_t *at_start;        /* a plan for the shards that have a start, but no offset */
    json_t *start_times;     /* in Unix milliseconds, by the name of a started topic */
    const char *lost_in_csv; /* one of the things that only JSON can hold, or NULL */
    bool begins_at_zero;     /* also in those of Roster's own topics that it has not started */
};

static struct group_export export_new(const char *topic)
{
    return (struct group_export){.topic = topic,
                                 .plan = json_array(),
                                 .started = json_array(),
                                 .at_start = json_array(),
                                 .start_times = json_object()};
}

static void export_close(struct group_export *exported)
{
    json_decref(exported->plan);
    json_decref(exported->started);
    json_decref(exported->at_start);
    json_decref(exported->start_times);
}

/* Returns a new object in the format that `group import` reads. */
static json_t *export_of(const struct group_export *exported)
{
    json_t *json = json_pack("{sO}", "offsets", exported->plan);
    if (json_array_size(exported->started) > 0) {
        json_object_set(json, "started", exported->started);
    }
    if (json_object_size(exported->start_times) > 0) {
        json_object_set(json, "start_timestamp_ms", exported->start_times);
    }
    return json;
}

/* In Kafka's topics an import has its own rule for the start (guides/offsets.md). */
static bool has_own_start(const json_t *row)
{
    return ctl_is_true(row, "started") && !ctl_is_true(row, "upstream");
}

/* Whether Roster decides where the shard begins while it has no offset. In Kafka's topics, a
 * consumer's auto.offset.reset does. */
static bool has_known_start(const struct group_export *exported, const json_t *row)
{
    return has_own_start(row) || (exported->begins_at_zero && !ctl_is_true(row, "upstream"));
}

/* Returns what CSV would lose of the shard, or NULL. */
static const char *loss_of(const struct group_export *exported, const json_t *row)
{
    bool has_offset = json_is_integer(json_object_get(row, "committed"));
    if (has_offset && json_object_get(row, "name") != NULL) {
        return "the names of shards";
    }
    if (seek_plan_cursor(row) != NULL) {
        return "cursors and start times";
    }
    if (ctl_is_true(row, "finished")) {
        return "finish marks";
    }
    if (json_string_length(json_object_get(row, "metadata")) > 0) {
        return "the metadata of offsets";
    }
    /* An import would leave this shard where it has got to, or where a start at latest puts it. */
    if (!has_offset && has_known_start(exported, row)) {
        return "the start of the shards that have no offset";
    }
    return NULL;
}

/* Notes the row's topic if the group has started it. A topic's rows are consecutive. */
static void add_if_started(struct group_export *exported, const json_t *row)
{
    if (!has_own_start(row)) {
        return;
    }
    json_t *topic = json_object_get(row, "topic");
    json_t *started = exported->started;
    bool is_listed = json_equal(topic, json_array_get(started, json_array_size(started) - 1));
    if (!is_listed) {
        json_array_append(started, topic);
    }
    json_t *start_time = json_object_get(row, "topic_start_timestamp_ms");
    if (start_time != NULL) {
        json_object_set(exported->start_times, json_string_value(topic), start_time);
    }
}

static void add_start(struct group_export *exported, const json_t *row)
{
    json_t *added = seek_plan_add(exported->at_start, row, 0);
    json_t *start_time = json_object_get(row, "topic_start_timestamp_ms");
    if (start_time != NULL) {
        json_object_del(added, "offset");
        json_object_set(added, "start_timestamp_ms", start_time);
    }
}

static void add_position(struct group_export *exported, const json_t *row)
{
    const json_t *committed = json_object_get(row, "committed");
    if (!json_is_integer(committed)) {
        if (has_known_start(exported, row)) {
            add_start(exported, row);
        }
        return;
    }

    json_t *added = seek_plan_add(exported->plan, row, json_integer_value(committed));
    json_object_set(added, "metadata", json_object_get(row, "metadata"));
    json_t *kind = json_object_get(row, "kind");
    if (kind != NULL) {
        json_object_set(added, "kind", kind);
    }
    if (ctl_is_true(row, "finished")) {
        json_object_set_new(added, "finished", json_true());
    }
}

static void add_page(void *ctx, json_t *page)
{
    struct group_export *exported = ctx;
    const json_t *rows = json_object_get(page, "offsets");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (exported->topic != NULL && !ctl_text_is(row, "topic", exported->topic)) {
            continue;
        }
        add_if_started(exported, row);
        add_position(exported, row);
        if (exported->lost_in_csv == NULL) {
            exported->lost_in_csv = loss_of(exported, row);
        }
    }
}

static enum ctl_status fetch(struct ctl *ctl, const char *group, struct client_visitor visitor)
{
    char *path = client_path("/v1/groups/", group, "/offsets");
    enum ctl_status status = client_visit_pages(ctl->client, path, visitor);
    free(path);
    return status;
}

enum { OFFSETS, AT_START, ARRAYS };

/* The plans are turned into text after each page. Only the last one decides on the format. */
struct export_text {
    struct group_export exported;
    struct json_items arrays[ARRAYS];
    struct buf csv;
};

static void add_csv_line(struct buf *csv, const json_t *row)
{
    json_t *line = json_sprintf("%s,%s,%s\n", ctl_text(row, "topic"), ctl_text(row, "partition"),
                                ctl_text(row, "offset"));
    buf_append(csv, json_string_value(line), json_string_length(line));
    json_decref(line);
}

static void add_page_as_text(void *ctx, json_t *page)
{
    struct export_text *text = ctx;
    struct group_export *exported = &text->exported;
    add_page(exported, page);
    for (size_t i = 0; i < json_array_size(exported->plan); i++) {
        add_csv_line(&text->csv, json_array_get(exported->plan, i));
    }
    json_items_extend(&text->arrays[OFFSETS], exported->plan);
    json_items_extend(&text->arrays[AT_START], exported->at_start);
    json_array_clear(exported->plan);
    json_array_clear(exported->at_start);
}

static void print(const struct ctl *ctl, const struct export_text *text)
{
    const char *lost = text->exported.lost_in_csv;
    bool is_csv = ctl->group_export.is_csv || (!ctl->is_json && lost == NULL);
    if (is_csv) {
        terminal_print_document(stdout, buf_span(&text->csv));
    } else {
        json_t *json = export_of(&text->exported);
        if (text->arrays[AT_START].count > 0) {
            json_object_set_new(json, "at_start", json_array());
        }
        json_items_print_object(json, text->arrays, ARRAYS);
        json_decref(json);
    }

    fflush(stdout); /* the remark comes last */
    if (lost != NULL && is_csv) {
        ctl_error("this CSV lacks %s, so it cannot restore the group", lost);
    } else if (lost != NULL && !ctl->is_json) {
        ctl_error("this export is JSON, because CSV cannot hold %s", lost);
    }
}

/* Kafka consumers begin at 0 without starting a topic. In any other group, a worker may still
 * choose the latest offsets. */
static enum ctl_status fetch_start(struct ctl *ctl,
                                   const char *group,
                                   struct group_export *exported)
{
    json_t *response = NULL;
    char *path = client_path("/v1/groups/", group, "?limit=1");
    enum ctl_status status = client_request(ctl->client, "GET", path, NULL, &response);
    bool is_of_kafka_consumers = ctl_text_is(response, "protocol_type", "consumer") &&
                                 json_is_false(json_object_get(response, "had_workers"));
    exported->begins_at_zero =
        is_of_kafka_consumers && !ctl_text_is(response, "start_from", "latest");
    json_decref(response);
    free(path);
    return status;
}

enum ctl_status group_export_run(struct ctl *ctl, int argc, char **argv)
{
    struct export_text text = {
        .exported = export_new(NULL),
        .arrays = {[OFFSETS] = {.key = "offsets"}, [AT_START] = {.key = "at_start"}},
    };
    (void)argc;
    enum ctl_status status = fetch_start(ctl, argv[0], &text.exported);
    if (status == CTL_OK) {
        status = fetch(ctl, argv[0], (struct client_visitor){add_page_as_text, &text});
    }
    if (status == CTL_OK) {
        print(ctl, &text);
    }
    export_close(&text.exported);
    buf_close(&text.arrays[OFFSETS].text);
    buf_close(&text.arrays[AT_START].text);
    buf_close(&text.csv);
    return status;
}

/* [list] has names of topics, or objects with a "topic". */
static bool has_topic(const json_t *list, const char *topic)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const char *name = json_is_string(item) ? json_string_value(item) : ctl_text(item, "topic");
        if (strcmp(name, topic) == 0) {
            return true;
        }
    }
    return false;
}

static enum ctl_status check_unsubscribed(struct ctl *ctl, const char *group, const char *topic)
{
    json_t *response;
    enum ctl_status status = group_members_fetch(ctl->client, group, &response);
    const json_t *members = json_object_get(response, "members");
    for (size_t i = 0; status == CTL_OK && i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (has_topic(json_object_get(member, "subscribed_topics"), topic) ||
            has_topic(json_object_get(member, "assignment"), topic)) {
            ctl_error("a member subscribes to %s; stop it, or change its subscription", topic);
            status = CTL_REJECTED;
        }
    }
    json_decref(response);
    return status;
}

static enum ctl_status delete_pages(struct ctl *ctl, const char *group, const char *topic)
{
    char *prefix = client_path("/v1/groups/", group, "/offsets/");
    char query[64] = "";
    enum ctl_status status;
    bool has_next;
    interrupt_set_advice("Some offsets may already be deleted. Run the command again.");
    interrupt_defer(); /* the undo exists only here */
    do {
        json_t *page;
        char *path = client_path(prefix, topic, query);
        status = client_request(ctl->client, "DELETE", path, NULL, &page);
        has_next = json_is_string(json_object_get(page, "next"));
        snprintf(query, sizeof query, "?after=%s", ctl_text(page, "next"));
        json_decref(page);
        free(path);
    } while (has_next && !interrupt_is_requested());
    free(prefix);
    bool is_complete = status == CTL_OK && !has_next;
    if (!is_complete && client_has_changed(ctl->client)) {
        interrupt_print_advice();
        status = CTL_UNKNOWN;
    }
    return status;
}

static void print_deletion(const struct ctl *ctl, const char *group, json_t *undo, bool is_certain)
{
    if (ctl->is_json) {
        json_t *json = json_pack("{sb sO}", "executed", ctl->executes, "undo", undo);
        ctl_print_json(json);
        json_decref(json);
    } else if (ctl->executes) {
        if (is_certain) {
            terminal_print("The offsets are deleted.\n");
        }
        terminal_print("To undo this, run:\n");
        seek_report_print_import(ctl, group, undo);
    } else {
        terminal_print("Offsets that this would delete, with any mirror in Kafka: %zu.\n",
                       json_array_size(json_object_get(undo, "offsets")));
    }
    if (!ctl->executes) {
        preview_warn();
    }
}

enum ctl_status group_delete_offsets_run(struct ctl *ctl, int argc, char **argv)
{
    struct group_export exported = export_new(argv[1]);
    (void)argc;
    enum ctl_status status = fetch(ctl, argv[0], (struct client_visitor){add_page, &exported});
    bool is_empty = json_array_size(exported.plan) + json_array_size(exported.started) == 0;
    if (status == CTL_OK && is_empty) {
        ctl_error("offsets in %s not found; rosterctl group describe lists the group's", argv[1]);
        status = CTL_REJECTED;
    } else if (status == CTL_OK && ctl->executes) {
        status = delete_pages(ctl, argv[0], argv[1]);
    } else if (status == CTL_OK) {
        status = check_unsubscribed(ctl, argv[0], argv[1]);
    }

    /* The user needs the undo also if only some of the offsets may be gone. */
    if (status == CTL_OK || status == CTL_UNKNOWN) {
        json_t *undo = export_of(&exported);
        print_deletion(ctl, argv[0], undo, status == CTL_OK);
        json_decref(undo);
    }
    export_close(&exported);
    return status;
}
