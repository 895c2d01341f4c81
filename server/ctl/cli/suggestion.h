/* "Did you mean" suggestions for an unknown command. */
#ifndef SERVER_CTL_CLI_SUGGESTION_H
#define SERVER_CTL_CLI_SUGGESTION_H

/* Reports that these words are not a command, with the closest ones. [second] may be empty. */
void suggestion_report(const char *first, const char *second);

#endif
