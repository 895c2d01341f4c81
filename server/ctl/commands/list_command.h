/* Runs a user's command that prints a list of shards. */
#ifndef SERVER_CTL_COMMANDS_LIST_COMMAND_H
#define SERVER_CTL_COMMANDS_LIST_COMMAND_H

#include <jansson.h>

#include "server/ctl/ctl.h"

/* Each line has one shard, and empty lines are skipped. It may end with requires=LABEL,... */
enum list_format {
    LIST_OF_NAMES,         /* NAME */
    LIST_OF_STREAM_SHARDS, /* NAME [PARENT [PARENT]], with spaces or tabs between the words */
};

/* Runs the command [argv], which ends with NULL. With CTL_OK, [*items] is a new array for the field
 * "names" or "stream_shards" of a sync. Otherwise an error was printed. It does not check the
 * names. */
enum ctl_status list_command_run(char **argv, enum list_format format, json_t **items);

#endif
