/* Reads one line of a list of shards, without knowing the topic. */
#ifndef SERVER_CTL_COMMANDS_LIST_LINE_H
#define SERVER_CTL_COMMANDS_LIST_LINE_H

#include <jansson.h>

#include "rpc/base/span.h"

/* Each line has one shard, and empty lines are skipped. It may end with requires=LABEL,... */
enum list_format {
    LIST_OF_NAMES,         /* NAME */
    LIST_OF_STREAM_SHARDS, /* NAME [PARENT [PARENT]], with spaces or tabs between the words */
};

/* The spans borrow from the list's text. */
struct list_line {
    struct span text;
    int number;
    struct span name; /* null: it is not a valid one */
    json_t *parents;  /* an array in a stream's listing, or else nullptr */
    json_t *labels;   /* nullptr: the shard keeps its requirements */
    /* Why the line is *doubtful*, and must change nothing about its shard. nullptr: it is not. */
    const char *doubt;
    /* A valid name that looks like a misspelt requirement, or a null span. The line is doubtful
     * unless there is such a shard. */
    struct span suspect;
};

#define LIST_LINE_MISSPELT "for requirements, write NAME requires=LABEL,LABEL"

/* [text] is trimmed, and not empty. */
void list_line_init(struct list_line *line, struct span text, int number, enum list_format format);
void list_line_close(struct list_line *line);

/* The names of the shard that a doubtful line may stand for, the likelier one first. Both are empty
 * if the line is commented out. */
enum { LIST_LINE_GUESSES = 2 };
void list_line_guess_names(const struct list_line *line, struct span names[LIST_LINE_GUESSES]);

#endif
