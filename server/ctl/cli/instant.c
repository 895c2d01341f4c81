#include "server/ctl/cli/instant.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Reads the seconds and milliseconds behind a minute, as far as they are there. Returns the rest of
 * [text], or NULL. */
static const char *parse_seconds(const char *text, int64_t *ms)
{
    static const char digits[] = "0123456789";
    if (text[0] != ':') {
        return text;
    }
    if (strspn(text + 1, digits) != 2 || text[1] > '5') {
        return NULL;
    }
    *ms = 1000 * strtol(text + 1, NULL, 10);
    if (text[3] != '.') {
        return text + 3;
    }
    if (strspn(text + 4, digits) != 3) { /* Kafka's tool takes .5 for 5 ms, and a reader for 500 */
        return NULL;
    }
    *ms += strtol(text + 4, NULL, 10);
    return text + 7;
}

int64_t instant_parse(const char *text)
{
    struct tm fields = {0};
    int64_t ms = 0;
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M", &fields);
    if (rest == NULL) {
        return -1;
    }
    rest = parse_seconds(rest, &ms);
    if (rest == NULL) {
        return -1;
    }
    rest = strptime(rest, "%z", &fields);
    if (rest == NULL || *rest != '\0') {
        return -1;
    }

    /* timegm() turns February 30 into a day in March, which reveals that the date is invalid. */
    struct tm normal = fields;
    int64_t seconds = timegm(&normal) - fields.tm_gmtoff;
    return normal.tm_mday == fields.tm_mday ? seconds * 1000 + ms : -1;
}
