/* Commands that rosterctl suggests to the user. */
#ifndef SERVER_CTL_CLI_SUGGESTION_H
#define SERVER_CTL_CLI_SUGGESTION_H

struct buf;
struct ctl;

/* Appends the options that make a command reach this cluster. None has a secret as its value. */
void suggestion_put_connection(struct buf *line, const struct ctl *ctl);

/* Reports that these words are not a command, with the closest ones. [second] may be empty. */
void suggestion_report(const char *first, const char *second);

#endif
