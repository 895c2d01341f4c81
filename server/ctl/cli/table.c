#include "server/ctl/cli/table.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

static void put(struct table *table, const char *text, size_t len)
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

void table_open(struct table *table, const char *head)
{
    *table = (struct table){0};
    while (*head != '\0') {
        size_t len = strcspn(head, " ");
        put(table, head, len);
        table->columns++;
        head += len + strspn(head + len, " ");
    }
    ensure(table->columns <= TABLE_COLUMNS_MAX);
}

void table_close(struct table *table)
{
    for (size_t i = 0; i < table->count; i++) {
        free(table->cells[i]);
    }
    free(table->cells);
}

void table_cell(struct table *table, const char *text)
{
    put(table, text, strlen(text));
}

/* Counts characters, not bytes. */
static int width_of(const char *text)
{
    int width = 0;
    for (; *text != '\0'; text++) {
        if ((*text & 0xc0) != 0x80) {
            width++;
        }
    }
    return width;
}

void table_print(const struct table *table)
{
    int widths[TABLE_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < table->count; i++) {
        int width = width_of(table->cells[i]);
        size_t column = i % table->columns;
        widths[column] = max(widths[column], width);
    }
    for (size_t i = 0; i < table->count; i++) {
        size_t column = i % table->columns;
        bool is_last = column + 1 == table->columns;
        int pad = is_last ? 0 : widths[column] - width_of(table->cells[i]) + 2;
        printf("%s%*s", table->cells[i], pad, "");
        if (is_last) {
            putchar('\n');
        }
    }
}
