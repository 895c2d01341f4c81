#include "server/config/cluster_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/state/restore_fence.h"

#define MARK ".restore"

/* The first MARK that a digit follows, or NULL. */
static const char *find_mark(const char *text)
{
    for (const char *at = strstr(text, MARK); at != NULL; at = strstr(at + 1, MARK)) {
        if (strspn(at + strlen(MARK), "0123456789") > 0) {
            return at;
        }
    }
    return NULL;
}

bool cluster_id_parse(const char *text, struct cluster_id *id)
{
    const char *mark = find_mark(text);
    size_t len = mark == NULL ? strlen(text) : (size_t)(mark - text);
    *id = (struct cluster_id){0};
    memcpy(id->name, text, min(len, CLUSTER_ID_NAME_BYTES));
    if (mark == NULL) {
        return true;
    }

    char *rest;
    long restores = strtol(mark + strlen(MARK), &rest, 10);
    if (restores < 1 || restores > FENCE_RESTORES_MAX) {
        return false;
    }
    struct tm day = {0};
    rest = strptime(rest, "-%Y%m%d-", &day);
    if (rest == NULL || strspn(rest, "0123456789abcdef") != CLUSTER_ID_BACKUP_DIGITS) {
        return false;
    }
    id->restores = (int32_t)restores;
    id->day_ms = (int64_t)timegm(&day) * 1000;
    memcpy(id->backup, rest, CLUSTER_ID_BACKUP_DIGITS);

    /* Formatting it again detects what the parsers tolerate: leading zeros, 31 February, or
     * trailing text. */
    char again[CLUSTER_ID_BYTES_MAX + 1];
    cluster_id_format(id, again);
    return strcmp(again, text) == 0;
}

void cluster_id_format(const struct cluster_id *id, char text[CLUSTER_ID_BYTES_MAX + 1])
{
    struct tm day;
    time_t seconds = id->day_ms / 1000;
    gmtime_r(&seconds, &day);
    ensure(snprintf(text, CLUSTER_ID_BYTES_MAX + 1, "%s" MARK "%d-%04d%02d%02d-%s", id->name,
                    id->restores, day.tm_year + 1900, day.tm_mon + 1, day.tm_mday, id->backup) > 0);
}
