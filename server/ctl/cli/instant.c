#include "server/ctl/cli/instant.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

static const char digits[] = "0123456789";

/* Reads the seconds and their fraction behind a minute, as far as they are there. Returns the rest
 * of [text], or NULL. */
static const char *parse_seconds(const char *text, int64_t *ms)
{
    if (text[0] != ':') {
        return text;
    }
    if (strspn(text + 1, digits) != 2 || text[1] > '5') {
        return NULL;
    }
    *ms = 1000 * strtol(text + 1, NULL, 10);
    if (text[3] != '.' && text[3] != ',') {
        return text + 3;
    }

    /* Rounding down keeps a seek from skipping a record. */
    const char *fraction = text + 4;
    size_t count = strspn(fraction, digits);
    int64_t place_ms = 100;
    for (size_t i = 0; i < count; i++) {
        *ms += (fraction[i] - '0') * place_ms;
        place_ms /= 10;
    }
    return count > 0 ? fraction + count : NULL;
}

/* An abbreviation such as CST or IST stands for several zones, so only those of UTC are read. */
static bool parse_zone(const char *text, struct tm *fields)
{
    if (strcasecmp(text, "Z") == 0 || strcasecmp(text, "UTC") == 0 ||
        strcasecmp(text, "GMT") == 0) {
        return true;
    }
    const char *rest = strptime(text, "%z", fields);
    return rest != NULL && *rest == '\0';
}

const char *instant_parse(const char *text, int64_t *unix_ms)
{
    static const char malformed[] = "expected a time such as 2026-12-01T04:30Z";
    struct tm fields = {0};
    int64_t ms = 0;
    const char *rest = strptime(text, "%Y-%m-%d", &fields);
    if (rest == NULL) {
        return malformed;
    }
    if (*rest == '\0') {
        return "the time of day and the time zone are missing, as in 2026-12-01T04:30Z";
    }
    if (strchr("Tt ", *rest) == NULL) {
        return malformed;
    }
    rest = strptime(rest + 1, "%H:%M", &fields);
    if (rest != NULL) {
        rest = parse_seconds(rest, &ms);
    }
    if (rest == NULL) {
        return malformed;
    }

    rest += strspn(rest, " ");
    if (*rest == '\0') {
        return "the time zone is missing; append Z for UTC, or an offset such as +01:00";
    }
    if (!parse_zone(rest, &fields)) {
        return "the time zone must be Z for UTC, or an offset such as +01:00";
    }

    /* timegm() turns February 30 into a day in March, which reveals that the date is invalid. */
    struct tm normal = fields;
    int64_t seconds = timegm(&normal) - fields.tm_gmtoff;
    if (normal.tm_mday != fields.tm_mday || seconds < 0) {
        return "the date does not exist, or is before 1970";
    }
    *unix_ms = seconds * 1000 + ms;
    return NULL;
}
