/* Runs a user's command that prints a list of shards. */
#ifndef SERVER_CTL_COMMANDS_LIST_COMMAND_H
#define SERVER_CTL_COMMANDS_LIST_COMMAND_H

#include <jansson.h>

/* Each line has one shard, and empty lines are skipped. It may end with requires=LABEL,... */
enum list_format {
    LIST_OF_NAMES,         /* NAME */
    LIST_OF_STREAM_SHARDS, /* NAME [PARENT [PARENT]], with spaces or tabs between the words */
};

/* Runs the command [argv], which ends with NULL. Returns a new array for the field "names" or
 * "stream_shards" of a sync, or NULL after printing an error. It does not check the names. */
json_t *list_command_run(char **argv, enum list_format format);

#endif
