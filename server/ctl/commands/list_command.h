/* Runs a user's command that prints a list of shards. */
#ifndef SERVER_CTL_COMMANDS_LIST_COMMAND_H
#define SERVER_CTL_COMMANDS_LIST_COMMAND_H

#include "rpc/base/buf.h"

/* Runs the command [argv], which ends with NULL, and appends its output to [text]. Returns false
 * after printing an error. */
bool list_command_run(char **argv, struct buf *text);

#endif
