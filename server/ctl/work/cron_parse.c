/* The syntax of cron schedules. */
#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/work/cron.h"

enum { NAME_LEN = 3, WEEK = 7, SUNDAY = 7, NTH_MAX = 5, ALL_HOURS = (1 << 24) - 1 };

static const char spaces[] = " \t";

static const struct field {
    long min;
    long max;
    const char *names;
    const char *error;
} fields[CRON_FIELDS] = {
    {0, 59, "", "invalid second field (0-59)"},
    {0, 59, "", "invalid minute field (0-59)"},
    {0, 23, "", "invalid hour field (0-23)"},
    {1, 31, "", "invalid day field (1-31)"},
    {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec", "invalid month field (1-12, jan-dec)"},
    {0, SUNDAY, "sunmontuewedthufrisat", "invalid weekday field (0-7, sun-sat)"},
};

static const char *const macros[][2] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
};

static bool skip(const char **at, char wanted)
{
    bool is_there = **at == wanted;
    if (is_there) {
        (*at)++;
    }
    return is_there;
}

/* Returns -1 if there is neither a number nor a name. */
static long read_value(const char **at, const struct field *field)
{
    if (isdigit((unsigned char)**at)) {
        char *end;
        long value = strtol(*at, &end, 10);
        *at = end;
        return value;
    }
    for (long i = 0; field->names[i * NAME_LEN] != '\0'; i++) {
        if (strncasecmp(*at, field->names + i * NAME_LEN, NAME_LEN) == 0) {
            *at += NAME_LEN;
            return field->min + i;
        }
    }
    return -1;
}

/* Reads the rest of a range that begins at [from]. It may wrap around, as fri-mon does. */
static bool read_range(const char **at, int index, long from, bool is_all, uint64_t *bits)
{
    const struct field *field = &fields[index];
    long period = index == CRON_WEEKDAY ? WEEK : field->max - field->min + 1;
    long to = is_all || **at == '/' ? field->min + period - 1
              : skip(at, '-')       ? read_value(at, field)
                                    : from;
    long step = skip(at, '/') ? read_value(at, field) : 1;
    if (to < field->min || to > field->max || step < 1 || step > period) {
        return false;
    }
    for (long value = from; value <= (to < from ? to + period : to); value += step) {
        *bits |= UINT64_C(1) << (field->min + (value - field->min) % period);
    }
    return true;
}

static bool read_item(const char **at, int index, struct cron *cron)
{
    const struct field *field = &fields[index];
    if (index == CRON_DAY && skip(at, 'L')) {
        cron->has_last_day = true;
        return true;
    }
    bool is_all = skip(at, '*') || skip(at, '?');
    long from = is_all ? field->min : read_value(at, field);
    if (from < field->min || from > field->max) {
        return false;
    }
    if (index != CRON_WEEKDAY || is_all || (**at != '#' && **at != 'L')) {
        return read_range(at, index, from, is_all, &cron->fields[index]);
    }
    bool is_last = *(*at)++ == 'L';
    long nth = is_last ? 0 : read_value(at, field);
    if (!is_last && (nth < 1 || nth > NTH_MAX)) {
        return false;
    }
    cron->nth_weekdays |= UINT64_C(1) << (WEEK * nth + from % WEEK);
    return true;
}

static int count_words(const char *text)
{
    int count = 0;
    for (; *(text += strspn(text, spaces)) != '\0'; text += strcspn(text, spaces)) {
        count++;
    }
    return count;
}

static const char *parse_fields(struct cron *cron, const char *text)
{
    int first = CRON_FIELDS - count_words(text);
    if (first != CRON_SECOND && first != CRON_MINUTE) {
        return "expected '[SECOND] MINUTE HOUR DAY MONTH WEEKDAY', @hourly, @daily, @weekly, "
               "@monthly, @yearly or '@every DURATION'";
    }
    cron->fields[CRON_SECOND] = first == CRON_MINUTE;
    cron->is_either_day = cron->is_fixed_time = true;
    for (int i = first; i < CRON_FIELDS; i++) {
        text += strspn(text, spaces);
        if (*text == '*' || *text == '?') {
            cron->is_either_day &= i != CRON_DAY && i != CRON_WEEKDAY;
            cron->is_fixed_time &= i != CRON_MINUTE && i != CRON_HOUR;
        }
        bool is_valid;
        do {
            is_valid = read_item(&text, i, cron);
        } while (is_valid && skip(&text, ','));
        if (!is_valid || strcspn(text, spaces) != 0) {
            return fields[i].error;
        }
    }
    cron->is_fixed_time &= cron->fields[CRON_HOUR] != ALL_HOURS;
    return cron_after(cron, 0) == CRON_NEVER ? "the schedule matches no date" : NULL;
}

static const char *parse_duration(struct cron *cron, const char *text)
{
    int64_t ms = 0;
    const char *error = duration_parse(text, 1000, INT32_MAX * INT64_C(1000), &ms);
    cron->every_s = ms / 1000;
    return error == NULL && ms % 1000 != 0 ? "the interval must be a multiple of 1s" : error;
}

/* Checks the zone's file, because tzset() silently takes an unknown zone for UTC. */
static bool set_zone(const char *name, int len)
{
    const char *directory = getenv("TZDIR");
    char path[PATH_MAX];
    char magic[sizeof "TZif"];
    snprintf(path, sizeof path, "%s/%.*s", directory != NULL ? directory : "/usr/share/zoneinfo",
             len, name);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    bool is_zone = fgets(magic, sizeof magic, file) != NULL && strcmp(magic, "TZif") == 0;
    fclose(file);
    if (is_zone) {
        ensure(setenv("TZ", path, 1) == 0);
        tzset();
    }
    return is_zone;
}

/* Skips [prefix] and the spaces after it. */
static bool skip_prefix(const char **at, const char *prefix)
{
    size_t len = strlen(prefix);
    bool is_there = strncasecmp(*at, prefix, len) == 0;
    *at += is_there ? len + strspn(*at + len, spaces) : 0;
    return is_there;
}

const char *cron_parse(struct cron *cron, const char *text)
{
    *cron = (struct cron){0};
    text += strspn(text, spaces);
    if (skip_prefix(&text, "CRON_TZ=") || skip_prefix(&text, "TZ=")) {
        size_t len = strcspn(text, spaces);
        int quotes = len >= 2 && (*text == '"' || *text == '\'') && text[len - 1] == *text;
        if (!set_zone(text + quotes, (int)len - 2 * quotes)) {
            return "unknown time zone; use a name like Europe/Berlin, and install tzdata";
        }
        cron->has_zone = true;
        text += len + strspn(text + len, spaces);
    }
    if (skip_prefix(&text, "@every")) {
        return parse_duration(cron, text);
    }
    for (size_t i = 0; i < sizeof macros / sizeof macros[0]; i++) {
        const char *rest = text;
        if (skip_prefix(&rest, macros[i][0]) && *rest == '\0') {
            return parse_fields(cron, macros[i][1]);
        }
    }
    return parse_fields(cron, text);
}
