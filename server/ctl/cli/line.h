/* Splits a command line into options and words. Options may stand anywhere before "--". */
#ifndef SERVER_CTL_CLI_LINE_H
#define SERVER_CTL_CLI_LINE_H

#include "server/ctl/commands.h"

enum { LINE_OPTIONS_MAX = 64 };

/* Borrows from the arguments. */
struct line {
    int argc; /* the words that are not options */
    char **argv;
    const struct command *command; /* with which the words begin, or NULL */
    struct {
        const char *name;
        const char *value; /* NULL: a flag */
        int words_after;   /* up to the next option */
    } options[LINE_OPTIONS_MAX];
    int options_count;
    bool has_too_many_options;
    const char *unknown;    /* the first option that no command has, or NULL */
    const char *unfinished; /* the name of a last option that lacks its value, or NULL */
};

/* Skips argv[0], and reorders [argv]. Prints nothing. */
void line_parse(struct line *line, int argc, char **argv);

/* Returns the last value of an option, "" for a flag, or NULL if it is absent. */
const char *line_value(const struct line *line, const char *name);

/* Sets the credentials, and returns the endpoints. */
const char *line_apply_connection(const struct line *line);

#endif
