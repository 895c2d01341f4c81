/* The help and the manual, which are made from the table of commands. Both go to stdout. */
#ifndef SERVER_CTL_CLI_HELP_H
#define SERVER_CTL_CLI_HELP_H

#include "server/ctl/commands.h"

void help_print_command(const struct command *command);

#endif
