/* A table whose columns are as wide as their longest cell. */
#ifndef SERVER_CTL_CLI_TABLE_H
#define SERVER_CTL_CLI_TABLE_H

#include <stddef.h>

enum { TABLE_COLUMNS_MAX = 16 };

struct table {
    size_t columns;
    char **cells; /* row by row, beginning with the head */
    size_t count;
    size_t cap;
};

/* [head]: the names of the columns, separated by blanks. */
void table_open(struct table *table, const char *head);
void table_close(struct table *table);

/* Adds a cell. Control characters, which could change the terminal, become '?'. */
void table_cell(struct table *table, const char *text);

/* Prints the table to stdout. */
void table_print(const struct table *table);

#endif
