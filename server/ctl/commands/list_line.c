#include "server/ctl/commands/list_line.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/span_split.h"
#include "server/config/endpoint.h"
#include "server/core/limits.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/commands/typed_label.h"

#define KEYWORD "requires="
#define INVALID_NAME "a name must be 1 to 249 characters of a-z, A-Z, 0-9 and ._:@+=~-"
#define TOO_MANY_LABELS "a shard can require at most 64 labels, of 1024 bytes in all"
static_assert(LIMIT_SHARD_NAME_BYTES == 249, "INVALID_NAME names the limit");
static_assert(LIMIT_TOPIC_LABELS == 64 && LIMIT_LABEL_LIST_BYTES == 1024,
              "TOO_MANY_LABELS names the limits");

static struct span skip(struct span text, size_t count)
{
    return span_of(text.data + count, text.len - count);
}

static bool begins_with(struct span text, const char *prefix)
{
    size_t len = strlen(prefix);
    /* The first letter spares a large list most of the calls. */
    return text.len >= len && tolower(text.data[0]) == prefix[0] &&
           strncasecmp((const char *)text.data, prefix, len) == 0;
}

/* Where [word] begins, in any case, but not at the start of [text]. Without it, the length. */
static size_t find(struct span text, const char *word)
{
    for (size_t at = 1; at < text.len; at++) {
        if (begins_with(skip(text, at), word)) {
            return at;
        }
    }
    return text.len;
}

static json_t *to_json(struct span text)
{
    return json_stringn((const char *)text.data, text.len);
}

/* ---- Requirements ---- */

/* Cuts the requirements off the end of [line]. Returns their labels, or a null span if it has none.
 * They need their keyword, or the invalid name "Acme Inc" would be a shard with a requirement. */
static struct span take_requirements(struct span *line)
{
    for (size_t at = 1; at < line->len; at++) {
        if (isspace(line->data[at - 1]) && begins_with(skip(*line, at), KEYWORD)) {
            struct span labels = skip(*line, at + strlen(KEYWORD));
            *line = endpoint_trim(span_of(line->data, at));
            return labels;
        }
    }
    return SPAN_NULL;
}

static bool is_separator(uint8_t byte)
{
    return byte == ',' || isspace(byte);
}

/* Whether [label] seems to be a further column of a table. [gap] has the separators before it. */
static bool is_column(struct span gap, struct span label)
{
    if (gap.len == 0 || span_len_before(gap, ',') < gap.len) {
        return false;
    }
    return span_len_before(gap, '\t') < gap.len || begins_with(label, "weight=");
}

/* Labels are separated by commas or spaces, neither of which a label can contain. Returns a doubt,
 * or nullptr. */
static const char *read_labels(struct span text, json_t *labels)
{
    size_t list_bytes = 0; /* with a comma after each label */
    for (;;) {
        struct span gap = span_of(text.data, 0);
        while (gap.len < text.len && is_separator(text.data[gap.len])) {
            gap.len++;
        }
        text = skip(text, gap.len);
        if (text.len == 0) {
            return nullptr;
        }
        struct span label = span_of(text.data, 0);
        while (label.len < text.len && !is_separator(text.data[label.len])) {
            label.len++;
        }
        text = skip(text, label.len);

        const char *doubt = typed_label_check(label);
        if (doubt != nullptr) {
            return doubt;
        }
        if (is_column(gap, label)) {
            return "no other column may follow the labels";
        }
        list_bytes += label.len + 1;
        bool is_full = json_array_size(labels) == LIMIT_TOPIC_LABELS;
        if (is_full || list_bytes - 1 > LIMIT_LABEL_LIST_BYTES) {
            return TOO_MANY_LABELS;
        }
        json_array_append_new(labels, to_json(label));
    }
}

/* ---- Names ---- */

static bool has_keyword_inside(struct span name)
{
    bool has_sign = span_len_before(name, '=') < name.len;
    return has_sign && find(name, KEYWORD) < name.len;
}

static void read_name(struct list_line *line, struct span name, bool has_requirements)
{
    if (!shard_names_is_legal(name)) {
        bool has_keyword = find(name, "require") < name.len;
        bool has_sign = span_len_before(name, '=') < name.len;
        line->doubt = has_keyword || has_sign ? LIST_LINE_MISSPELT : INVALID_NAME;
        return;
    }
    line->name = name;

    /* As in "acme: requires=gpu" and "acme:requires=gpu". */
    bool is_key = has_requirements && name.data[name.len - 1] == ':';
    if (is_key || has_keyword_inside(name)) {
        line->suspect = name;
    }
}

/* Cuts the next word off [rest], which begins with one, and the blanks after it. */
static struct span take_word(struct span *rest)
{
    struct span word = span_of(rest->data, 0);
    while (word.len < rest->len && !isspace(rest->data[word.len])) {
        word.len++;
    }
    *rest = endpoint_trim(skip(*rest, word.len));
    return word;
}

/* Such as requires:gpu, --require or region=eu. The leader would ignore it as an expired parent. */
static bool looks_like_requirement(struct span parent, struct span child)
{
    struct span key = span_of(parent.data, span_len_before(parent, ':'));
    bool is_keyword = key.len <= strlen("requires") && begins_with(key, "require");
    if (is_keyword || begins_with(parent, "--require")) {
        return true;
    }
    /* A stream may have = in all of its names, or at their end as the padding of Base64. */
    bool has_value =
        span_len_before(parent, '=') < parent.len && parent.data[parent.len - 1] != '=';
    return has_value && span_len_before(child, '=') == child.len;
}

static void read_parents(struct list_line *line, struct span words)
{
    line->parents = json_array();
    while (words.len > 0 && line->doubt == nullptr) {
        struct span parent = take_word(&words);
        if (!shard_names_is_legal(parent)) {
            line->doubt = INVALID_NAME;
            return;
        }
        if (looks_like_requirement(parent, line->name)) {
            line->suspect = parent;
        }
        json_array_append_new(line->parents, to_json(parent));
    }
}

void list_line_init(struct list_line *line, struct span text, int number, enum list_format format)
{
    *line = (struct list_line){.text = text, .number = number};
    struct span required = take_requirements(&text);
    bool has_requirements = !span_is_null(required);
    if (format == LIST_OF_STREAM_SHARDS) {
        read_name(line, take_word(&text), has_requirements);
        read_parents(line, text);
    } else {
        read_name(line, text, has_requirements);
    }
    if (has_requirements && line->doubt == nullptr) {
        line->labels = json_array();
        line->doubt = read_labels(required, line->labels);
    }
}

void list_line_close(struct list_line *line)
{
    json_decref(line->parents);
    json_decref(line->labels);
}

/* ---- The shard of a doubtful line ---- */

static bool is_name_character(uint8_t byte)
{
    return byte == '.' || shard_names_is_legal(span_of(&byte, 1));
}

/* Skips what may stand before a name: quotes, brackets, invisible characters or a bullet. */
static struct span first_word(struct span text)
{
    if (begins_with(text, "- ")) {
        text = skip(text, 1);
    }
    while (text.len > 0 && !is_name_character(text.data[0])) {
        if (text.data[0] == '#' || text.data[0] == '/') {
            return SPAN_EMPTY; /* a comment */
        }
        if (begins_with(text, "\033[")) {
            span_take_until(&text, 'm'); /* a terminal's colour */
        } else {
            text = skip(text, 1);
        }
    }
    struct span word = span_of(text.data, 0);
    while (word.len < text.len && is_name_character(text.data[word.len])) {
        word.len++;
    }
    return word;
}

void list_line_guess_names(const struct list_line *line, struct span names[LIST_LINE_GUESSES])
{
    if (!span_is_null(line->name) && span_is_null(line->suspect)) {
        names[0] = names[1] = line->name;
        return;
    }
    struct span word = first_word(line->text);
    names[0] = word;

    /* Other commands name a shard as TOPIC/NAME. */
    size_t slash = span_len_before(line->text, '/');
    bool ends_at_slash = word.len > 0 && word.data + word.len == line->text.data + slash;
    if (slash < line->text.len && ends_at_slash) {
        names[0] = first_word(skip(line->text, slash + 1));
        names[1] = word;
        return;
    }

    /* Some separators are valid in a name, so the word may go on beyond it. */
    word.len = find(word, "require");
    while (word.len > 0 && !isalnum(word.data[word.len - 1])) {
        word.len--;
    }
    names[1] = word;
}
