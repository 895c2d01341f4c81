#include "tests/mutation/lazy_disk.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"

/* Entries that the library wants to have written. */
struct append {
    struct raft_io_append request; /* ours, to the disk */
    struct raft_io_append *inner;  /* the library's */
    raft_io_append_cb cb;
    struct disk *disk;
    /* copies, because the library frees its own when it learns that they are written */
    struct raft_entry *entries;
    unsigned n;
    bool is_acked; /* the library believes that they are written */
    bool is_begun; /* the disk has them */
    struct append *next;
};

struct disk {
    struct raft_io *io;
    struct raft_io original;
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    struct append *appends; /* the writes that are still to be made, in order */
    struct disk *next;
};

/* There is one for each raft_io of the process. A simulation has several. */
static struct disk *disks;

static struct disk *disk_of(const struct raft_io *io)
{
    struct disk *disk = disks;
    while (disk != NULL && disk->io != io) {
        disk = disk->next;
    }
    return disk;
}

static struct raft_entry *copy_entries(const struct raft_entry entries[], unsigned n)
{
    struct raft_entry *copies = calloc(n, sizeof *copies);
    ensure(copies != NULL);
    for (unsigned i = 0; i < n; i++) {
        copies[i] = entries[i];
        copies[i].buf.base = malloc(entries[i].buf.len);
        ensure(copies[i].buf.base != NULL);
        memcpy(copies[i].buf.base, entries[i].buf.base, entries[i].buf.len);
    }
    return copies;
}

static int append_entries(struct raft_io *io,
                          struct raft_io_append *request,
                          const struct raft_entry entries[],
                          unsigned n,
                          raft_io_append_cb cb)
{
    struct disk *disk = disk_of(io);
    struct append *append = calloc(1, sizeof *append);
    ensure(append != NULL);
    *append = (struct append){
        .inner = request, .cb = cb, .disk = disk, .entries = copy_entries(entries, n), .n = n};
    struct append **at = &disk->appends;
    while (*at != NULL) {
        at = &(*at)->next;
    }
    *at = append;
    return 0;
}

/* Tells the library that its entries are written, which is not true. This must not happen within a
 * call of the library, which does not expect it there. */
static void tell_all(struct disk *disk)
{
    struct append *append = disk->appends;
    while (append != NULL) {
        if (append->is_acked) {
            append = append->next;
            continue;
        }
        append->is_acked = true;
        append->cb(append->inner, 0);
        append = disk->appends; /* the library may have submitted further writes, or ended some */
    }
}

static void written(struct raft_io_append *request, int status)
{
    struct append *append = (struct append *)request;
    struct append **at = &append->disk->appends;
    while (*at != append) {
        at = &(*at)->next;
    }
    *at = append->next;
    if (!append->is_acked) {
        append->cb(append->inner, status);
    }
    for (unsigned i = 0; i < append->n; i++) {
        free(append->entries[i].buf.base);
    }
    free(append->entries);
    free(append);
}

static void write_all(struct disk *disk)
{
    for (struct append *append = disk->appends; append != NULL; append = append->next) {
        if (!append->is_begun) {
            append->is_begun = true;
            ensure(disk->original.append(disk->io, &append->request, append->entries, append->n,
                                         written) == 0);
        }
    }
}

static void on_tick(struct raft_io *io)
{
    struct disk *disk = disk_of(io);
    write_all(disk);
    disk->tick(io);
    tell_all(disk);
}

static void on_recv(struct raft_io *io, struct raft_message *message)
{
    struct disk *disk = disk_of(io);
    tell_all(disk);
    disk->recv(io, message);
    tell_all(disk);
}

static int start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct disk *disk = disk_of(io);
    disk->tick = tick;
    disk->recv = recv;
    return disk->original.start(io, msecs, on_tick, on_recv);
}

/* Other changes of the log come after the entries that were submitted before them. */

static int truncate_log(struct raft_io *io, raft_index index)
{
    struct disk *disk = disk_of(io);
    write_all(disk);
    return disk->original.truncate(io, index);
}

static int put_snapshot(struct raft_io *io,
                        unsigned trailing,
                        struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb cb)
{
    struct disk *disk = disk_of(io);
    write_all(disk);
    return disk->original.snapshot_put(io, trailing, request, snapshot, cb);
}

static void close_io(struct raft_io *io, raft_io_close_cb cb)
{
    struct disk *disk = disk_of(io);
    write_all(disk);
    disk->original.close(io, cb);
}

void lazy_disk_attach(struct raft_io *io)
{
    struct disk *disk = disk_of(io);
    if (disk == NULL) {
        /* Not on the heap, which the simulation frees when it kills a node. */
        static struct disk pool[4096];
        static size_t used;
        ensure(used < sizeof pool / sizeof *pool);
        disk = &pool[used++];
        disk->next = disks;
        disks = disk;
    }
    /* After a simulated crash the raft_io is used again. Entries that were not written then are
     * lost. */
    *disk = (struct disk){.io = io, .original = *io, .next = disk->next};
    io->start = start;
    io->append = append_entries;
    io->truncate = truncate_log;
    io->snapshot_put = put_snapshot;
    io->close = close_io;
}
