/* Gets a list from the admin port and prints it as a table. */
#ifndef SERVER_CTL_CLI_LIST_H
#define SERVER_CTL_CLI_LIST_H

#include "server/ctl/ctl.h"

/* [items]: the member of the response that has the list. [head]: as for table_open().
 * [members]: the item's member for each column, as for list_cell(). Both are separated by spaces.
 * The rows are sorted by the first column. */
enum ctl_status list_run(struct ctl *ctl,
                         const char *path,
                         const char *items,
                         const char *head,
                         const char *members);

/* Only prints such a list. */
void list_print(const json_t *list, const char *head, const char *members);
/* Prints an empty line and the list, unless it is empty. */
void list_print_section(const json_t *list, const char *head, const char *members);

/* Whether an item of [list] has this [member], other than null. */
bool list_has_values(const json_t *list, const char *member);
/* The mark for table_open() that hides a column without values, unless the table is wide. */
const char *list_mark_if_empty(const json_t *list, const char *member);

/* Adds a cell with a [member] of [item]. After the mark % it is milliseconds, shown as "2.5m".
 * After @ it is a time, shown as "in 2m" or "2m ago". */
struct ctl_table;
void list_cell(struct ctl_table *table, const json_t *item, const char *member);
/* These show - for a negative value. */
void list_number_cell(struct ctl_table *table, int64_t number);
void list_duration_cell(struct ctl_table *table, int64_t ms);

#endif
