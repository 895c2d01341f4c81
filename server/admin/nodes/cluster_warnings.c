#include "server/admin/nodes/cluster_warnings.h"

#include "rpc/base/span_split.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/system/clock.h"

/* Each of these is also listed as a rejection. */
static const char rejection_events[] = "login_rejected endpoint_login_rejected";

static bool lists_event(const char *events, struct span event)
{
    struct span rest = span_from_cstr(events);
    while (rest.len > 0) {
        if (span_equal(span_take_until(&rest, ' '), event)) {
            return true;
        }
    }
    return false;
}

static bool is_covered(struct span event, const bool is_found[CLUSTER_CODES])
{
    for (enum cluster_code code = 0; code < CLUSTER_CODES; code++) {
        if (is_found[code] && lists_event(node_report_kinds[code].events, event)) {
            return true;
        }
    }
    return lists_event(rejection_events, event);
}

/* Returns the line's hint, or null. One at the end of [*line] is removed from it. */
static struct span take_hint(struct span *line)
{
    struct span key = SPAN_LITERAL(" advice=\"");
    const uint8_t *found = memmem(line->data, line->len, key.data, key.len);
    if (found == NULL) {
        return SPAN_NULL;
    }
    size_t before_len = (size_t)(found - line->data);
    struct span rest = span_of(found + key.len, line->len - before_len - key.len);
    struct span hint = span_take_until(&rest, '"');
    if (rest.len == 0) {
        line->len = before_len;
    }
    return hint;
}

static void write_warning(struct buf *out, uint64_t node_id, const struct warning *warning)
{
    struct span line = warning->line;
    struct span hint = take_hint(&line);
    json_writer_begin_object(out);
    json_writer_set_unsigned(out, "node_id", node_id);
    json_writer_set_text(out, "event", warnings_event(line));
    json_writer_set_text(out, "line", line);
    json_writer_set_text(out, "advice", hint);
    json_writer_set_unsigned(out, "count", warning->count);
    json_writer_set_number(out, "age_ms", clock_monotonic_ms() - warning->last_ms);
    json_writer_end_object(out);
}

void cluster_warnings_write(struct exchange *exchange,
                            const struct collector *collector,
                            const bool is_found[CLUSTER_CODES])
{
    bool may_see = authz_may_describe(exchange, ACL_CLUSTER, ACL_CLUSTER_NAME);
    json_writer_set_array(&exchange->text, "warnings");
    for (const struct reporter *reporter = TAILQ_FIRST(&collector->reporters);
         may_see && reporter != NULL; reporter = TAILQ_NEXT(reporter, link)) {
        for (size_t i = 0; i < reporter->report.warnings_count; i++) {
            const struct warning *warning = &reporter->report.warnings[i];
            if (warning->line.len > 0 && !is_covered(warnings_event(warning->line), is_found)) {
                write_warning(&exchange->text, reporter->node_id, warning);
            }
        }
    }
    json_writer_end_array(&exchange->text);
}
