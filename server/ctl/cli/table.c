#include "server/ctl/cli/table.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

/* A table exceeds TABLE_WIDTH rather than shrink a column below WIDTH_MIN. */
enum { GAP = 2, WIDTH_MIN = 16, ELLIPSIS_LEN = sizeof TABLE_ELLIPSIS - 1 };

static bool is_wide;

void table_set_wide(void)
{
    is_wide = true;
}

static void put(struct ctl_table *table, const char *text, size_t len)
{
    if (table->count == table->cap) {
        table->cap = table->cap == 0 ? 64 : 2 * table->cap;
        table->cells = memory_resize(table->cells, table->cap * sizeof *table->cells);
    }
    char *cell = memory_alloc(len + 1);
    for (size_t i = 0; i < len; i++) {
        unsigned char ch = (unsigned char)text[i];
        cell[i] = ch < ' ' || ch == 0x7f ? '?' : (char)ch;
    }
    cell[len] = '\0';
    table->cells[table->count++] = cell;
}

void table_open(struct ctl_table *table, const char *head)
{
    *table = (struct ctl_table){0};
    while (*head != '\0') {
        ensure(table->columns < TABLE_COLUMNS_MAX);
        if (strchr("+~>*", *head) != NULL) {
            table->marks[table->columns] = *head++;
        }
        size_t len = strcspn(head, " ");
        put(table, head, len);
        table->columns++;
        head += len + strspn(head + len, " ");
    }
}

void table_close(struct ctl_table *table)
{
    for (size_t i = 0; i < table->count; i++) {
        free(table->cells[i]);
    }
    free(table->cells);
}

void table_cell(struct ctl_table *table, const char *text)
{
    put(table, text, strlen(text));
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

static int width_of(const char *text)
{
    int width = 0;
    for (; *text != '\0'; text = skip(text, 1)) {
        width++;
    }
    return width;
}

/* Narrows the widest marked column, one character at a time, until the table fits. Hidden columns
 * get the width 0. */
static void fit(const struct ctl_table *table, int *widths)
{
    int total = -GAP;
    for (size_t i = 0; i < table->columns; i++) {
        if (table->marks[i] == '+') {
            widths[i] = 0;
        } else {
            total += widths[i] + GAP;
        }
    }
    for (; total > TABLE_WIDTH; total--) {
        int *widest = NULL;
        for (size_t i = 0; i < table->columns; i++) {
            if (table->marks[i] != 0 && widths[i] > (widest == NULL ? WIDTH_MIN : *widest)) {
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
    for (const char *end; *(end = skip(text, width)) != '\0'; text = end + strspn(end, " ")) {
        const char *space = memrchr(text, ' ', (size_t)(end - text) + 1);
        end = space != NULL ? space : end;
        printf("%.*s\n%*s", (int)(end - text), text, indent, "");
    }
    fputs(text, stdout);
}

static void print_row(const struct ctl_table *table, char *const *cells, const int *widths)
{
    int indent = 0;
    int padding = 0;
    for (size_t i = 0; i < table->columns; i++) {
        if (widths[i] == 0) {
            continue;
        }
        int excess = width_of(cells[i]) - widths[i];
        printf("%*s", padding, "");
        if (excess <= 0) {
            fputs(cells[i], stdout);
        } else if (table->marks[i] == '*') {
            print_wrapped(cells[i], indent, widths[i]);
        } else {
            int kept = widths[i] - ELLIPSIS_LEN;
            const char *cut = skip(cells[i], table->marks[i] == '>' ? kept : kept / 4);
            printf("%.*s" TABLE_ELLIPSIS "%s", (int)(cut - cells[i]), cells[i],
                   skip(cut, excess + ELLIPSIS_LEN));
        }
        padding = excess < 0 ? GAP - excess : GAP;
        indent += widths[i] + GAP;
    }
    putchar('\n');
}

void table_print(const struct ctl_table *table)
{
    int widths[TABLE_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < table->count; i++) {
        int width = width_of(table->cells[i]);
        size_t column = i % table->columns;
        widths[column] = max(widths[column], width);
    }
    if (!is_wide) {
        fit(table, widths);
    }
    for (size_t i = 0; i < table->count; i += table->columns) {
        print_row(table, table->cells + i, widths);
    }
}

bool table_abbreviates(const char *cell, const char *text)
{
    if (strlen(cell) >= strlen(text)) {
        return false;
    }
    /* Dots of the text itself may adjoin the ellipsis, so each position is tried. */
    for (const char *at = cell; (at = strstr(at, TABLE_ELLIPSIS)) != NULL; at++) {
        const char *tail = at + ELLIPSIS_LEN;
        if (at > cell && strncmp(cell, text, (size_t)(at - cell)) == 0 &&
            strcmp(tail, text + strlen(text) - strlen(tail)) == 0) {
            return true;
        }
    }
    return false;
}
