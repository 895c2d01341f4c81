/* Instants as RFC 3339 text, in the admin API's responses and on the command line. */
#ifndef SERVER_CTL_CLI_INSTANT_H
#define SERVER_CTL_CLI_INSTANT_H

#include <stdint.h>

/* Reads 2026-12-01T05:30:15.250+01:00 or, without seconds, 2026-12-01T04:30Z. Returns the
 * milliseconds since 1970, or -1 if [text] is no such time. */
int64_t instant_parse(const char *text);

#endif
