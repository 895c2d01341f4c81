#include "server/ctl/manifest/document.h"

#include <math.h>
#include <stdarg.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/text_file.h"
#include "server/ctl/cli/input.h"
#include "server/ctl/ctl.h"

/* An encoding error has only an offset, so its line has to be counted. */
static yaml_mark_t problem_mark(const yaml_parser_t *parser, struct span text)
{
    yaml_mark_t mark = parser->problem_mark;
    for (size_t i = 0; i < parser->problem_offset && i < text.len; i++) {
        if (text.data[i] == '\n') {
            mark.line++;
        }
    }
    return mark;
}

/* libyaml's messages do not name these two causes. */
static const char *advice_on(const yaml_parser_t *parser, struct span text)
{
    if (parser->error == YAML_READER_ERROR) {
        return "; save the file as UTF-8 text";
    }
    struct span line = SPAN_EMPTY;
    for (size_t i = 0; i <= parser->problem_mark.line; i++) {
        line = text_file_next_line(&text);
    }
    size_t column = parser->problem_mark.column;
    bool is_at_tab = column < line.len && line.data[column] == '\t';
    return is_at_tab ? "; indent with spaces, not with tabs" : "";
}

static bool is_scalar(const yaml_event_t *event, const char *text)
{
    if (event->type != YAML_SCALAR_EVENT) {
        return false;
    }
    return strcmp((const char *)event->data.scalar.value, text) == 0;
}

/* Stops silently at invalid YAML, which parse() reports. */
static void check_limit(struct document *doc, struct span text, struct document_limit limit)
{
    yaml_parser_t parser;
    ensure(yaml_parser_initialize(&parser));
    yaml_parser_set_input_string(&parser, text.data, text.len);
    int depth = 0;
    int items = 0;
    bool follows_key = false;
    bool is_limited = false; /* the sequence or mapping that began last at limit.depth */
    bool has_ended = false;
    yaml_event_t event;
    while (!has_ended && yaml_parser_parse(&parser, &event)) {
        if (event.type == YAML_SEQUENCE_END_EVENT || event.type == YAML_MAPPING_END_EVENT) {
            depth--;
        } else if (depth == limit.depth) {
            is_limited = follows_key && event.type == YAML_SEQUENCE_START_EVENT;
            items = 0;
        } else if (depth == limit.depth + 1 && is_limited) {
            items++;
        }
        if (event.type == YAML_SEQUENCE_START_EVENT || event.type == YAML_MAPPING_START_EVENT) {
            depth++;
        }

        if (items > limit.items_max) {
            document_fail(doc, &(yaml_node_t){.start_mark = event.start_mark}, "%s", limit.error);
        }
        follows_key = is_scalar(&event, limit.key);
        has_ended = doc->has_failed || event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
}

static void parse(struct document *doc, struct span text)
{
    yaml_parser_t parser;
    yaml_document_t next = {0};
    yaml_node_t at = {0};
    ensure(yaml_parser_initialize(&parser));
    yaml_parser_set_input_string(&parser, text.data, text.len);
    bool is_valid = yaml_parser_load(&parser, &doc->yaml);
    if (is_valid) {
        is_valid = yaml_parser_load(&parser, &next);
    }

    ensure(parser.error != YAML_MEMORY_ERROR);
    if (!is_valid) {
        at.start_mark = problem_mark(&parser, text);
        document_fail(doc, &at, "invalid YAML: %s%s", parser.problem, advice_on(&parser, text));
    } else if (yaml_document_get_root_node(&doc->yaml) == NULL) {
        document_fail(doc, &at, "the file is empty; write {} to declare nothing");
    } else if (yaml_document_get_root_node(&next) != NULL) {
        at.start_mark = next.start_mark;
        document_fail(doc, &at, "a second document begins here; use one file for each");
    }
    yaml_document_delete(&next);
    yaml_parser_delete(&parser);
}

yaml_node_t *document_open(struct document *doc, const char *path, struct document_limit limit)
{
    struct buf text = BUF_EMPTY;
    *doc = (struct document){.path = path};
    doc->has_failed = !input_read(path, &text);
    if (!doc->has_failed) {
        check_limit(doc, buf_span(&text), limit);
    }
    if (!doc->has_failed) {
        parse(doc, buf_span(&text));
    }
    buf_close(&text);
    return doc->has_failed ? NULL : yaml_document_get_root_node(&doc->yaml);
}

void document_close(struct document *doc)
{
    yaml_document_delete(&doc->yaml);
}

void document_fail(struct document *doc, const yaml_node_t *node, const char *format, ...)
{
    char message[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    if (!doc->has_failed) {
        ctl_error("%s:%d: %s", doc->path, document_line(node), message);
    }
    doc->has_failed = true;
}

int document_line(const yaml_node_t *node)
{
    return (int)node->start_mark.line + 1;
}

/* Each of [words] follows a space. */
static bool is_among(const char *words, const char *word)
{
    while (*words == ' ') {
        words++;
        size_t len = strcspn(words, " ");
        if (span_equal(span_of(words, len), span_from_cstr(word))) {
            return true;
        }
        words += len;
    }
    return false;
}

/* Whether [node] is one of [words], without quotes. */
static bool is_plain(const yaml_node_t *node, const char *words)
{
    if (node->type != YAML_SCALAR_NODE || node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE) {
        return false;
    }
    return is_among(words, (const char *)node->data.scalar.value);
}

bool document_is_null(const yaml_node_t *node)
{
    return is_plain(node, " null Null NULL ~ "); /* the last word is empty */
}

int document_mapping(struct document *doc, const yaml_node_t *node, const char *keys)
{
    if (node != NULL && node->type != YAML_MAPPING_NODE) {
        document_fail(doc, node, "expected a mapping, such as {key: value} or {}");
    }
    if (node == NULL || doc->has_failed) {
        return 0;
    }

    int count = (int)(node->data.mapping.pairs.top - node->data.mapping.pairs.start);
    json_t *lines = json_object();
    for (int i = 0; i < count; i++) {
        const yaml_node_t *key = document_key(doc, node, i);
        const char *name = document_text(doc, key);
        if (keys != NULL && !is_among(keys, name)) {
            document_fail(doc, key, "unknown key '%s'; valid keys are:%s", name, keys);
        } else if (json_object_get(lines, name) != NULL) {
            document_fail(doc, key, "duplicate key '%s'; merge it with line %s", name,
                          ctl_text(lines, name));
        }
        json_object_set_new(lines, name, json_integer(document_line(key)));
    }
    json_decref(lines);
    return doc->has_failed ? 0 : count;
}

int document_sequence(struct document *doc, const yaml_node_t *node)
{
    if (node != NULL && node->type != YAML_SEQUENCE_NODE) {
        document_fail(doc, node, "expected a sequence, such as [a, b] or []");
    }
    if (node == NULL || doc->has_failed) {
        return 0;
    }
    return (int)(node->data.sequence.items.top - node->data.sequence.items.start);
}

yaml_node_t *document_key(struct document *doc, const yaml_node_t *mapping, int at)
{
    return yaml_document_get_node(&doc->yaml, mapping->data.mapping.pairs.start[at].key);
}

yaml_node_t *document_value(struct document *doc, const yaml_node_t *mapping, int at)
{
    return yaml_document_get_node(&doc->yaml, mapping->data.mapping.pairs.start[at].value);
}

yaml_node_t *document_get(struct document *doc, const yaml_node_t *mapping, const char *key)
{
    int count = document_mapping(doc, mapping, NULL);
    for (int i = 0; i < count; i++) {
        const char *name = document_text(doc, document_key(doc, mapping, i));
        if (strcmp(name, key) == 0) {
            return document_value(doc, mapping, i);
        }
    }
    return NULL;
}

yaml_node_t *document_item(struct document *doc, const yaml_node_t *sequence, int at)
{
    return yaml_document_get_node(&doc->yaml, sequence->data.sequence.items.start[at]);
}

static bool is_unsupported(const yaml_node_t *scalar)
{
    bool is_merge_key = is_plain(scalar, " <<");
    bool has_tag = strcmp((const char *)scalar->tag, YAML_STR_TAG) != 0;
    bool has_nul = memchr(scalar->data.scalar.value, 0, scalar->data.scalar.length) != NULL;
    return is_merge_key || has_tag || has_nul;
}

const char *document_text(struct document *doc, const yaml_node_t *node)
{
    if (node->type != YAML_SCALAR_NODE) {
        document_fail(doc, node, "expected a single value, not a mapping or a sequence");
    } else if (document_is_null(node)) {
        document_fail(doc, node, "the value is missing; if null or ~ is a name, quote it");
    } else if (is_unsupported(node)) {
        document_fail(doc, node, "merge keys, tags and NUL characters are not supported");
    } else {
        return (const char *)node->data.scalar.value;
    }
    return "";
}

double document_number(struct document *doc, const yaml_node_t *node)
{
    char *end;
    const char *text = document_text(doc, node);
    double number = strtod(text, &end);
    bool is_number = end != text && *end == '\0';
    if (!is_number || !isfinite(number)) {
        document_fail(doc, node, "expected a number, not '%s'", text);
        return 0;
    }
    return number;
}

int document_integer(struct document *doc, const yaml_node_t *node, int min, int max)
{
    double number = document_number(doc, node); /* Helm may write 1e+06 */
    bool is_in_range = number >= min && number <= max;
    if (!is_in_range || number != (int)number) {
        document_fail(doc, node, "expected an integer from %d to %d", min, max);
        return 0;
    }
    return (int)number;
}
