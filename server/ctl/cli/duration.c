#include "server/ctl/cli/duration.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"

static const struct {
    char name[3];
    int64_t ms;
} units[] = {{"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};

/* Returns 0 for an unknown unit. */
static int64_t find_unit_ms(const char *name, size_t len)
{
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (strlen(units[i].name) == len && memcmp(units[i].name, name, len) == 0) {
            return units[i].ms;
        }
    }
    return 0;
}

/* Rounds to milliseconds. A sum that would overflow becomes INT64_MAX. */
static bool sum_terms(const char *text, int64_t *ms)
{
    *ms = 0;
    do {
        char *unit;
        double count = strtod(text, &unit);
        size_t unit_len = strcspn(unit, DIGITS " \t");
        int64_t unit_ms = find_unit_ms(unit, unit_len);
        /* strtod() also accepts signs, exponents and "inf". */
        bool is_decimal = unit != text && unit == text + strspn(text, DIGITS ".");
        if (!is_decimal || unit_ms == 0) {
            return false;
        }
        double sum = (double)*ms + count * (double)unit_ms + 0.5;
        *ms = sum >= (double)INT64_MAX ? INT64_MAX : (int64_t)sum;
        text = unit + unit_len;
    } while (text[strspn(text, " \t")] != '\0');
    return true;
}

const char *duration_parse(const char *text, int64_t min_ms, int64_t max_ms, int64_t *ms)
{
    static char error[128];
    if (text[0] != '\0' && text[strspn(text, DIGITS)] == '\0') {
        snprintf(error, sizeof error,
                 "missing unit; use %.20ss for seconds or %.20sms for milliseconds", text, text);
        return error;
    }
    if (!sum_terms(text, ms)) {
        return "expected a duration such as 500ms, 30s, 5m, 1h30m or 1d";
    }
    if (*ms < min_ms || *ms > max_ms) {
        snprintf(error, sizeof error, "must be from %s to %s", duration_format(min_ms).text,
                 duration_format(max_ms).text);
        return error;
    }
    return NULL;
}

struct duration_text duration_format(int64_t ms)
{
    struct duration_text result = {"0s"};
    for (size_t i = 0; ms != 0 && i < sizeof units / sizeof units[0]; i++) {
        if (ms % units[i].ms == 0) {
            snprintf(result.text, sizeof result.text, "%lld%.2s", (long long)(ms / units[i].ms),
                     units[i].name);
            break;
        }
    }
    return result;
}
