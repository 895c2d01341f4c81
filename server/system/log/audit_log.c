#include "server/system/log/audit_log.h"

#include <inttypes.h>

#include "server/system/clock.h"
#include "server/system/log/async_writer.h"
#include "server/system/log/audit_dedup.h"
#include "server/system/log/log.h"
#include "server/system/log/ocsf.h"

enum { EXPIRIES_PER_TICK = 64, LOSS_CHECK_MS = 1000 };

static struct {
    struct async_writer *writer; /* NULL: there is no audit log */
    struct audit_dedup dedup;
    struct ocsf_stamp stamp;
    struct buf line;
    struct audit_counters counters;
    uint64_t logged_lost;     /* counters.lost as last reported on stderr */
    uint64_t unreported_lost; /* losses not yet reported in the audit log */
    uint64_t reporting;       /* losses in the last report, which may itself be lost */
    int64_t checked_ms;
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
    return async_writer_put(audit.writer, buf_span(&audit.line), waiting_bytes_max);
}

static void count_lost(uint64_t lines)
{
    audit.counters.lost += lines;
    audit.unreported_lost += lines;
}

static void put_deduplicated(const struct audit_event *event, uint64_t count)
{
    if (!put(event, count, AUDIT_WAITING_BYTES / 2)) {
        count_lost(1);
    }
}

static void report_losses(void)
{
    struct async_writer_errors errors = async_writer_take_errors(audit.writer);
    if (errors.lost > 0 && audit.reporting > 0) {
        /* The previous loss report is probably among the lost lines. */
        audit.unreported_lost += audit.reporting;
        errors.lost--;
    }
    count_lost(errors.lost);
    if (audit.counters.lost > audit.logged_lost || errors.error != 0) {
        log_limited(&audit.warnings, LOG_LEVEL_ERROR,
                    "audit_log_failed lost_total=%" PRIu64
                    " reason=\"%s\" advice=\"check the disk or the reader of audit.log.file\"",
                    audit.counters.lost,
                    errors.error != 0 ? strerror(errors.error) : "writes to the file are too slow");
        audit.logged_lost = audit.counters.lost;
    }

    audit.reporting = 0;
    if (audit.unreported_lost == 0) {
        return;
    }
    struct audit_event event = {
        .kind = AUDIT_NODE, .outcome = AUDIT_FAILED, .action = SPAN_LITERAL("lines_lost")};
    if (put(&event, audit.unreported_lost, AUDIT_WAITING_BYTES)) {
        audit.reporting = audit.unreported_lost;
        audit.unreported_lost = 0;
    }
}

bool audit_log_open(const char *path, const char *cluster_id, int64_t node_id)
{
    audit.stamp = (struct ocsf_stamp){.cluster_id = cluster_id, .node_id = node_id};
    if (path[0] == '\0') {
        audit.writer = NULL;
        return true;
    }
    audit.writer = async_writer_new(path);
    return audit.writer != NULL;
}

void audit_log_flush(void)
{
    if (audit.writer == NULL) {
        return;
    }
    while (audit_dedup_expire_one(&audit.dedup, INT64_MAX, put_deduplicated)) {
    }
    report_losses();
}

void audit_log_close(void)
{
    if (audit.writer != NULL) {
        if (!async_writer_free(audit.writer)) {
            log_event(LOG_LEVEL_ERROR,
                      "audit_log_failed reason=\"the last lines were not written\"");
        }
    }
    audit.writer = NULL;
    buf_close(&audit.line);
}

void audit_log_reopen(void)
{
    if (audit.writer != NULL) {
        async_writer_reopen(audit.writer);
    }
}

bool audit_log_is_open(void)
{
    return audit.writer != NULL;
}

/* Whether a client can cause this event at will. */
static bool is_deduplicated(const struct audit_event *event)
{
    if (event->is_frequent || event->kind == AUDIT_LOGIN) {
        return true;
    }
    bool is_rejection = event->outcome == AUDIT_FAILED || event->outcome == AUDIT_DENIED;
    return is_rejection && event->who != NULL;
}

void audit_log_write(const struct audit_event *event)
{
    if (audit.writer == NULL) {
        return;
    }
    audit.counters.events++;
    if (!is_deduplicated(event)) {
        if (!put(event, 1, AUDIT_WAITING_BYTES)) {
            count_lost(1);
        }
    } else if (audit_dedup_pass(&audit.dedup, event, clock_monotonic_ms())) {
        put_deduplicated(event, 1);
    }
    audit.counters.omitted = audit.dedup.omitted;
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

void audit_log_tick(int64_t now_ms)
{
    if (audit.writer == NULL) {
        return;
    }
    for (int i = 0; i < EXPIRIES_PER_TICK; i++) {
        if (!audit_dedup_expire_one(&audit.dedup, now_ms, put_deduplicated)) {
            break;
        }
    }
    if (now_ms - audit.checked_ms >= LOSS_CHECK_MS) {
        audit.checked_ms = now_ms;
        report_losses();
    }
    if (audit.flushed != audit.stamp.sequence) {
        audit.flushed = audit.stamp.sequence;
        async_writer_flush(audit.writer);
    }
}

const struct audit_counters *audit_log_counters(void)
{
    return &audit.counters;
}
