#include "server/system/audit_log.h"

#include <inttypes.h>

#include "server/system/audit_folds.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/ocsf.h"
#include "server/system/spool.h"

enum { FOLDS_PER_TURN = 64, LOOK_INTERVAL_MS = 1000 };

static struct {
    struct spool *spool; /* NULL: there is no audit log */
    struct audit_folds folds;
    struct ocsf_stamp stamp;
    struct buf line;
    struct audit_counters counters;
    uint64_t logged_lost; /* of counters.lost, what the process's log has told */
    uint64_t untold_lost; /* what the audit log has not told */
    uint64_t telling;     /* what it has tried to tell at the last look */
    int64_t looked_ms;
    uint64_t flushed; /* the sequence of the last line that the thread was woken for */
    struct log_rate warnings;
} audit;

static bool put(const struct audit_event *event, uint64_t count, size_t waiting_bytes_max)
{
    audit.stamp.sequence++;
    audit.stamp.wall_ms = clock_wall_ms();
    audit.stamp.count = count;
    audit.line.len = 0;
    ocsf_write(&audit.line, event, &audit.stamp);
    return spool_put(audit.spool, buf_span(&audit.line), waiting_bytes_max);
}

static void lose(uint64_t lines)
{
    audit.counters.lost += lines;
    audit.untold_lost += lines;
}

static void put_folded(const struct audit_event *event, uint64_t count)
{
    lose(!put(event, count, AUDIT_WAITING_BYTES / 2));
}

static void tell_losses(void)
{
    struct spool_trouble trouble = spool_take_trouble(audit.spool);
    if (trouble.lost > 0 && audit.telling > 0) {
        /* The line that told of earlier losses is probably among these. */
        audit.untold_lost += audit.telling;
        trouble.lost--;
    }
    lose(trouble.lost);
    if (audit.counters.lost > audit.logged_lost || trouble.error != 0) {
        log_limited(
            &audit.warnings, LOG_LEVEL_ERROR,
            "audit_log_failed lost_total=%" PRIu64
            " reason=\"%s\" remedy=\"look at the disk or the reader of audit.log.file\"",
            audit.counters.lost,
            trouble.error != 0 ? strerror(trouble.error) : "the file takes lines too slowly");
        audit.logged_lost = audit.counters.lost;
    }
    struct audit_event event = {
        .kind = AUDIT_NODE, .outcome = AUDIT_FAILED, .action = SPAN_LITERAL("lines_lost")};
    audit.telling = 0;
    if (audit.untold_lost > 0 && put(&event, audit.untold_lost, AUDIT_WAITING_BYTES)) {
        audit.telling = audit.untold_lost;
        audit.untold_lost = 0;
    }
}

bool audit_log_open(const char *path, const char *cluster_id, int64_t node_id)
{
    audit.stamp = (struct ocsf_stamp){.cluster_id = cluster_id, .node_id = node_id};
    audit.spool = path[0] == '\0' ? NULL : spool_new(path);
    return path[0] == '\0' || audit.spool != NULL;
}

void audit_log_flush(void)
{
    if (audit.spool == NULL) {
        return;
    }
    while (audit_folds_end_one(&audit.folds, INT64_MAX, put_folded)) {
    }
    tell_losses();
}

void audit_log_close(void)
{
    if (audit.spool != NULL && !spool_free(audit.spool)) {
        log_event(LOG_LEVEL_ERROR, "audit_log_failed reason=\"the last lines were not written\"");
    }
    audit.spool = NULL;
    buf_close(&audit.line);
}

void audit_log_reopen(void)
{
    if (audit.spool != NULL) {
        spool_reopen(audit.spool);
    }
}

bool audit_log_is_open(void)
{
    return audit.spool != NULL;
}

static bool is_folded(const struct audit_event *event)
{
    return event->is_frequent || event->kind == AUDIT_LOGIN ||
           (event->who != NULL &&
            (event->outcome == AUDIT_FAILED || event->outcome == AUDIT_DENIED));
}

void audit_log_write(const struct audit_event *event)
{
    if (audit.spool == NULL) {
        return;
    }
    audit.counters.events++;
    if (!is_folded(event)) {
        lose(!put(event, 1, AUDIT_WAITING_BYTES));
    } else if (audit_folds_pass(&audit.folds, event, clock_monotonic_ms())) {
        put_folded(event, 1);
    }
    audit.counters.omitted = audit.folds.omitted;
}

void audit_log_node(const char *action, const char *type, const char *resource, const char *why)
{
    audit_log_write(&(struct audit_event){.kind = AUDIT_NODE,
                                          .outcome = why == NULL ? AUDIT_DONE : AUDIT_FAILED,
                                          .action = span_from_cstr(action),
                                          .resource_type = span_from_cstr(type),
                                          .resource = span_from_cstr(resource),
                                          .why = span_from_cstr(why)});
}

void audit_log_turn(int64_t now_ms)
{
    if (audit.spool == NULL) {
        return;
    }
    for (int i = 0; i < FOLDS_PER_TURN && audit_folds_end_one(&audit.folds, now_ms, put_folded);
         i++) {
    }
    if (now_ms - audit.looked_ms >= LOOK_INTERVAL_MS) {
        audit.looked_ms = now_ms;
        tell_losses();
    }
    if (audit.flushed != audit.stamp.sequence) {
        audit.flushed = audit.stamp.sequence;
        spool_flush(audit.spool);
    }
}

const struct audit_counters *audit_log_counters(void)
{
    return &audit.counters;
}
