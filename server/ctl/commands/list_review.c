#include "server/ctl/commands/list_review.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/text_file.h"
#include "server/config/endpoint.h"
#include "server/core/limits.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/commands/listed_topic.h"
#include "server/ctl/commands/requirements.h"

constexpr size_t SHOWN_LINES = 10;
constexpr size_t SHOWN_LINE_BYTES = 300; /* more than the longest name */

/* These look a line's name up in an object. */

static json_t *get_named(const json_t *object, struct span name)
{
    return json_object_getn(object, (const char *)name.data, name.len);
}

static void set_named(json_t *object, struct span name, json_t *value)
{
    json_object_setn(object, (const char *)name.data, name.len, value);
}

/* ---- Reading ---- */

/* A parsed line takes many times the memory of its text. So a list far above the limit is rejected
 * here, with the leader's error. One that has just outgrown it must reach the leader, so that the
 * doctor reports it. */
static enum ctl_status read_lines(struct list_review *review)
{
    size_t count = 0;
    for (struct span rest = buf_span(&review->text); rest.len > 0;) {
        if (endpoint_trim(text_file_next_line(&rest)).len > 0) {
            count++;
        }
    }
    bool is_stream = review->format == LIST_OF_STREAM_SHARDS;
    size_t count_max = is_stream ? LIMIT_SYNC_STREAM_SHARDS : LIMIT_SYNC_NAMES;
    if (count > 2 * count_max) {
        ctl_errors_set_code("INVALID_REQUEST");
        ctl_error(
            "The list has %zu %s, and the limit is %zu. Nothing was changed. Divide the shards "
            "among several topics.",
            count, is_stream ? "stream shards" : "names", count_max);
        return CTL_REJECTED;
    }

    review->lines = memory_new_array(count, sizeof *review->lines);
    struct span rest = buf_span(&review->text);
    for (int number = 1; rest.len > 0; number++) {
        struct span text = endpoint_trim(text_file_next_line(&rest));
        if (text.len > 0) {
            list_line_init(&review->lines[review->count++], text, number, review->format);
        }
    }
    return CTL_OK;
}

/* A list of plain names is sent without reading the topic's shards. */
static bool needs_topic(const struct list_review *review)
{
    for (size_t i = 0; i < review->count; i++) {
        const struct list_line *line = &review->lines[i];
        if (line->labels != nullptr || line->doubt != nullptr || !span_is_null(line->suspect)) {
            return true;
        }
    }
    return false;
}

/* ---- Doubts that one line alone does not show ---- */

static void doubt_suspects(struct list_review *review, const struct listed_topic *topic)
{
    json_t *declared = json_object(); /* a parent may be new, if it has a line of its own */
    for (size_t i = 0; i < review->count; i++) {
        const struct list_line *line = &review->lines[i];
        if (line->parents != nullptr && line->doubt == nullptr && span_is_null(line->suspect)) {
            set_named(declared, line->name, json_true());
        }
    }
    for (size_t i = 0; i < review->count; i++) {
        struct list_line *line = &review->lines[i];
        if (line->doubt != nullptr || span_is_null(line->suspect)) {
            continue;
        }
        bool is_known = listed_topic_find(topic, line->suspect) != nullptr ||
                        get_named(declared, line->suspect) != nullptr;
        if (!is_known) {
            line->doubt = LIST_LINE_MISSPELT;
        }
    }
    json_decref(declared);
}

/* Gives [doubt] to all sound lines of the shards in the object [names]. */
static void doubt_shards(struct list_review *review, const json_t *names, const char *doubt)
{
    for (size_t i = 0; i < review->count && json_object_size(names) > 0; i++) {
        struct list_line *line = &review->lines[i];
        if (line->doubt == nullptr && get_named(names, line->name) != nullptr) {
            line->doubt = doubt;
        }
    }
}

/* A join gives a shard one line for each label. None of them has all that it requires. */
static void doubt_contradictions(struct list_review *review)
{
    json_t *first_labels = json_object();
    json_t *contradicted = json_object();
    for (size_t i = 0; i < review->count; i++) {
        const struct list_line *line = &review->lines[i];
        if (line->labels == nullptr) {
            continue;
        }
        const json_t *first = get_named(first_labels, line->name);
        bool differs = first != nullptr && !requirements_are_same(first, line->labels);
        if (differs || line->doubt != nullptr) {
            set_named(contradicted, line->name, json_true());
        } else if (first == nullptr) {
            set_named(first_labels, line->name, line->labels);
        }
    }
    doubt_shards(review, contradicted, "another line has other requirements for this shard");
    json_decref(contradicted);
    json_decref(first_labels);
}

/* Whether a sound line gives requirements to a new shard, or other ones to an existing shard. */
static bool sets_requirements(const struct list_line *line, const struct listed_shard *shard)
{
    if (line->labels == nullptr) {
        return false;
    }
    return shard == nullptr || !shard->exists ||
           !requirements_are_same(line->labels, shard->labels);
}

static enum ctl_status doubt_stops(struct list_review *review,
                                   struct ctl *ctl,
                                   const char *topic_name,
                                   const struct listed_topic *topic)
{
    json_t *changes = json_object();
    for (size_t i = 0; i < review->count; i++) {
        const struct list_line *line = &review->lines[i];
        if (line->doubt != nullptr || json_array_size(line->labels) == 0) {
            continue;
        }
        const struct listed_shard *shard = listed_topic_find(topic, line->name);
        if (shard != nullptr && shard->exists && sets_requirements(line, shard)) {
            set_named(changes, line->name, line->labels);
        }
    }

    json_t *stopped = json_object();
    enum ctl_status status = requirements_find_stopped(ctl, topic_name, changes, stopped);
    if (status == CTL_USAGE) {
        /* This is the port for workers, which has no plans. */
        doubt_shards(review, changes,
                     "to change requirements without checking that the shard keeps an owner, add "
                     "--execute");
        status = CTL_OK;
    } else {
        doubt_shards(review, stopped,
                     "a running shard would have no owner; start members with these labels first, "
                     "or add --execute");
    }
    json_decref(stopped);
    json_decref(changes);
    return status;
}

static size_t count_doubtful(const struct list_review *review)
{
    size_t count = 0;
    for (size_t i = 0; i < review->count; i++) {
        if (review->lines[i].doubt != nullptr) {
            count++;
        }
    }
    return count;
}

/* ---- The items ---- */

/* A request has room for fewer shards if they have requirements, so it omits those that stay. */
static json_t *sound_item(const struct list_line *line, const struct listed_topic *topic)
{
    json_t *name = json_stringn((const char *)line->name.data, line->name.len);
    bool has_labels = sets_requirements(line, listed_topic_find(topic, line->name));
    if (!has_labels && line->parents == nullptr) {
        return name;
    }
    return json_pack("{so sO* sO*}", "name", name, "parents", line->parents, "requires",
                     has_labels ? line->labels : nullptr);
}

/* JSON cannot hold all bytes, so this escapes them. The caller frees the text. */
static char *show(const struct list_line *line)
{
    return terminal_escape(span_of(line->text.data, min(line->text.len, SHOWN_LINE_BYTES)));
}

static json_t *invalid_item(const struct list_line *line, enum list_format format)
{
    char *text = show(line);
    bool needs_space = shard_names_is_legal(span_from_cstr(text));
    json_t *name = json_sprintf("%s%s", text, needs_space ? " " : "");
    free(text);
    return format == LIST_OF_NAMES ? name : json_pack("{so}", "name", name);
}

static void keep_shard(const struct list_line *line, struct listed_topic *topic, json_t *items)
{
    struct span names[LIST_LINE_GUESSES];
    list_line_guess_names(line, names);
    for (size_t i = 0; i < LIST_LINE_GUESSES; i++) {
        struct listed_shard *shard = listed_topic_find(topic, names[i]);
        if (shard != nullptr) {
            listed_topic_keep(topic, shard, items);
            return;
        }
    }
}

static json_t *make_items(const struct list_review *review, struct listed_topic *topic)
{
    json_t *items = json_array();
    bool is_stream = review->format == LIST_OF_STREAM_SHARDS;
    for (size_t i = 0; i < review->count; i++) {
        const struct list_line *line = &review->lines[i];
        if (line->doubt == nullptr) {
            json_array_append_new(items, sound_item(line, topic));
        } else if (!is_stream) {
            keep_shard(line, topic, items);
        }
    }
    /* The leader rejects a list without a valid name, but the kept ones would hide that. */
    if (review->is_unreadable && json_array_size(items) > 0) {
        listed_topic_keep_all(topic, items);
    }

    /* A doubtful line may now have two items, which must not take the list over its limit. One
     * invalid name is enough for the leader. */
    bool has_invalid = false;
    for (size_t i = 0; i < review->count; i++) {
        bool is_full = is_stream || json_array_size(items) >= LIMIT_SYNC_NAMES;
        if (has_invalid && is_full) {
            break;
        }
        if (review->lines[i].doubt != nullptr) {
            json_array_append_new(items, invalid_item(&review->lines[i], review->format));
            has_invalid = true;
        }
    }
    return items;
}

static enum ctl_status compare(struct list_review *review,
                               struct ctl *ctl,
                               const char *topic_name,
                               struct listed_topic *topic)
{
    enum ctl_status status = listed_topic_fetch(topic, ctl->client, topic_name);
    if (status != CTL_OK) {
        return status;
    }
    doubt_suspects(review, topic);
    review->is_unreadable = count_doubtful(review) == review->count;
    doubt_contradictions(review);
    status = doubt_stops(review, ctl, topic_name, topic);
    review->doubtful_count = count_doubtful(review);
    return status;
}

enum ctl_status list_review_run(struct list_review *review,
                                struct ctl *ctl,
                                const char *topic_name,
                                json_t **items)
{
    struct listed_topic topic = {};
    enum ctl_status status = read_lines(review);
    if (status == CTL_OK && needs_topic(review)) {
        status = compare(review, ctl, topic_name, &topic);
    }
    if (status == CTL_OK) {
        *items = make_items(review, &topic);
    }
    listed_topic_close(&topic);
    return status;
}

void list_review_report(const struct list_review *review, bool is_applied)
{
    const char *outcome = "";
    if (is_applied && review->is_unreadable) {
        outcome = "no line can be read, so nothing was changed; ";
    } else if (is_applied) {
        outcome =
            "the rest of the list applies, but no unlisted shard expires until it is "
            "corrected; ";
    }
    fflush(stdout);
    ctl_error("%sdoubtful lines and invalid shard names: %zu, such as", outcome,
              review->doubtful_count);

    size_t shown = 0;
    for (size_t i = 0; i < review->count && shown < SHOWN_LINES; i++) {
        const struct list_line *line = &review->lines[i];
        if (line->doubt != nullptr) {
            char *text = show(line);
            ctl_error_continue("  '%s' in line %d: %s", text, line->number, line->doubt);
            free(text);
            shown++;
        }
    }
}

void list_review_close(struct list_review *review)
{
    for (size_t i = 0; i < review->count; i++) {
        list_line_close(&review->lines[i]);
    }
    free(review->lines);
    buf_close(&review->text);
    *review = (struct list_review){.format = review->format};
}
