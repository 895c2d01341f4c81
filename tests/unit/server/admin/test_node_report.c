/* What a node reports about itself, and how another node reads that. */
#include <criterion/criterion.h>

#include "server/admin/admin.h"
#include "server/server.h"
#include "server/system/clock.h"

/* Returns the code of the report's only finding, or "" if it has none. Closes [bytes]. */
static const char *take_finding(struct buf *bytes)
{
    struct node_report report;
    cr_assert(node_report_decode(&report, buf_span(bytes)));
    buf_close(bytes);
    cr_assert_leq(report.findings_count, 1);
    return report.findings_count == 0 ? "" : node_report_kinds[report.findings[0].code].code;
}

Test(node_report, counters_have_thresholds)
{
    static const struct self_sample at_start;
    static const struct {
        const char *finding;
        struct self_sample now;
    } cases[] = {
        {"", {.writes = 9, .slow_writes = 9}},
        {"", {.writes = 1000, .slow_writes = 10}},
        {"disk_slow", {.writes = 999, .slow_writes = 10}},
        {"", {.at_ms = 5000, .busy_us = 5000000}},
        {"", {.at_ms = 100000, .busy_us = 70000000}},
        {"node_busy", {.at_ms = 100000, .busy_us = 71000000}},
        {"", {.leader_changes = 6}},
        {"leader_changes", {.leader_changes = 7}},
        {"audit_lines_lost", {.audit_lines_lost = 1}},
        {"", {.limits = {.rows = {{"connections.max.idle.ms", true, 1}}, .count = 1}}},
        {"limit_reached", {.limits = {.rows = {{"coordinator.max.groups", false, 1}}, .count = 1}}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf growing = BUF_EMPTY;
        self_check_compare(&growing, &at_start, &cases[i].now);
        const char *finding = take_finding(&growing);
        cr_assert_str_eq(finding, cases[i].finding, "case %zu", i);

        struct buf unchanged = BUF_EMPTY;
        self_check_compare(&unchanged, &cases[i].now, &cases[i].now);
        cr_assert_eq(unchanged.len, 0, "case %zu", i);
    }
}

Test(node_report, a_stopping_node_needs_no_log)
{
    static struct server server;
    static struct admin admin;
    server.stop_phase = STOP_CLOSING;
    admin.server = &server;
    struct buf bytes = BUF_EMPTY;
    self_check_write(&admin, &bytes);
    const char *finding = take_finding(&bytes);
    cr_assert_str_eq(finding, "node_stopping");
}

enum { ITEM_TYPES = 5 };

/* Appends one item of each type. */
static void put_items(struct buf *bytes)
{
    static const uint8_t address[PRINCIPAL_ADDRESS_BYTES];
    rejections_add(&(struct rejection){.address = address, .last_ms = clock_monotonic_ms()});
    warnings_add(SPAN_LITERAL("event"), LOG_RATE_LINES, clock_monotonic_ms());
    node_report_put_replication(bytes, (struct node_replication){.leader_id = 1});
    node_report_put_unreachable(bytes, 2);
    node_report_put_finding(bytes, CLUSTER_DISK_SLOW, "slow");
    node_report_put_events(bytes);
}

Test(node_report, a_truncated_item_is_malformed)
{
    struct buf bytes = BUF_EMPTY;
    put_items(&bytes);
    int valid_lengths = 0;
    for (size_t len = 1; len <= bytes.len; len++) {
        struct node_report report;
        valid_lengths += node_report_decode(&report, span_of(bytes.data, len));
    }
    cr_assert_eq(valid_lengths, ITEM_TYPES);
    buf_close(&bytes);
}

Test(node_report, only_an_unknown_item_may_be_empty)
{
    for (int type = 0; type <= ITEM_TYPES; type++) {
        const uint8_t item[] = {(uint8_t)type, 0, 0, 0, 0};
        struct node_report report;
        bool is_valid = node_report_decode(&report, span_of(item, sizeof item));
        cr_assert_eq(is_valid, type == ITEM_TYPES);
    }
}

Test(node_report, excess_items_are_dropped)
{
    struct buf bytes = BUF_EMPTY;
    for (int i = 0; i <= REJECTIONS_MAX; i++) {
        put_items(&bytes);
    }
    struct node_report report;
    cr_assert(node_report_decode(&report, buf_span(&bytes)));
    cr_assert_eq(report.unreachable_count, RAFTLOG_NODES_MAX);
    cr_assert_eq(report.findings_count, NODE_REPORT_FINDINGS);
    cr_assert_eq(report.warnings_count, WARNINGS_ENTRIES);
    cr_assert_eq(report.rejections_count, REJECTIONS_MAX);
    buf_close(&bytes);
}
