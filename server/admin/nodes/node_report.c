#include "server/admin/nodes/node_report.h"

#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "server/system/clock.h"

enum item { ITEM_REPLICATION, ITEM_UNREACHABLE, ITEM_FINDING, ITEM_WARNING, ITEM_REJECTION };

const struct cluster_finding_kind node_report_kinds[CLUSTER_CODES] = {
#define CLUSTER_FINDING(id_, code_, severity_, ...) {code_, SEVERITY_##severity_, __VA_ARGS__},
#include "server/admin/nodes/findings.def"
#undef CLUSTER_FINDING
};

/* ---- Encoding ---- */

/* Returns where the item's body begins, for end_item(). */
static size_t begin_item(struct buf *out, enum item type)
{
    buf_put_u8(out, (uint8_t)type);
    buf_put_be32(out, 0);
    return out->len;
}

static void end_item(struct buf *out, size_t body_at)
{
    buf_set_be32(out, body_at - sizeof(uint32_t), (uint32_t)(out->len - body_at));
}

void node_report_put_replication(struct buf *out, struct node_replication replication)
{
    size_t body_at = begin_item(out, ITEM_REPLICATION);
    buf_put_be64(out, replication.leader_id);
    buf_put_u8(out, replication.has_caught_up);
    buf_put_be64(out, replication.lag_ms);
    end_item(out, body_at);
}

void node_report_put_unreachable(struct buf *out, uint64_t node_id)
{
    size_t body_at = begin_item(out, ITEM_UNREACHABLE);
    buf_put_be64(out, node_id);
    end_item(out, body_at);
}

void node_report_put_finding(struct buf *out, enum cluster_code code, const char *format, ...)
{
    char message[FINDING_DETAIL_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);

    size_t body_at = begin_item(out, ITEM_FINDING);
    buf_put_span(out, span_from_cstr(node_report_kinds[code].code));
    buf_put_span(out, span_from_cstr(message));
    end_item(out, body_at);
}

static void put_warning(void *out, const struct warning *warning)
{
    size_t body_at = begin_item(out, ITEM_WARNING);
    buf_put_span(out, warning->line);
    buf_put_be64(out, warning->count);
    buf_put_be32(out, (uint32_t)(clock_monotonic_ms() - warning->last_ms));
    end_item(out, body_at);
}

void node_report_put_events(struct buf *out)
{
    int64_t now_ms = clock_monotonic_ms();
    warnings_visit(now_ms, put_warning, out);

    size_t at = 0;
    const struct rejection *rejection;
    while ((rejection = rejections_next(&at, now_ms)) != NULL) {
        size_t body_at = begin_item(out, ITEM_REJECTION);
        buf_put_u8(out, (uint8_t)rejection->kind);
        buf_append(out, rejection->address, PRINCIPAL_ADDRESS_BYTES);
        buf_put_span(out, rejection->user);
        buf_put_span(out, rejection->group);
        buf_put_span(out, rejection->topic);
        buf_put_span(out, rejection->listener);
        buf_put_span(out, rejection->reason);
        buf_put_be16(out, (uint16_t)rejection->error);
        buf_put_be64(out, rejection->count);
        buf_put_be32(out, (uint32_t)(now_ms - rejection->last_ms));
        buf_put_be32(out, (uint32_t)min(now_ms - rejection->first_ms, INT32_MAX));
        end_item(out, body_at);
    }
}

/* ---- Decoding ---- */

static void read_finding(struct node_report *report, struct reader *in)
{
    struct span name = reader_span(in);
    struct span message = reader_span(in);
    for (enum cluster_code code = 0; code < CLUSTER_CODES; code++) {
        if (span_equal(name, span_from_cstr(node_report_kinds[code].code))) {
            report->findings[report->findings_count++] = (struct node_finding){code, message};
        }
    }
}

static void read_rejection(struct rejection *rejection, struct reader *in, int64_t now_ms)
{
    /* An unknown kind is shown to as few users as a failed login. */
    uint8_t kind = reader_u8(in);
    rejection->kind = kind < REJECTION_KINDS ? (enum rejection_kind)kind : REJECTION_LOGIN;
    rejection->address = reader_take(in, PRINCIPAL_ADDRESS_BYTES);
    rejection->user = reader_span(in);
    rejection->group = reader_span(in);
    rejection->topic = reader_span(in);
    rejection->listener = reader_span(in);
    rejection->reason = reader_span(in);
    rejection->error = (int16_t)reader_be16(in);
    rejection->count = reader_be64(in);
    rejection->last_ms = now_ms - reader_be32(in);
    rejection->first_ms = now_ms - reader_be32(in);
}

static void read_item(struct node_report *report, uint8_t type, struct reader *in, int64_t now_ms)
{
    if (type == ITEM_REPLICATION) {
        report->replication.leader_id = reader_be64(in);
        report->replication.has_caught_up = reader_u8(in) != 0;
        report->replication.lag_ms = reader_be64(in);
    } else if (type == ITEM_UNREACHABLE && report->unreachable_count < RAFTLOG_NODES_MAX) {
        report->unreachable[report->unreachable_count++] = reader_be64(in);
    } else if (type == ITEM_FINDING && report->findings_count < NODE_REPORT_FINDINGS) {
        read_finding(report, in);
    } else if (type == ITEM_WARNING && report->warnings_count < WARNINGS_ENTRIES) {
        struct warning *warning = &report->warnings[report->warnings_count++];
        warning->line = reader_span(in);
        warning->count = reader_be64(in);
        warning->last_ms = now_ms - reader_be32(in);
    } else if (type == ITEM_REJECTION && report->rejections_count < REJECTIONS_MAX) {
        read_rejection(&report->rejections[report->rejections_count++], in, now_ms);
    }
}

bool node_report_decode(struct node_report *report, struct span bytes)
{
    int64_t now_ms = clock_monotonic_ms();
    struct reader in = reader_of(bytes);
    memset(report, 0, sizeof *report);
    while (reader_left(&in) > 0) {
        uint8_t type = reader_u8(&in);
        uint32_t len = reader_be32(&in);
        const uint8_t *body = reader_take(&in, len);
        if (reader_is_failed(&in)) {
            return false;
        }
        struct reader item = reader_of(span_of(body, len));
        read_item(report, type, &item, now_ms);
        if (reader_is_failed(&item)) {
            return false;
        }
    }
    return true;
}
