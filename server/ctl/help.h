/* What rosterctl prints for --help. */
#ifndef SERVER_CTL_HELP_H
#define SERVER_CTL_HELP_H

/* [argv] has the words of the command line that are no options. If they begin with a command of two
 * words, the help is about that one. Otherwise it is about the commands that begin with the first
 * word, or about all if there are none. */
void help_print(int argc, char **argv);

#endif
