/* Durations on the command line: one or more numbers, each with the unit ms, s, m, h or d, as in
 * 500ms, 1.5s or 1h30m. */
#ifndef SERVER_CTL_CLI_DURATION_H
#define SERVER_CTL_CLI_DURATION_H

#include <stdint.h>

struct duration_text {
    char text[24];
};

/* Sets [*ms] and returns NULL, or returns an error message that is valid until the next call. The
 * range is inclusive. Trailing whitespace is ignored. */
const char *duration_parse(const char *text, int64_t min_ms, int64_t max_ms, int64_t *ms);

/* Formats [ms] in the largest unit that represents it exactly. */
struct duration_text duration_format(int64_t ms);

#endif
