#include "log_files.h"

#include <criterion/criterion.h>
#include <raft.h>
#include <stdio.h>

#include "directory.h"
#include "raftlog/batch.h"
#include "raftlog/disk/log_snapshot.h"
#include "segment_bytes.h"

void log_files_new(void)
{
    struct buf metadata = BUF_EMPTY;
    directory_new();
    put_numbers(&metadata, (const uint64_t[]){1, 1, 9, 0}, 4);
    directory_write_buf("metadata1", &metadata);
}

static void put_entries(struct buf *out, uint64_t term, int first, int last)
{
    enum { COMMAND = 1 };
    for (int i = first; i <= last; i++) {
        struct batch_header header = {.session = 1, .term = term, .count = 1};
        struct buf body = BUF_EMPTY;
        struct buf entry = BUF_EMPTY;
        batch_put(&body, (uint64_t)i, SPAN_EMPTY);
        batch_seal(&header, buf_span(&body), &entry);
        put_entry(out, term, COMMAND, &entry);
        buf_close(&body);
        buf_close(&entry);
    }
}

void log_files_write_closed(uint64_t term, int first, int last)
{
    char name[64];
    struct buf out = BUF_EMPTY;
    snprintf(name, sizeof name, "%016d-%016d", first, last);
    put_le(&out, 1, 8);
    put_entries(&out, term, first, last);
    directory_write_buf(name, &out);
}

void log_files_write_open(int counter, uint64_t term, int first, int last)
{
    enum { UNUSED = 64 };
    char name[64];
    struct buf out = BUF_EMPTY;
    snprintf(name, sizeof name, "open-%d", counter);
    put_le(&out, 1, 8);
    put_entries(&out, term, first, last);
    for (int i = 0; i < UNUSED; i++) {
        put_le(&out, 0, 8);
    }
    directory_write_buf(name, &out);
}

void log_files_write_prepared(int counter)
{
    char name[64];
    struct buf out = BUF_EMPTY;
    snprintf(name, sizeof name, "open-%d", counter);
    put_numbers(&out, (const uint64_t[]){0, 0}, 2);
    directory_write_buf(name, &out);
}

void log_files_write_snapshot(uint64_t term, uint64_t index)
{
    char name[80];
    struct buf out = BUF_EMPTY;
    struct log_snapshot_header header = {.index = index};
    log_snapshot_encode(&header, SPAN_EMPTY, &out);
    snprintf(name, sizeof name, "snapshot-%d-%d-99", (int)term, (int)index);
    directory_write_buf(name, &out);

    struct raft_configuration configuration;
    struct raft_buffer servers;
    raft_configuration_init(&configuration);
    cr_assert_eq(raft_configuration_add(&configuration, 1, "1", RAFT_VOTER), 0);
    cr_assert_eq(raft_configuration_encode(&configuration, &servers), 0);
    struct buf summed = BUF_EMPTY;
    put_numbers(&summed, (const uint64_t[]){1, servers.len}, 2);
    buf_append(&summed, servers.base, servers.len);
    put_numbers(&out, (const uint64_t[]){1, sum_of(summed.data, summed.len)}, 2);
    buf_append(&out, summed.data, summed.len);
    snprintf(name, sizeof name, "snapshot-%d-%d-99.meta", (int)term, (int)index);
    directory_write_buf(name, &out);
    buf_close(&summed);
    raft_free(servers.base);
    raft_configuration_close(&configuration);
}
