#include "server/admin/cron_status.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "rpc/base/minmax.h"
#include "server/core/state/offsets/offset_metadata.h"

bool cron_status_is_job(const struct offset_row *row)
{
    return offset_row_kind(row) == POSITION_CRON;
}

static int64_t parse_time(const char *text)
{
    struct tm at = {0};
    if (strptime(text, "%FT%TZ", &at) == NULL) {
        return -1;
    }
    return (int64_t)timegm(&at) * 1000;
}

static enum cron_outcome outcome_of(const char *result)
{
    if (strcmp(result, "new") == 0) {
        return CRON_OUTCOME_NEW;
    }
    if (strcmp(result, "begun") == 0) {
        return CRON_OUTCOME_BEGUN;
    }
    if (strcmp(result, "interrupted") == 0) {
        return CRON_OUTCOME_INTERRUPTED;
    }
    bool has_status = strncmp(result, "status=", strlen("status=")) == 0;
    if (has_status && strcmp(result, "status=0") != 0) {
        return CRON_OUTCOME_FAILED;
    }
    return CRON_OUTCOME_OTHER;
}

struct cron_status cron_status_of(const struct offset_row *row)
{
    struct span stored = offset_metadata_decode(offset_row_metadata(row)).text;
    char text[128] = "";
    span_copy((uint8_t *)text, span_of(stored.data, min(stored.len, sizeof text - 1)));

    struct cron_status job = {.last_ms = parse_time(text), .next_ms = -1, .schedule = SPAN_EMPTY};
    char next[24];
    int fields = sscanf(text, "%*s %23s next=%23s previous=%23s", job.result, next, job.previous);
    if (fields >= 2) {
        job.next_ms = parse_time(next);
    }
    job.outcome = outcome_of(job.result);

    /* [text] may end in the middle of the schedule. */
    const char *mark = strstr(text, " schedule=");
    if (mark != NULL) {
        size_t skipped = (size_t)(mark - text) + strlen(" schedule=");
        job.schedule = span_of(stored.data + skipped, stored.len - skipped);
    }
    return job;
}

bool cron_status_is_overdue(const struct cron_status *status, int64_t wall_ms)
{
    return status->next_ms >= 0 && wall_ms > status->next_ms + CRON_STATUS_TOLERANCE_MS;
}
