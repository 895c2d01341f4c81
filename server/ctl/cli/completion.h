/* Shell completion. The scripts in shells/ call `rosterctl __complete WORD...`, so they never
 * differ from the table of commands. */
#ifndef SERVER_CTL_CLI_COMPLETION_H
#define SERVER_CTL_CLI_COMPLETION_H

#define COMPLETION_NAME "__complete"

/* [argv] has COMPLETION_NAME and at least one word. Prints a line for each candidate for the last
 * word, with its description, if any, after a tab. Without a candidate the shells offer files. */
void completion_print(int argc, char **argv);

#endif
