/* Prints aligned columns. By default a table is fitted to TABLE_WIDTH; with -o wide it has all its
 * columns at full length. */
#ifndef SERVER_CTL_CLI_TABLE_H
#define SERVER_CTL_CLI_TABLE_H

#include <stddef.h>

#include "rpc/base/buf.h"

enum { TABLE_COLUMNS_MAX = 20, TABLE_WIDTH = 100 };

struct ctl_table {
    size_t columns;
    char marks[TABLE_COLUMNS_MAX]; /* see table_open(); 0: none */
    int widths[TABLE_COLUMNS_MAX]; /* of each column's longest cell; 0: it is hidden */
    struct buf cells;              /* row by row, beginning with the head; each ends with a NUL */
    size_t count;
};

/* Selects -o wide for all later tables. */
void table_set_wide(void);

/* [head]: the column names, separated by spaces. A name may begin with a mark:
 *
 *   +  is shown only with -o wide
 *   ~  may be abbreviated in the middle: for members, whose names tend to differ at their end.
 *      Not for a name that another command needs in full
 *   ,  is a list with commas, each item of which may be abbreviated in the middle
 *   >  may be abbreviated at the end: for DNS names
 *   *  may be wrapped: for free text in the last column */
void table_open(struct ctl_table *table, const char *head);
void ctl_table_close(struct ctl_table *table); /* table_close() is that of the hash table */

/* Adds a cell. Its text is escaped (terminal.h). */
void table_cell(struct ctl_table *table, const char *text);

/* Sorts the rows by the first column, which must not have the mark +. Ties keep their order. */
void table_sort(struct ctl_table *table);

/* Prints the table to stdout. */
void table_print(const struct ctl_table *table);

#define TABLE_ELLIPSIS "..."

/* Whether [cell] could be an abbreviation of [text]. */
bool table_abbreviates(const char *cell, const char *text);

#endif
