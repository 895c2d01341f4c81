/* Logs that libraft would not load as they were: with a segment that it could not close, L9
 * (unclosed file), and after an interrupted installation of a snapshot. libraft's own loader reads
 * what was repaired, and each entry must be in its place. */
#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>

#include "directory.h"
#include "log_files.h"
#include "raftlog/batch.h"
#include "raftlog/disk/log_reader.h"
#include "raftlog/disk/raft_dir_repair.h"
#include "raftlog/disk/unclosed_segment.h"
#include "syncs.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(repair, .fini = leaks_abort);

/* The entries that libraft loads, as "5-9", or "not loaded", or the entry that is not at its
 * place. */
static const char *loaded(void)
{
    static char text[64];
    static char message[512];
    struct log_reader reader;
    struct buf scratch = BUF_EMPTY;
    if (!log_reader_open(&reader, directory, message, sizeof message)) {
        return "not loaded";
    }
    snprintf(text, sizeof text, "%d-%d", (int)reader.first, (int)(reader.first + reader.count) - 1);
    for (size_t i = 0; i < reader.count; i++) {
        struct log_reader_entry entry = log_reader_entry(&reader, i);
        struct raftlog_batch batch;
        uint64_t number;
        struct span data;
        if (entry.kind != LOG_READER_COMMAND) {
            continue;
        }
        cr_assert_eq(batch_open(&batch, entry.bytes, &scratch), BATCH_OK);
        cr_assert(batch_next(&batch, &number, &data));
        number += batch.header.session - 1;
        if (number != entry.index) {
            snprintf(text, sizeof text, "%d stands at %d", (int)number, (int)entry.index);
            break;
        }
    }
    buf_close(&scratch);
    log_reader_close(&reader);
    return text;
}

static void assert_loaded(const char *expected)
{
    cr_expect_str_eq(loaded(), expected);
    cr_expect_str_eq(loaded(), expected, "once more");
    directory_remove();
}

Test(repair, file_that_was_not_closed_is_in_its_place_while_nothing_follows)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_snapshot(3, 8); /* the snapshot had to close the first file */
    log_files_write_open(1, 3, 5, 12);
    log_files_write_open(2, 4, -13, 14);
    assert_loaded("1-14");
}

Test(repair, file_that_campaign_delay_a_snapshot_is_removed)
{
    struct buf other = BUF_EMPTY;
    log_files_new();
    log_files_put_entries(&other, 2, 1, 2);
    directory_write_buf("open-3.old", &other); /* no file of libraft's */
    log_files_write_open(1, 2, 5, 8);
    log_files_write_open(3, 3, 12, 14);
    log_files_write_closed(3, -9, 11);
    log_files_write_snapshot(3, 9);
    assert_loaded("9-14");
}

Test(repair, stamps_may_be_equal)
{
    cr_assert_eq(log_files_stamp(8), log_files_stamp(9));
    log_files_new();
    log_files_write_open(1, 3, 8, 8);
    log_files_write_closed(3, 9, 9);
    log_files_write_snapshot(3, 8);
    assert_loaded("9-9");
    log_files_new();
    log_files_write_closed(3, 8, 8);
    log_files_write_open(1, 3, 9, 9);
    assert_loaded("not loaded"); /* 1 to 7 are nowhere */
    log_files_new();
    log_files_write_closed(3, 8, 8);
    log_files_write_open(1, 3, 9, 9);
    log_files_write_snapshot(3, 8);
    assert_loaded("8-9");
}

Test(repair, file_may_hold_a_barrier_alone)
{
    log_files_new();
    log_files_write_open(1, 3, -8, 8);
    log_files_write_closed(3, 9, 11);
    log_files_write_snapshot(3, 8);
    assert_loaded("9-11");
}

Test(repair, lone_node_leads_in_one_term_for_ever)
{
    log_files_new();
    log_files_write_closed(1, 1, 6);
    log_files_started_behind = 6;
    log_files_write_open(1, 1, -7, 8);
    assert_loaded("1-8");
    log_files_new();
    log_files_write_closed(1, 5, 6);
    log_files_write_snapshot(1, 5);
    log_files_write_open(1, 1, -7, 7);
    assert_loaded("5-7");
}

Test(repair, file_of_a_lone_node_that_was_not_closed)
{
    log_files_new();
    log_files_write_closed(1, 1, 6);
    log_files_started_behind = 6;
    log_files_write_open(1, 1, -7, 9);
    log_files_write_closed(1, 10, 12);
    log_files_write_open(3, 1, 13, 13);
    assert_loaded("1-13");
    log_files_new();
    log_files_write_open(1, 1, -7, 9);
    log_files_write_closed(1, 10, 12);
    log_files_write_snapshot(1, 9);
    assert_loaded("10-12");
}

Test(repair, file_that_is_missing_between_others_is_closed)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_open(1, 3, 5, 8);
    log_files_write_closed(3, 9, 12);
    log_files_write_open(3, 3, 13, 14);
    assert_loaded("1-14");
}

Test(repair, several_are_missing)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_open(1, 3, 5, 6);
    log_files_write_closed(3, 7, 8);
    log_files_write_open(9, 4, -9, 9);
    log_files_write_open(10, 5, -10, 10);
    log_files_write_closed(5, 11, 12);
    assert_loaded("1-12");
}

Test(repair, what_is_there_of_a_gap_is_kept)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_open(1, 3, 5, 7);
    log_files_write_closed(3, 9, 12);
    cr_expect_str_eq(loaded(), "not loaded");
    log_files_write_open(2, 3, 8, 8);
    assert_loaded("1-12");
}

Test(repair, what_an_installed_snapshot_replaced_is_removed)
{
    log_files_new();
    log_files_write_open(1, 3, 5, 9);
    log_files_write_snapshot(3, 20);
    log_files_write_open(2, 3, 21, 22);
    assert_loaded("21-22");
}

Test(repair, barrier_of_a_lone_node_may_follow_its_snapshot)
{
    log_files_new();
    log_files_started_behind = 20;
    log_files_write_snapshot(1, 20);
    log_files_write_open(1, 1, -21, 23);
    assert_loaded("21-23");
    log_files_new();
    log_files_started_behind = 4;
    log_files_write_open(1, 1, -5, 9);
    log_files_write_snapshot(1, 20);
    log_files_write_open(2, 1, 21, 22);
    assert_loaded("21-22");
}

Test(repair, nobody_knows_where_a_file_begins_that_a_snapshot_ends_in)
{
    log_files_new();
    log_files_write_open(1, 3, 5, 12);
    log_files_write_snapshot(3, 8);
    assert_loaded("not loaded");
}

Test(repair, installation_that_was_interrupted_is_finished)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_closed(3, 5, 6);
    log_files_write_snapshot(3, 8);
    cr_expect_str_eq(loaded(), "9-8", "none");
    log_files_write_open(1, 3, 9, 10);
    assert_loaded("9-10");
}

Test(repair, what_is_seen_is_durable_before_it_is_believed)
{
    struct raft_dir_repair repair;
    log_files_new();
    log_files_write_open(1, 3, 5, 8);
    log_files_write_closed(3, 9, 11);
    log_files_write_snapshot(3, 9);
    syncs_fail(directory);
    cr_assert_eq(raft_dir_repair(directory, &repair), -EIO);
    cr_assert_str_eq(repair.file, "", "nothing was done");
    syncs_fail(NULL);
    assert_loaded("9-11");
}

static unsigned seconds_until_noticed(void)
{
    struct unclosed_segment unclosed = {.seconds = 0};
    unsigned seconds = 0;
    while (seconds <= 2 * UNCLOSED_SEGMENT_SECONDS_MAX &&
           !unclosed_segment_tick(&unclosed, directory)) {
        seconds++;
    }
    return seconds;
}

Test(repair, is_due_where_a_file_stays_open_behind_which_another_is_written)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_open(1, 3, 5, 8);
    log_files_write_open(2, 3, 9, 9);
    log_files_write_prepared(3);
    log_files_write_prepared(4);
    cr_expect_eq(seconds_until_noticed(), UNCLOSED_SEGMENT_SECONDS_MAX);
    struct unclosed_segment unclosed = {.file = "open-0",
                                        .seconds = UNCLOSED_SEGMENT_SECONDS_MAX - 1};
    cr_expect_not(unclosed_segment_tick(&unclosed, directory), "that one was closed");
    log_files_write_prepared(1);
    cr_expect_gt(seconds_until_noticed(), UNCLOSED_SEGMENT_SECONDS_MAX,
                 "nothing was written to it");
    directory_remove();
}
