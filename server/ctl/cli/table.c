#include "server/ctl/cli/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/utf8.h"
#include "server/ctl/cli/terminal.h"

/* A table exceeds TABLE_WIDTH rather than shrink a column below WIDTH_MIN. */
enum { GAP = 2, WIDTH_MIN = 16, ITEM_WIDTH_MIN = 7, ELLIPSIS_LEN = sizeof TABLE_ELLIPSIS - 1 };

static bool is_wide;

void table_set_wide(void)
{
    is_wide = true;
}

static int width_of(const char *text)
{
    return (int)utf8_count(span_from_cstr(text));
}

static void put(struct ctl_table *table, size_t column, struct span text)
{
    bool is_hidden = table->marks[column] == '+' && !is_wide;
    if (!is_hidden) {
        /* Escapes count toward the width of the column. */
        char *escaped = terminal_escape(text);
        buf_append(&table->cells, escaped, strlen(escaped));
        table->widths[column] = max(table->widths[column], width_of(escaped));
        free(escaped);
    }
    buf_put_u8(&table->cells, '\0');
    table->count++;
}

void table_open(struct ctl_table *table, const char *head)
{
    *table = (struct ctl_table){0};
    while (*head != '\0') {
        ensure(table->columns < TABLE_COLUMNS_MAX);
        if (strchr("+~,>*", *head) != NULL) {
            table->marks[table->columns] = *head++;
        }
        size_t len = strcspn(head, " ");
        put(table, table->columns, span_of(head, len));
        table->columns++;
        head += len + strspn(head + len, " ");
    }
}

void ctl_table_close(struct ctl_table *table)
{
    buf_close(&table->cells);
}

void table_cell(struct ctl_table *table, const char *text)
{
    put(table, table->count % table->columns, span_from_cstr(text));
}

/* A row begins with the text of its first cell. */
static int compare_rows(const void *left, const void *right)
{
    const struct span *a = left;
    const struct span *b = right;
    int order = strcmp((const char *)a->data, (const char *)b->data);
    return order != 0 ? order : (a->data > b->data) - (a->data < b->data);
}

void table_sort(struct ctl_table *table)
{
    size_t count = table->count / table->columns;
    struct span *rows = memory_new_array(count, sizeof *rows);
    const char *next = (const char *)table->cells.data;
    for (size_t i = 0; i < count; i++) {
        const char *row = next;
        for (size_t column = 0; column < table->columns; column++) {
            next += strlen(next) + 1;
        }
        rows[i] = span_of(row, (size_t)(next - row));
    }
    qsort(rows + 1, count - 1, sizeof *rows, compare_rows); /* the head stays first */

    struct buf cells = BUF_EMPTY;
    for (size_t i = 0; i < count; i++) {
        buf_append(&cells, rows[i].data, rows[i].len);
    }
    free(rows);
    buf_close(&table->cells);
    table->cells = cells;
}

/* Skips up to [count] UTF-8 characters. */
static const char *skip(const char *text, int count)
{
    for (; count > 0 && *text != '\0'; count--) {
        do {
            text++;
        } while ((*text & 0xc0) == 0x80);
    }
    return text;
}

/* Narrows the widest marked column, one character at a time, until the table fits. */
static void fit(const struct ctl_table *table, int *widths)
{
    int total = -GAP;
    for (size_t i = 0; i < table->columns; i++) {
        if (widths[i] > 0) {
            total += widths[i] + GAP;
        }
    }

    for (; total > TABLE_WIDTH; total--) {
        int *widest = NULL;
        for (size_t i = 0; i < table->columns; i++) {
            int to_exceed = widest == NULL ? WIDTH_MIN : *widest;
            if (table->marks[i] != 0 && widths[i] > to_exceed) {
                widest = &widths[i];
            }
        }
        if (widest == NULL) {
            return;
        }
        --*widest;
    }
}

static void print_wrapped(const char *text, int indent, int width)
{
    const char *end = skip(text, width);
    while (*end != '\0') {
        /* A word is split only if it is wider than the column. */
        const char *space = memrchr(text, ' ', (size_t)(end - text) + 1);
        if (space != NULL) {
            end = space;
        }
        terminal_print("%.*s\n%*s", (int)(end - text), text, indent, "");
        text = end + strspn(end, " ");
        end = skip(text, width);
    }
    terminal_print("%s", text);
}

static void print_abbreviated(const char *text, char mark, int width)
{
    int kept = width - ELLIPSIS_LEN;
    int kept_in_front = mark == '>' ? kept : kept / 4;
    const char *cut = skip(text, kept_in_front);
    const char *tail = skip(cut, width_of(text) - kept);
    terminal_print("%.*s" TABLE_ELLIPSIS "%s", (int)(cut - text), text, tail);
}

/* Gives each item an equal share of [width]. Returns the width used, which is greater if there are
 * too many items. */
static int print_list(const char *text, int width)
{
    int commas = 0;
    for (const char *at = strchr(text, ','); at != NULL; at = strchr(at + 1, ',')) {
        commas++;
    }
    int share = max((width - commas) / (commas + 1), ITEM_WIDTH_MIN);

    char *items = strdup(text);
    ensure(items != NULL);
    int used = commas;
    char *rest = items;
    while (rest != NULL) {
        const char *item = strsep(&rest, ",");
        if (width_of(item) > share) {
            print_abbreviated(item, '~', share);
        } else {
            terminal_print("%s", item);
        }
        terminal_print("%s", rest != NULL ? "," : "");
        used += min(width_of(item), share);
    }
    free(items);
    return used;
}

static void print_row(const struct ctl_table *table, const char *const *cells, const int *widths)
{
    int indent = 0;
    int padding = 0; /* printed before the next cell, so that a line does not end with it */
    for (size_t i = 0; i < table->columns; i++) {
        if (widths[i] == 0) {
            continue;
        }
        int excess = width_of(cells[i]) - widths[i];
        terminal_print("%*s", padding, "");
        if (excess <= 0) {
            terminal_print("%s", cells[i]);
        } else if (table->marks[i] == '*') {
            print_wrapped(cells[i], indent, widths[i]);
        } else if (table->marks[i] == ',') {
            excess = print_list(cells[i], widths[i]) - widths[i];
        } else {
            print_abbreviated(cells[i], table->marks[i], widths[i]);
        }
        padding = excess < 0 ? GAP - excess : GAP;
        indent += widths[i] + GAP;
    }
    terminal_print("\n");
}

void table_print(const struct ctl_table *table)
{
    int widths[TABLE_COLUMNS_MAX];
    memcpy(widths, table->widths, sizeof widths);
    if (!is_wide) {
        fit(table, widths);
    }

    const char *next = (const char *)table->cells.data;
    for (size_t i = 0; i < table->count; i += table->columns) {
        const char *cells[TABLE_COLUMNS_MAX];
        for (size_t column = 0; column < table->columns; column++) {
            cells[column] = next;
            next += strlen(next) + 1;
        }
        print_row(table, cells, widths);
    }
}

bool table_abbreviates(const char *cell, const char *text)
{
    if (strlen(cell) >= strlen(text)) {
        return false;
    }
    /* Dots of the text itself may adjoin the ellipsis, so each position is tried. */
    for (const char *at = strstr(cell, TABLE_ELLIPSIS); at != NULL;
         at = strstr(at + 1, TABLE_ELLIPSIS)) {
        const char *tail = at + ELLIPSIS_LEN;
        bool begins_alike = at > cell && strncmp(cell, text, (size_t)(at - cell)) == 0;
        bool ends_alike = strcmp(tail, text + strlen(text) - strlen(tail)) == 0;
        if (begins_alike && ends_alike) {
            return true;
        }
    }
    return false;
}
