/* What is found in libraft's directory before libraft opens it. */
#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "directory.h"
#include "raftlog/disk/raft_dir.h"
#include "segment_bytes.h"
#include "syncs.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(raft_dir, .fini = leaks_abort);

static void write_metadata(const char *name, uint64_t version, uint64_t term)
{
    struct buf out = BUF_EMPTY;
    put_numbers(&out, (const uint64_t[]){1, version, term, 0}, 4);
    directory_write_buf(name, &out);
}

/* One of [len] bytes. */
static void put_batch(struct buf *out, size_t len)
{
    struct buf data = BUF_EMPTY;
    for (size_t i = 0; i < len; i++) {
        buf_put_u8(&data, (uint8_t)(i + 1));
    }
    put_entry(out, 3, 1, &data);
    buf_close(&data);
}

enum { BATCH_BYTES = 8 + 24 + 64, ZEROS = 512 };

/* Writes an open segment of [n] batches, followed by zeros. Batch number [bad] (from 0) is
 * damaged. */
static void write_segment(const char *name, int n, int bad)
{
    struct buf out = BUF_EMPTY;
    put_le(&out, 1, 8);
    for (int i = 0; i < n; i++) {
        put_batch(&out, 64);
    }
    if (bad >= 0) {
        out.data[8 + bad * BATCH_BYTES + 50] ^= 1;
    }
    for (int i = 0; i < ZEROS; i++) {
        buf_put_u8(&out, 0);
    }
    directory_write_buf(name, &out);
}

static struct raft_dir inspect(void)
{
    struct raft_dir found;
    cr_assert_eq(raft_dir_inspect(directory, &found), 0);
    return found;
}

/* The process that wrote it may have been killed before the write reached the disk. */
Test(raft_dir, metadata_is_synced_before_it_is_used)
{
    const char *const names[] = {"metadata1", "metadata2"};
    directory_new();
    for (size_t i = 0; i < 2; i++) {
        char path[128];
        struct raft_dir found;
        snprintf(path, sizeof path, "%s/%s", directory, names[i]);
        write_metadata(names[i], i + 1, 7);
        syncs_fail(path);
        cr_assert_eq(raft_dir_inspect(directory, &found), -EIO);
        cr_assert_str_eq(found.file, names[i]);
        syncs_fail(NULL);
    }
    directory_remove();
}

Test(raft_dir, term_is_that_of_the_newest_metadata)
{
    directory_new();
    cr_assert_eq(inspect().term, 0);
    write_metadata("metadata1", 3, 7);
    cr_assert_eq(inspect().term, 7);
    write_metadata("metadata2", 4, 9);
    cr_assert_eq(inspect().term, 9);
    write_metadata("metadata1", 5, 12);
    cr_assert_eq(inspect().term, 12);
    directory_write("metadata1", "torn", 4);
    cr_assert_eq(inspect().term, 9);
    cr_assert_not(inspect().has_log);
    directory_remove();
}

Test(raft_dir, file_that_cannot_be_read_is_named)
{
    char path[160];
    struct raft_dir found;
    directory_new();
    snprintf(path, sizeof path, "%s/open-3", directory);
    cr_assert_eq(mkdir(path, 0700), 0);
    cr_assert_eq(raft_dir_inspect(directory, &found), -EISDIR);
    cr_assert_str_eq(found.file, "open-3");
    directory_remove();
}

Test(raft_dir, torn_tail_is_valid)
{
    directory_new();
    write_segment("open-1", 3, -1);
    cr_assert_eq(inspect().health, RAFT_DIR_INTACT);
    cr_assert(inspect().has_log);
    write_segment("open-2", 0, -1);
    cr_assert_eq(inspect().health, RAFT_DIR_INTACT, "the next one is prepared, and empty");
    directory_remove();
}

/* A last batch of several sectors behind another one. Sector [missing] (from 0, in the file) was
 * never written, and the byte at [flipped] is damaged. */
static enum raft_dir_health health_of_last(int missing, int flipped)
{
    enum { SECTOR = 512 };
    struct buf out = BUF_EMPTY;
    put_le(&out, 1, 8);
    put_batch(&out, 64);
    size_t start = out.len;
    put_batch(&out, 3 * SECTOR);
    for (int i = 0; i < ZEROS; i++) {
        buf_put_u8(&out, 0);
    }
    for (size_t i = 0; missing >= 0 && i < SECTOR; i++) {
        size_t at = (size_t)missing * SECTOR + i;
        out.data[at] = at < start ? out.data[at] : 0;
    }
    if (flipped >= 0) {
        out.data[start + (size_t)flipped] ^= 1;
    }
    directory_write_buf("open-1", &out);
    return inspect().health;
}

Test(raft_dir, last_batch_is_torn_where_a_sector_is_missing_else_damaged)
{
    directory_new();
    cr_assert_eq(health_of_last(-1, -1), RAFT_DIR_INTACT);
    for (int missing = 0; missing <= 3; missing++) {
        cr_assert_eq(health_of_last(missing, -1), RAFT_DIR_INTACT, "sector %d", missing);
    }
    static const int heads[] = {0 /* its sums */, 4, 8 /* its count, now 0 */, 9, 20};
    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        cr_assert_neq(health_of_last(-1, heads[i]), RAFT_DIR_INTACT, "byte %d", heads[i]);
    }
    cr_assert_eq(health_of_last(-1, 700), RAFT_DIR_LOST_TAIL, "its data");
    cr_assert_eq(health_of_last(-1, 3 * 512 + 100), RAFT_DIR_INTACT, "behind its end");
    directory_remove();
}

Test(raft_dir, bad_batch_before_a_readable_one_is_damage)
{
    directory_new();
    write_segment("open-1", 3, 1);
    cr_assert_eq(inspect().health, RAFT_DIR_LOST_TAIL);
    write_segment("open-1", 3, 2);
    write_segment("open-2", 1, -1);
    cr_assert_eq(inspect().health, RAFT_DIR_CORRUPT);
    write_segment("open-1", 3, -1);
    cr_assert_eq(inspect().health, RAFT_DIR_INTACT);
    write_segment("open-10", 2, 0);
    cr_assert_eq(inspect().health, RAFT_DIR_LOST_TAIL, "the last by number, not by name");
    directory_remove();
}

Test(raft_dir, batch_beyond_the_end_is_damage)
{
    static const size_t cuts[] = {1, 8, 15, 16, 39, 40, BATCH_BYTES - 1};
    struct buf out = BUF_EMPTY;
    directory_new();
    put_le(&out, 1, 8);
    put_batch(&out, 64);
    put_batch(&out, 64);
    directory_write("open-1", out.data, out.len);
    cr_assert_eq(inspect().health, RAFT_DIR_INTACT, "full to the end");
    for (size_t i = 0; i < sizeof cuts / sizeof cuts[0]; i++) {
        directory_write("open-1", out.data, 8 + BATCH_BYTES + cuts[i]);
        cr_assert_eq(inspect().health, RAFT_DIR_CORRUPT, "%zu bytes", cuts[i]);
    }
    directory_write("open-1", out.data, 8 + BATCH_BYTES);
    cr_assert_eq(inspect().health, RAFT_DIR_INTACT);
    directory_write("open-1", out.data, 8 + BATCH_BYTES - 1);
    cr_assert_eq(inspect().health, RAFT_DIR_LOST_TAIL, "no batch at all: nothing is freed twice");
    buf_close(&out);
    directory_remove();
}

Test(raft_dir, first_write_that_was_torn_is_removed)
{
    enum { SECTOR = 512 };
    struct buf out = BUF_EMPTY;
    directory_new();
    put_le(&out, 1, 8);
    put_batch(&out, 3 * SECTOR);
    struct raft_dir found = inspect();
    cr_assert_str_eq(found.torn, "");
    memset(out.data, 0, SECTOR);
    write_segment("open-1", 1, -1);
    directory_write("open-2", out.data, out.len);
    found = inspect();
    cr_assert_eq(found.health, RAFT_DIR_INTACT);
    cr_assert_str_eq(found.torn, "open-2");
    cr_assert_eq(raft_files_remove(directory, found.torn), 0);
    found = inspect();
    cr_assert_str_eq(found.torn, "");
    put_batch(&out, 64); /* of the same write or of a later one, which unknown */
    directory_write("open-2", out.data, out.len);
    found = inspect();
    cr_assert_eq(found.health, RAFT_DIR_LOST_TAIL);
    cr_assert_str_eq(found.torn, "open-2");
    buf_close(&out);
    directory_remove();
}

Test(raft_dir, two_files_with_the_same_entry_are_not_loaded)
{
    directory_new();
    directory_write("0000000000000010-0000000000000049", "", 0);
    directory_write("0000000000000050-0000000000000080", "", 0);
    cr_assert_eq(inspect().health, RAFT_DIR_INTACT);
    directory_write("0000000000000080-0000000000000090", "", 0);
    struct raft_dir found = inspect();
    cr_assert_eq(found.health, RAFT_DIR_CORRUPT);
    cr_assert_not_null(strchr(found.file, '-'));
    directory_remove();
}

Test(raft_dir, only_segments_of_zeros_are_removed_as_unused)
{
    static const uint8_t zeros[ZEROS], torn[ZEROS] = {[ZEROS - 1] = 1};
    struct raft_files files;
    directory_new();
    directory_write("open-7", zeros, ZEROS);
    directory_write("open-8", torn, ZEROS);
    directory_write("open-9", zeros, ZEROS);
    directory_write("open-10", zeros, ZEROS);
    struct raft_dir found = inspect();
    raft_dir_remove_unused(directory, &found);
    cr_assert_eq(raft_files_list(directory, &files), 0);
    cr_assert_eq(files.open_count, 2);
    cr_assert_str_eq(files.open[1], "open-8");
    raft_files_close(&files);
    directory_remove();
}
