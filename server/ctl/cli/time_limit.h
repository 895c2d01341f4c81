/* The --timeout of a command: one deadline for all of its requests, waits and transfers. Without
 * the option there is none, and only each request is limited (client.h).
 *
 * At the deadline a command stops waiting, and sends no more changes. It then has a grace period to
 * learn the outcome of its last change, and to read what its report needs. A process that is still
 * running after that is blocked, as on a pipe or a name server, and a timer ends it
 * (interrupt.h). */
#ifndef SERVER_CTL_CLI_TIME_LIMIT_H
#define SERVER_CTL_CLI_TIME_LIMIT_H

#include <stdint.h>

enum {
    TIME_LIMIT_GRACE_MS = 2000,
    TIME_LIMIT_READ_MS = 1000, /* for a read that begins near the deadline, or after it */
    TIME_LIMIT_EXIT_MS = 3000  /* after the deadline, until the process is ended */
};

/* Sets the deadline to [timeout_ms] from now. */
void time_limit_start(int64_t timeout_ms);

/* The time between these calls does not count. They do nothing if there is no deadline. */
void time_limit_suspend(void);
void time_limit_resume(void);

bool time_limit_is_set(void);
bool time_limit_has_passed(void);

/* The time until the deadline: negative after it, and practically infinite if there is none. */
int64_t time_limit_left_ms(void);
/* How long a read that begins now may take. It is not positive after the grace period. */
int64_t time_limit_read_ms(void);
/* How long a write that begins now may take. It is 0 after the deadline, when none may begin. */
int64_t time_limit_write_ms(void);

#endif
