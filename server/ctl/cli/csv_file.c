#include "server/ctl/cli/csv_file.h"

#include <csv.h>
#include <stdlib.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/text_file.h"
#include "rpc/base/utf8.h"
#include "server/config/endpoint.h"
#include "server/ctl/ctl.h"

struct csv_file {
    const char *name;
    csv_row_fn *take;
    void *ctx;
    size_t line;       /* where the current row begins */
    struct buf fields; /* of that row, each with a NUL after it */
    size_t fields_count;
    bool is_in_row;
    bool has_failed;
};

static size_t count_unquoted(struct span line, uint8_t byte)
{
    size_t count = 0;
    bool is_quoted = false;
    for (size_t i = 0; i < line.len; i++) {
        if (line.data[i] == '"') {
            is_quoted = !is_quoted;
        } else if (line.data[i] == byte && !is_quoted) {
            count++;
        }
    }
    return count;
}

/* Decides by the first line that has a delimiter. A tab may also be a blank beside another one, so
 * it counts only if the others do not make three fields. */
static uint8_t find_delimiter(struct span text)
{
    while (text.len > 0) {
        struct span line = endpoint_trim(text_file_next_line(&text));
        size_t commas = count_unquoted(line, ',');
        size_t semicolons = count_unquoted(line, ';');
        if (commas < 2 && semicolons < 2 && count_unquoted(line, '\t') >= 2) {
            return '\t';
        }
        if (commas + semicolons > 0) {
            return semicolons > commas ? ';' : ',';
        }
    }
    return ',';
}

static void on_field(void *data, size_t len, void *ctx)
{
    struct csv_file *file = ctx;
    if (len > 0) {
        buf_append(&file->fields, data, len);
        buf_put_u8(&file->fields, '\0');
        file->fields_count++;
    }
}

static void on_row(int terminator, void *ctx)
{
    struct csv_file *file = ctx;
    (void)terminator;
    if (file->fields_count > 0 && !file->has_failed) {
        const char **fields = memory_new_array(file->fields_count, sizeof *fields);
        const char *at = (const char *)file->fields.data;
        for (size_t i = 0; i < file->fields_count; i++) {
            fields[i] = at;
            at += strlen(at) + 1;
        }
        struct csv_row row = {.line = file->line, .fields = fields, .count = file->fields_count};
        file->has_failed = !file->take(file->ctx, &row);
        free((void *)fields);
    }
    file->fields.len = 0;
    file->fields_count = 0;
    file->is_in_row = false;
}

static void fail(struct csv_file *file, const char *problem)
{
    ctl_error("%s:%zu: %s", file->name, file->line, problem);
    file->has_failed = true;
}

/* libcsv counts no lines, so it gets them one at a time. */
static void parse_line(struct csv_file *file, struct csv_parser *parser, struct span line)
{
    if (!utf8_is_valid(line) || memchr(line.data, '\0', line.len) != NULL) {
        fail(file, "this is not UTF-8 text; save the file as UTF-8");
        return;
    }
    file->is_in_row = true;
    if (csv_parse(parser, line.data, line.len, on_field, on_row, file) != line.len) {
        fail(file, "a quote is misplaced; quote the whole field, and double the quotes inside it");
        return;
    }
    csv_parse(parser, "\n", 1, on_field, on_row, file);
}

/* Excel takes a first line such as "sep=;" as the delimiter. */
static bool is_delimiter_hint(struct span line)
{
    size_t len = strlen("sep=");
    return line.len == len + 1 && memcmp(line.data, "sep=", len) == 0;
}

bool csv_file_parse(const char *name, struct span text, csv_row_fn *take, void *ctx)
{
    struct csv_file file = {.name = name, .take = take, .ctx = ctx};
    struct csv_parser parser;
    ensure(csv_init(&parser, CSV_STRICT | CSV_REPALL_NL) == 0);
    csv_set_realloc_func(&parser, memory_resize);
    csv_set_delim(&parser, find_delimiter(text));

    for (size_t number = 1; text.len > 0 && !file.has_failed; number++) {
        struct span line = text_file_next_line(&text);
        if (number == 1 && is_delimiter_hint(line)) {
            continue;
        }
        if (!file.is_in_row) {
            file.line = number;
        }
        parse_line(&file, &parser, line);
    }
    if (file.is_in_row && !file.has_failed) {
        fail(&file, "a quote is not closed");
    }

    csv_free(&parser);
    buf_close(&file.fields);
    return !file.has_failed;
}
