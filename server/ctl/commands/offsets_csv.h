/* Reads offsets from CSV: rows [GROUP,]TOPIC,PARTITION,OFFSET as kafka-consumer-groups.sh exports
 * them, or the same columns in the order of a header row. */
#ifndef SERVER_CTL_COMMANDS_OFFSETS_CSV_H
#define SERVER_CTL_COMMANDS_OFFSETS_CSV_H

#include <jansson.h>

#include "rpc/base/span.h"

/* Appends the rows of [group], or all if they name no group, to [plan] (seek_plan.h). It prints how
 * many others there are. [name] is the file's. Returns false after printing an error. */
bool offsets_csv_read(const char *name, struct span text, const char *group, json_t *plan);

#endif
