/* Writes Prometheus's text format, version 0.0.4. */
#ifndef SERVER_SYSTEM_EXPOSITION_H
#define SERVER_SYSTEM_EXPOSITION_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/base/durations.h"

/* The unit of a value, as its number of decimal places. */
enum exposition_unit { EXPOSITION_WHOLE = 0, EXPOSITION_MILLI = 3, EXPOSITION_MICRO = 6 };

struct exposition {
    struct buf *text;
    struct arena *arena;
    struct yield *yield; /* for those who write many series; the functions here do not yield */
    const char *name;    /* of the present family */
};

void exposition_comment(struct exposition *out, const char *text);
/* Begins a family. All its series must follow before the next one. */
void exposition_family(struct exposition *out,
                       const char *type,
                       const char *name,
                       const char *help);
/* [labels]: what stands between the braces; it may be empty. A negative value is left out. */
void exposition_value(struct exposition *out,
                      const char *labels,
                      int64_t value,
                      enum exposition_unit unit);
void exposition_whole(struct exposition *out, const char *labels, uint64_t value);
void exposition_histogram(struct exposition *out, const char *labels, const struct durations *of);

/* Prints into the arena. */
const char *exposition_print(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Makes a label's value of any bytes. Those that are not valid UTF-8, control characters, quotes,
 * backslashes and '%' become %XX, so different names stay different. */
const char *exposition_escape(struct arena *arena, struct span name);

#endif
