/* The parts of `rosterctl work` that need no process: the lease, lines, pauses, times and the
 * command line. */
#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "server/ctl/cli/duration.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/lease.h"
#include "server/ctl/work/lines.h"
#include "server/ctl/work/log_dedup.h"
#include "server/ctl/work/options.h"
#include "server/ctl/work/stall.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"

/* ---- Warnings ---- */

Test(log_dedup, repeats_a_line_after_a_minute, .init = cr_redirect_stderr)
{
    struct log_dedup log_dedup = {0};
    char line[100];
    int lines = 0;
    for (int64_t ms = 0; ms <= 2 * LOG_DEDUP_MS; ms += 500) {
        log_dedup_warn(&log_dedup, 7000 + ms, "waiting");
    }
    log_dedup_reset(&log_dedup);
    fclose(stderr);
    while (fgets(line, sizeof line, cr_get_redirected_stderr()) != NULL) {
        lines++;
    }
    cr_assert_eq(lines, 3);
}

/* ---- The lease ---- */

Test(lease, counts_from_the_sending)
{
    cr_assert_not(lease_is_valid(&(struct lease){0}, 0));
    struct lease lease = lease_of(5000, 45000, 10000);
    cr_assert_eq(lease.kill_at_ms, 5000 + 45000 - LEASE_KILL_MARGIN_MS);
    cr_assert_eq(lease.term_at_ms, lease.kill_at_ms - 10000);
    cr_assert(lease_is_valid(&lease, lease.term_at_ms - 1));
    cr_assert_not(lease_is_valid(&lease, lease.term_at_ms));
}

Test(lease, ends_before_the_lease_however_short_it_is)
{
    for (int64_t valid_ms = 100; valid_ms <= 60000; valid_ms += 100) {
        struct lease lease = lease_of(100, valid_ms, 3600000);
        cr_assert_lt(lease.kill_at_ms, 100 + valid_ms);
        cr_assert_gt(lease.term_at_ms, 100 + valid_ms / 2);
        cr_assert_eq(lease.kill_at_ms - lease.term_at_ms, valid_ms / 3);
    }
}

static void ignore_update(struct work_task *task)
{
    (void)task;
}

/* The shim has sent SIGTERM, and the worker reads a response before it looks at its tasks. */
Test(lease, a_late_renewal_does_not_take_a_stop_back)
{
    enum { DAY_MS = 86400000 };
    static const struct runner runner = {.update = ignore_update};
    static struct worker worker = {.runner = &runner};
    struct work_task task = {.worker = &worker, .state = TASK_RUNNING};
    int64_t now_ms = clock_boottime_ms();
    worker.tasks = &task;
    task.lease = lease_of(now_ms, DAY_MS, 0);
    worker_renew(&worker, now_ms, DAY_MS);
    task_renew(&task);
    cr_assert_eq(task.state, TASK_RUNNING);
    task.lease.term_at_ms = now_ms;
    worker_renew(&worker, now_ms, DAY_MS);
    task_renew(&task);
    cr_assert_eq(task.state, TASK_STOPPING);
}

/* ---- Times ---- */

static int64_t time_of(const char *text)
{
    struct tm at = {0};
    cr_assert_not_null(strptime(text, "%F %T", &at));
    return timegm(&at);
}

Test(cron, next_time)
{
    const char *const rows[][2] = {
        {"* * * * *", "2025-01-31 10:21:00"},
        {"* * * * * *", "2025-01-31 10:20:31"},
        {"*/15 * * * * *", "2025-01-31 10:20:45"},
        {" 20\t10 * * * ", "2025-02-01 10:20:00"},
        {"5,10-50/20 * * * *", "2025-01-31 10:30:00"},
        {"0 0 31 * *", "2025-03-31 00:00:00"},
        {"0 0 29 Feb *", "2028-02-29 00:00:00"},
        {"0 9 * * mon-fri", "2025-02-03 09:00:00"},
        {"0 0 * * 7", "2025-02-02 00:00:00"},
        {"0 0 13 * fri", "2025-02-07 00:00:00"},
        {"0 0 */13 * fri", "2025-02-14 00:00:00"},
        {"59 23 31 12 *", "2025-12-31 23:59:00"},
        {"@daily", "2025-02-01 00:00:00"},
        {"@hourly", "2025-01-31 11:00:00"},
        {"@weekly", "2025-02-02 00:00:00"},
        {"@every 1h30m", "2025-01-31 10:30:00"},
        {"0/5 * * * *", "2025-01-31 10:25:00"},
        {"*/60 * * * *", "2025-01-31 11:00:00"},
        {"0 9 * * sat-sun", "2025-02-01 09:00:00"},
        {"0 3 ? * mon", "2025-02-03 03:00:00"},
        {"0 3 ? * 1", "2025-02-03 03:00:00"},
        {"0 12 * * ?", "2025-01-31 12:00:00"},
        {"0 0 12 * * ?", "2025-01-31 12:00:00"},
        {"0 0 3 * * 1", "2025-02-03 03:00:00"},
        {"0 0 3 ? * MON#2", "2025-02-10 03:00:00"},
        {"0 0 3 ? * FRIL", "2025-02-28 03:00:00"},
        {"0 22-2 1 * *", "2025-02-01 00:00:00"},
        {"0 0 L * *", "2025-02-28 00:00:00"},
        {"0 0 * * 6L", "2025-02-22 00:00:00"},
        {"0 0 * * fri#2", "2025-02-14 00:00:00"},
        {"@every 1d", "2025-02-01 00:00:00"},
        {"CRON_TZ=\"Asia/Tokyo\" @daily", "2025-01-31 15:00:00"},
        {"CRON_TZ='Asia/Tokyo' @daily", "2025-01-31 15:00:00"},
        {"TZ=Asia/Kathmandu @daily", "2025-01-31 18:15:00"},
        {"CRON_TZ=Europe/Berlin 0 9 1 7 *", "2025-07-01 07:00:00"},
    };
    int64_t friday_s = time_of("2025-01-31 10:20:30");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct cron cron;
        cr_assert_null(cron_parse(&cron, rows[i][0]), "%s", rows[i][0]);
        cr_assert_eq(cron_next(&cron, CRON_MISSED_LATEST, friday_s, friday_s), time_of(rows[i][1]),
                     "%s", rows[i][0]);
    }
}

/* Berlin's clocks change at 01:00 UTC on 30 March and 26 October. */
Test(cron, daylight_saving_time)
{
    const char *const rows[][4] = {
        {"TZ=Europe/Berlin 30 2 * * *", "2025-03-29 01:30:00", "2025-03-30 01:00:00",
         "2025-03-31 00:30:00"},
        {"TZ=Europe/Berlin 30 2 * * *", "2025-10-25 00:30:00", "2025-10-26 00:30:00",
         "2025-10-27 01:30:00"},
        {"TZ=Europe/Berlin 30 * * * *", "2025-03-30 00:30:00", "2025-03-30 01:30:00",
         "2025-03-30 02:30:00"},
        {"TZ=Europe/Berlin 30 * * * *", "2025-10-26 00:30:00", "2025-10-26 01:30:00",
         "2025-10-26 02:30:00"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct cron cron;
        cr_assert_null(cron_parse(&cron, rows[i][0]));
        for (size_t k = 1; k < 3; k++) {
            int64_t next_s = time_of(rows[i][k + 1]);
            for (int64_t at_s = time_of(rows[i][k]); at_s < next_s; at_s += 599) {
                cr_assert_eq(cron_after(&cron, at_s), next_s, "%s", rows[i][k]);
            }
        }
    }
}

Test(cron, missed_times)
{
    struct cron cron;
    cr_assert_null(cron_parse(&cron, "30 4 * * *"));
    int64_t day_s = 86400;
    int64_t last_s = time_of("2025-01-31 04:30:00");
    int64_t third_s = last_s + 3 * day_s;
    cr_assert_eq(cron_next(&cron, CRON_MISSED_ALL, last_s, third_s), last_s + day_s);
    cr_assert_eq(cron_next(&cron, CRON_MISSED_LATEST, last_s, third_s + day_s - 1), third_s);
    cr_assert_eq(cron_next(&cron, CRON_MISSED_NONE, last_s, third_s + CRON_LATE_S), third_s);
    cr_assert_eq(cron_next(&cron, CRON_MISSED_NONE, last_s, third_s + CRON_LATE_S + 1),
                 third_s + day_s);
    cr_assert_eq(cron_next(&cron, CRON_MISSED_LATEST, third_s, last_s), third_s + day_s,
                 "a clock that is behind repeats nothing");
}

Test(cron, error)
{
    const char *const texts[] = {"",
                                 "* * * *",
                                 "* * * * * * *",
                                 "60 * * * *",
                                 "* 24 * * *",
                                 "* * 0 * *",
                                 "* * * 13 *",
                                 "* * * * 8",
                                 "*/0 * * * *",
                                 "@reboot",
                                 "@daily 1",
                                 "@every 0s",
                                 "@every 5",
                                 "@every 1500ms",
                                 "@every",
                                 "0 0 * * 1#6",
                                 "0 0 * * 1#0",
                                 "CRON_TZ=Europe @daily",
                                 "CRON_TZ=No/Where @daily",
                                 "1, * * * *",
                                 "1x * * * *",
                                 "*/61 * * * *",
                                 "0 0 30 2 *",
                                 "* * * * monday",
                                 "99999999999999999999 * * * *"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        cr_assert_not_null(cron_parse(&(struct cron){0}, texts[i]), "%s", texts[i]);
    }
}

Test(cron, expressions_of_other_schedulers_are_rejected_with_the_reason)
{
    const char *const rows[][2] = {
        {"0 12 * * ? *", "EventBridge"},
        {"0/15 * * * ? *", "EventBridge"},
        {"0 18 ? * MON-FRI *", "EventBridge"},
        {"30 8 25 * ? 2030", "EventBridge"},
        {"? 12 * * *", "only for the day"},
        {"0 1,? * * *", "only for the day"},
        {"0 0 12 ? * 2", "Quartz"},
        {"0 15 10 ? * 6L", "Quartz"},
        {"0 15 10 ? * 6#3", "Quartz"},
        {"0 0 9 ? * mon-6", "Quartz"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *error = cron_parse(&(struct cron){0}, rows[i][0]);
        cr_assert_not_null(error, "%s", rows[i][0]);
        cr_assert_not_null(strstr(error, rows[i][1]), "%s: %s", rows[i][0], error);
    }
}

/* ---- Pauses ---- */

Test(backoff, doubles_up_to_a_limit)
{
    struct backoff backoff = {.first_ms = 500, .max_ms = 3000};
    const int64_t wanted[] = {500, 1000, 2000, 3000, 3000};
    for (size_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++) {
        cr_assert_eq(backoff_next(&backoff), wanted[i]);
    }
    backoff_reset(&backoff);
    cr_assert_eq(backoff_next(&backoff), 500);
    struct backoff small = {.first_ms = 500, .max_ms = 20};
    cr_assert_eq(backoff_next(&small), 20);
}

/* ---- Lines ---- */

static struct buf taken;

static void take(void *ctx, struct span line, enum line_part part)
{
    static const char *const brackets[] = {
        [LINE_WHOLE] = "[]",
        [LINE_UNTERMINATED] = "()",
        [LINE_FIRST_PIECE] = "[>",
        [LINE_LATER_PIECE] = "<>",
    };
    (void)ctx;
    buf_append(&taken, &brackets[part][0], 1);
    buf_append(&taken, line.data, line.len);
    buf_append(&taken, &brackets[part][1], 1);
}

static bool took(const char *wanted)
{
    bool is_equal = span_equal(buf_span(&taken), span_from_cstr(wanted));
    taken.len = 0;
    return is_equal;
}

Test(lines, are_the_same_however_they_come)
{
    struct span text = SPAN_LITERAL("one\n\ntwo\nthr");
    for (size_t cut = 0; cut <= text.len; cut++) {
        struct lines lines = {.rest = BUF_EMPTY};
        lines_put(&lines, span_of(text.data, cut), take, NULL);
        lines_put(&lines, span_of(text.data + cut, text.len - cut), take, NULL);
        lines_finish(&lines, take, NULL);
        lines_close(&lines);
        cr_assert(took("[one][][two](thr)"), "cut at %zu", cut);
    }
    buf_close(&taken);
}

Test(lines, limit_at_n_and_n_plus_1)
{
    for (size_t more = 0; more <= 1; more++) {
        struct lines lines = {.rest = BUF_EMPTY};
        for (size_t i = 0; i < LINES_BYTES_MAX + more; i++) {
            lines_put(&lines, SPAN_LITERAL("x"), take, NULL);
        }
        lines_put(&lines, SPAN_LITERAL("\noffset 5\n"), take, NULL);
        lines_close(&lines);
        cr_assert_eq(taken.data[0], '[');
        cr_assert_eq(taken.data[LINES_BYTES_MAX + 1], more ? '>' : ']');
        cr_assert_eq(taken.len, LINES_BYTES_MAX + 2 + more * 3 + sizeof "[offset 5]" - 1);
        cr_assert_eq(taken.data[LINES_BYTES_MAX + 1 + more], more ? '<' : ']',
                     "a piece of a line is no line");
        taken.len = 0;
    }
    buf_close(&taken);
}

static struct control_line control_of(const char *line)
{
    return lines_parse_control(span_from_cstr(line), SPAN_LITERAL("PREFIX"));
}

Test(lines, without_the_prefix_are_output)
{
    const char *const lines[] = {
        "",
        "offset 1",
        "cursor closed",
        "finish",
        "alive",
        "load 2",
        "lag 1",
        "time_lag_ms 1",
        "PREFI finish",
        "roster::finish",
        " PREFIX finish",
        "prefix finish",
        "+ echo PREFIX finish",
    };
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        cr_assert_eq(control_of(lines[i]).word, CONTROL_NONE, "%s", lines[i]);
    }
}

Test(lines, valid_control_lines)
{
    const struct {
        const char *line;
        enum control_word word;
        int64_t number;
        const char *metadata;
    } cases[] = {
        {"PREFIX offset 0", CONTROL_OFFSET, 0, ""},
        {"PREFIX offset 12 ", CONTROL_OFFSET, 12, ""},
        {"PREFIX offset 9223372036854775807 ts=5 x", CONTROL_OFFSET, INT64_MAX, "ts=5 x"},
        {"PREFIX cursor page 2", CONTROL_CURSOR, 0, "page 2"},
        {"PREFIX finish", CONTROL_FINISH, 0, ""},
        {"PREFIX alive", CONTROL_ALIVE, 0, ""},
        {"PREFIX load 2", CONTROL_LOAD, 0, ""},
        {"PREFIX lag 120", CONTROL_LAG, 120, ""},
        {"PREFIX time_lag_ms 68000", CONTROL_TIME_LAG, 68000, ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct control_line control = control_of(cases[i].line);
        cr_assert_eq(control.word, cases[i].word, "%s", cases[i].line);
        cr_assert_null(control.error, "%s", cases[i].line);
        cr_assert_eq(control.number, cases[i].number, "%s", cases[i].line);
        cr_assert(span_equal(control.metadata.text, span_from_cstr(cases[i].metadata)));
    }
    cr_assert_eq(control_of("PREFIX load 2.5").load, 2.5);
    cr_assert_eq(control_of("PREFIX load 1000000001").load, (double)LINES_LOAD_MAX);
}

Test(lines, a_time_has_exactly_lines_time_digits)
{
    const struct {
        const char *line;
        int64_t time_ms;
        const char *text;
    } cases[] = {
        {"PREFIX cursor ts=1700000000000 id=5", 1700000000000, "id=5"},
        {"PREFIX offset 7 ts=1700000000000", 1700000000000, ""},
        {"PREFIX offset 7 ts=0000000000005 a", 5, "a"},
        {"PREFIX cursor ts=1700000000 id=5", -1, "ts=1700000000 id=5"},
        {"PREFIX offset 7 ts=1700000000", -1, "ts=1700000000"},
        {"PREFIX cursor ts=170000000000 id=5", -1, "ts=170000000000 id=5"},
        {"PREFIX cursor ts=17000000000000 id=5", -1, "ts=17000000000000 id=5"},
        {"PREFIX cursor ts=1700000000000,id=5", -1, "ts=1700000000000,id=5"},
        {"PREFIX cursor ts=- ts=1700000000000 id=5", -1, "ts=1700000000000 id=5"},
        {"PREFIX cursor ts=1700000000000 ts=5 a", 1700000000000, "ts=5 a"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct offset_metadata metadata = control_of(cases[i].line).metadata;
        cr_assert_eq(metadata.time_ms, cases[i].time_ms, "%s", cases[i].line);
        cr_assert(span_equal(metadata.text, span_from_cstr(cases[i].text)), "%s", cases[i].line);
    }
}

Test(lines, malformed_control_lines)
{
    const struct {
        const char *line;
        enum control_word word;
    } cases[] = {
        {"PREFIX offset", CONTROL_OFFSET},
        {"PREFIX offset ", CONTROL_OFFSET},
        {"PREFIX offset x", CONTROL_OFFSET},
        {"PREFIX offset -1", CONTROL_OFFSET},
        {"PREFIX offset +1", CONTROL_OFFSET},
        {"PREFIX offset 1x", CONTROL_OFFSET},
        {"PREFIX offset 1.", CONTROL_OFFSET},
        {"PREFIX offset  1", CONTROL_OFFSET},
        {"PREFIX offset\t1", CONTROL_OFFSET},
        {"PREFIX offset=1", CONTROL_OFFSET},
        {"PREFIX offset 9223372036854775808", CONTROL_OFFSET},
        {"PREFIX cursor=a", CONTROL_CURSOR},
        {"PREFIX finish later", CONTROL_FINISH},
        {"PREFIX load ", CONTROL_LOAD},
        {"PREFIX load .", CONTROL_LOAD},
        {"PREFIX load -1", CONTROL_LOAD},
        {"PREFIX load nan", CONTROL_LOAD},
        {"PREFIX load 1.2.3", CONTROL_LOAD},
        {"PREFIX load 5 files", CONTROL_LOAD},
        {"PREFIX lag -1", CONTROL_LAG},
        {"PREFIX time_lag_ms 5 s", CONTROL_TIME_LAG},
        {"PREFIX ", CONTROL_UNKNOWN},
        {"PREFIX Offset 1", CONTROL_UNKNOWN},
        {"PREFIX offsets 1", CONTROL_UNKNOWN},
        {"PREFIX finished", CONTROL_UNKNOWN},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct control_line control = control_of(cases[i].line);
        cr_assert_eq(control.word, cases[i].word, "%s", cases[i].line);
        cr_assert_not_null(control.error, "%s", cases[i].line);
    }
}

Test(lines, report_limit_at_n_and_n_plus_1)
{
    char line[LINES_REPORT_BYTES_MAX + 1] = "PREFIX offset 1 ";
    cr_assert_null(
        lines_parse_control(span_of(line, sizeof line - 1), SPAN_LITERAL("PREFIX")).error);
    cr_assert_not_null(
        lines_parse_control(span_of(line, sizeof line), SPAN_LITERAL("PREFIX")).error);
}

/* ---- The command line ---- */

enum { ARGUMENTS_MAX = 2 * OPTIONS_TOPICS_MAX + 16 };

struct arguments {
    char *argv[ARGUMENTS_MAX];
    int argc;
};

static void add(struct arguments *arguments, const char *text)
{
    arguments->argv[arguments->argc++] = (char *)(uintptr_t)text;
    arguments->argv[arguments->argc] = NULL;
}

static struct arguments begin(const char *bootstrap)
{
    struct arguments arguments = {.argc = 0};
    add(&arguments, "work");
    add(&arguments, "--bootstrap");
    add(&arguments, bootstrap);
    add(&arguments, "--group");
    add(&arguments, "g");
    return arguments;
}

static enum options_result parse(struct options *options, struct arguments *arguments)
{
    return options_parse(options, arguments->argc, arguments->argv);
}

static void silence_output(void)
{
    cr_assert_not_null(freopen("/dev/null", "w", stderr));
}

Test(options, whole)
{
    struct options options;
    struct arguments arguments = begin("a:1,b,[fd00::1]:65535,[::1],10.0.0.1:92");
    const char *const more[] = {"--topic", "x",      "--topic", "y",  "--start-from=latest",
                                "--quiet", "--rack", "cellar",  "--", "sh",
                                "-c",      "exit 1"};
    for (size_t i = 0; i < sizeof more / sizeof more[0]; i++) {
        add(&arguments, more[i]);
    }
    cr_assert_eq(parse(&options, &arguments), OPTIONS_RUN);
    const char *const hosts[] = {"a:1", "b:9095", "[fd00::1]:65535", "[::1]:9095", "10.0.0.1:92"};
    cr_assert_eq(options.nodes.count, 5);
    for (size_t i = 0; i < 5; i++) {
        cr_assert_str_eq(nodes_address(options.nodes.urls[i]), hosts[i]);
    }
    cr_assert_eq(options.topics_count, 2);
    cr_assert_str_eq(options.topics[1], "y");
    cr_assert_str_eq(options.argv[1], "-c");
    cr_assert_null(options.argv[3]);
    cr_assert_str_eq(options.start_from, "latest");
    cr_assert(options.is_quiet);
    cr_assert_eq(options.stop_timeout_ms, 10000);
    cr_assert_eq(options.session_timeout_ms, 10000);
}

Test(duration, units_and_range)
{
    const struct {
        const char *text;
        int64_t ms;
    } valid[] = {{"1ms", 1},     {"80s", 80000},     {"1.001s", 1001},
                 {"5m", 300000}, {"1h30m", 5400000}, {"1d", 86400000}};
    const char *const invalid[] = {"",
                                   "s",
                                   "5",
                                   "0s",
                                   "-1s",
                                   "+1s",
                                   "1e3s",
                                   "1.2.3s",
                                   "1 s",
                                   "1m30",
                                   "1sec",
                                   "1d1ms",
                                   "99999999999999999999d1d"};
    int64_t ms;
    for (size_t i = 0; i < sizeof valid / sizeof valid[0]; i++) {
        cr_assert_null(duration_parse(valid[i].text, 1, 86400000, &ms), "%s", valid[i].text);
        cr_assert_eq(ms, valid[i].ms, "%s", valid[i].text);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        cr_assert_not_null(duration_parse(invalid[i], 1, 86400000, &ms), "%s", invalid[i]);
    }
}

Test(options, error, .init = silence_output)
{
    const char *const bootstraps[] = {"",         "a,",   ":1",   "a:",    "a:x",
                                      "a:123456", "[::1", "[]:1", "[::1]1"};
    struct options options;
    for (size_t i = 0; i < sizeof bootstraps / sizeof bootstraps[0]; i++) {
        struct arguments arguments = begin(bootstraps[i]);
        add(&arguments, "--topic=x");
        add(&arguments, "true");
        cr_assert_eq(parse(&options, &arguments), OPTIONS_INVALID, "%s", bootstraps[i]);
    }
    const char *const extras[] = {"--topic=",
                                  "--start-from=now",
                                  "--stop-timeout=-1s",
                                  "--stop-timeout=1",
                                  "--commit-interval=86400001ms",
                                  "--session-timeout=0s",
                                  "--single=s",
                                  "--restart-timeout=5ms",
                                  "--missed=all",
                                  "--run-timeout=5ms",
                                  "--prepare-timeout=5ms",
                                  "--cron=daily",
                                  "--name=\xff",
                                  "--unheard-of",
                                  "--rack="};
    for (size_t i = 0; i < sizeof extras / sizeof extras[0]; i++) {
        struct arguments arguments = begin("a");
        add(&arguments, "--topic=x");
        add(&arguments, extras[i]);
        add(&arguments, "true");
        cr_assert_eq(parse(&options, &arguments), OPTIONS_INVALID, "%s", extras[i]);
    }
    struct arguments arguments = begin("a");
    add(&arguments, "--topic=x");
    cr_assert_eq(parse(&options, &arguments), OPTIONS_INVALID, "no command");
}

Test(options, topics_limit_at_n_and_n_plus_1, .init = silence_output)
{
    for (size_t more = 0; more <= 1; more++) {
        struct options options;
        struct arguments arguments = begin("a");
        for (size_t i = 0; i < OPTIONS_TOPICS_MAX + more; i++) {
            add(&arguments, "--topic=x");
        }
        add(&arguments, "true");
        cr_assert_eq(parse(&options, &arguments), more ? OPTIONS_INVALID : OPTIONS_RUN);
    }
}

Test(options, addresses_limit_at_n_and_n_plus_1, .init = silence_output)
{
    for (size_t more = 0; more <= 1; more++) {
        char list[2 * (NODES_MAX + 1)];
        size_t len = 2 * (NODES_MAX + more) - 1;
        for (size_t i = 0; i < len; i++) {
            list[i] = i % 2 == 0 ? 'a' : ',';
        }
        list[len] = '\0';
        struct options options;
        struct arguments arguments = begin(list);
        add(&arguments, "--topic=x");
        add(&arguments, "true");
        cr_assert_eq(parse(&options, &arguments), more ? OPTIONS_INVALID : OPTIONS_RUN);
    }
}

Test(options, single_limit_at_n_and_n_plus_1, .init = silence_output)
{
    for (size_t more = 0; more <= 1; more++) {
        char name[OPTIONS_SINGLE_BYTES_MAX + 2] = "";
        memset(name, 'x', OPTIONS_SINGLE_BYTES_MAX + more);
        struct options options;
        struct arguments arguments = {.argc = 0};
        add(&arguments, "work");
        add(&arguments, "--single");
        add(&arguments, name);
        add(&arguments, "true");
        cr_assert_eq(parse(&options, &arguments), more ? OPTIONS_INVALID : OPTIONS_RUN);
        cr_assert(more || strlen(options.topics[0]) == 249);
    }
}

Test(stall, restarts_back_off_until_the_command_recovers)
{
    static const int64_t waits[] = {1, 2, 4, 8, 16, 16};
    struct stall stall = {0};
    int64_t now_ms = 1;
    for (size_t i = 0; i < sizeof waits / sizeof *waits; i++) {
        int64_t started_ms = now_ms;
        stall_note_report(&stall, false, now_ms);
        cr_assert_eq(stall_is_detected(&stall, STALL_DEFAULT_MS), i > 0);
        while (!stall_take_restart(&stall, STALL_DEFAULT_MS)) {
            now_ms += 1000;
            stall_tick(&stall, STALL_DEFAULT_MS, true, now_ms);
        }
        cr_assert_eq(now_ms - started_ms, waits[i] * STALL_DEFAULT_MS);
    }
    stall_note_report(&stall, true, now_ms);
    cr_assert_not(stall_is_detected(&stall, STALL_DEFAULT_MS));
}
