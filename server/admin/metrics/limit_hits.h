/* How often each limit was hit, for roster_limit_hits_total and the finding limit_reached. */
#ifndef SERVER_ADMIN_METRICS_LIMIT_HITS_H
#define SERVER_ADMIN_METRICS_LIMIT_HITS_H

#include <stddef.h>
#include <stdint.h>

struct admin;

enum { LIMIT_HITS_ROWS = 128 };

/* The rows always have the same order. No two have the same name and is_routine. */
struct limit_hits {
    struct limit_hits_row {
        const char *name; /* the key of the setting, or a plain name */
        bool is_routine;
        uint64_t hits; /* since the start */
    } rows[LIMIT_HITS_ROWS];
    size_t count;
};

void limit_hits_read(struct limit_hits *limits, const struct admin *admin);

#endif
