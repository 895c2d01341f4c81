#include "server/ctl/work/failures.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"

/* Whether a cut before the byte [at] would split a UTF-8 sequence. */
static bool is_inside_character(struct span line, size_t at)
{
    return at < line.len && (line.data[at] & 0xc0) == 0x80;
}

void failures_note_line(struct failures *failures, struct span line)
{
    size_t len = min(line.len, FAILURES_LINE_BYTES);
    while (len > 0 && is_inside_character(line, len)) {
        len--;
    }
    if (len > 0) {
        memcpy(failures->last_line, line.data, len);
        failures->last_line[len] = '\0';
    }
}

void failures_add(struct failures *failures, const char *how)
{
    json_t *line = json_string(failures->last_line); /* NULL unless it is UTF-8 */
    bool has_line = json_string_length(line) > 0;
    failures->count += 1 + failures->failed_loads;
    failures->failed_loads = 0;
    if (has_line) {
        snprintf(failures->error, sizeof failures->error, "%s: %s", how, failures->last_line);
    } else {
        snprintf(failures->error, sizeof failures->error, "%s", how);
    }
    json_decref(line);
}

void failures_set_error(struct failures *failures, const char *error)
{
    snprintf(failures->error, sizeof failures->error, "%s", error);
}

void failures_end_series(struct failures *failures)
{
    failures->count = 0;
    failures->failed_loads = 0;
}

json_t *failures_report(struct failures *failures, int64_t owner_epoch)
{
    failures->sent = failures->count;
    failures->is_known |= failures->count > 0;
    if (!failures->is_known) {
        return NULL;
    }
    return json_pack("{sI sI ss}", "owner_epoch", (json_int_t)owner_epoch, "count",
                     (json_int_t)failures->count, "last_error",
                     failures->count > 0 ? failures->error : "");
}

void failures_ack(struct failures *failures)
{
    failures->is_known = failures->sent > 0;
}
