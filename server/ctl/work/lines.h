/* Cuts a command's output into lines, and finds the lines that report progress or load:
 *
 *     offset 4711
 *     offset 4711 any text: stored with the offset
 *     load 2.5
 *
 * The offset is that at which the next owner goes on: one more than the last that is done.
 * Such a line counts only if its newline has come, because a killed command may have written half
 * of a number. All other lines are output. Pure. */
#ifndef CTL_WORK_LINES_H
#define CTL_WORK_LINES_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/buf.h"
#include "rpc/span.h"

/* A longer line is cut into pieces of this length. They are output. */
enum { LINES_BYTES_MAX = 8192 };

/* A higher load counts as this one. */
enum { LINES_LOAD_MAX = 1000000000 };

struct lines {
    struct buf rest;    /* the beginning of a line whose end has not come yet */
    bool is_continuing; /* earlier pieces of this line were given already */
};

/* Gets a line without its newline. [is_whole]: it is neither a piece nor without a newline. */
typedef void lines_take(void *ctx, struct span line, bool is_whole);

void lines_put(struct lines *lines, struct span bytes, lines_take *take, void *ctx);
/* Gives the last line if it has no newline. */
void lines_finish(struct lines *lines, lines_take *take, void *ctx);
void lines_close(struct lines *lines);

struct progress {
    int64_t offset;
    struct span metadata; /* borrows from the line */
};

/* Returns false if the line does not report progress. */
bool lines_parse_progress(struct span line, struct progress *progress);

/* Returns false if the line does not report a load, and leaves [*load] alone then. */
bool lines_parse_load(struct span line, double *load);

#endif
