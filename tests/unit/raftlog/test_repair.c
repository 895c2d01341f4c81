/* Logs that a crash leaves. libraft's own loader reads them, and each entry must be in its place.
 */
#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>

#include "directory.h"
#include "log_files.h"
#include "raftlog/batch.h"
#include "raftlog/disk/log_reader.h"
#include "raftlog/disk/raft_dir.h"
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
        cr_assert_eq(batch_open(&batch, entry.bytes, &scratch), BATCH_OK);
        cr_assert(batch_next(&batch, &number, &data));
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

Test(repair, segments_are_kept_if_the_log_reaches_the_snapshot)
{
    log_files_new();
    log_files_write_closed(3, 1, 8);
    log_files_write_snapshot(3, 8);
    assert_loaded("1-8");
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_snapshot(3, 8);
    log_files_write_open(1, 3, 5, 12);
    log_files_write_open(2, 4, 13, 14);
    assert_loaded("1-14");
}

Test(repair, installation_that_was_interrupted_is_finished)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_closed(3, 5, 7);
    log_files_write_prepared(1);
    log_files_write_snapshot(3, 8);
    cr_expect_str_eq(loaded(), "9-8", "none");
    log_files_write_open(1, 3, 9, 10);
    assert_loaded("9-10");
}

Test(repair, snapshot_is_durable_before_segments_are_removed)
{
    log_files_new();
    log_files_write_closed(3, 1, 4);
    log_files_write_snapshot(3, 9);
    syncs_fail(directory);
    cr_assert_eq(raft_dir_remove_replaced(directory), -EIO);
    syncs_fail(NULL);
    cr_assert_eq(raft_dir_remove_replaced(directory), 1);
    directory_remove();
}
