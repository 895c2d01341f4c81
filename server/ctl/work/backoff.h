/* Exponential backoff: the delay doubles with each failure, up to a maximum. */
#ifndef CTL_WORK_BACKOFF_H
#define CTL_WORK_BACKOFF_H

#include <stdint.h>

/* The first delay before a command is started again. */
enum { BACKOFF_RESTART_MS = 500 };

struct backoff {
    int64_t first_ms;
    int64_t max_ms;
    int64_t next_ms; /* 0: the next delay is first_ms */
};

/* Returns the current delay in milliseconds, and doubles the next one. */
int64_t backoff_next(struct backoff *backoff);

static inline void backoff_reset(struct backoff *backoff)
{
    backoff->next_ms = 0;
}

#endif
