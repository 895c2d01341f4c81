/* Reserves room for the files of the log and writes it once. Later writes to that room then do not
 * have to wait for the file system's journal. */
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES = 1 << 20, EXTENTS_MAX = 64 };

/* A file without a name. */
static int new_file(void)
{
    char path[] = "/tmp/raftlog-room-XXXXXX";
    int fd = mkstemp(path);
    cr_assert_geq(fd, 0);
    cr_assert_eq(unlink(path), 0);
    return fd;
}

static off_t size_of(int fd)
{
    struct stat file;
    cr_assert_eq(fstat(fd, &file), 0);
    return file.st_size;
}

/* Counts blocks that are only reserved. -1: this file system does not tell. */
static int unwritten_extents(int fd)
{
    union {
        struct fiemap map;
        uint8_t room[sizeof(struct fiemap) + EXTENTS_MAX * sizeof(struct fiemap_extent)];
    } requested;
    memset(&requested, 0, sizeof requested);
    requested.map.fm_length = FIEMAP_MAX_OFFSET;
    requested.map.fm_flags = FIEMAP_FLAG_SYNC;
    requested.map.fm_extent_count = EXTENTS_MAX;
    if (ioctl(fd, FS_IOC_FIEMAP, &requested) != 0) {
        return -1;
    }
    int unwritten = 0;
    for (uint32_t i = 0; i < requested.map.fm_mapped_extents; i++) {
        unwritten += (requested.map.fm_extents[i].fe_flags & FIEMAP_EXTENT_UNWRITTEN) != 0;
    }
    return unwritten;
}

Test(room, is_made_by_our_function)
{
    Dl_info found;
    /* the function as libraft's call finds it */
    void *symbol = dlsym(RTLD_DEFAULT, "posix_fallocate");
    Dl_info self;
    cr_assert_neq(dladdr(symbol, &found), 0);
    cr_assert_neq(dladdr((void *)(uintptr_t)new_file, &self), 0);
    cr_assert_eq(found.dli_fbase, self.dli_fbase);
}

/* Makes a file of this size. Returns unwritten_extents(). */
static int make_file(off_t size)
{
    int fd = new_file();
    cr_assert_eq(posix_fallocate(fd, 0, size), 0);
    cr_assert_eq(size_of(fd), size);
    int unwritten = unwritten_extents(fd);
    close(fd);
    return unwritten;
}

Test(room, has_been_written_unless_an_entry_waits_for_it)
{
    cr_assert_leq(make_file(4096), 0, "the library's probe");
    cr_assert_neq(make_file(FILE_BYTES), 0, "the first file of the log");
    cr_assert_leq(make_file(FILE_BYTES), 0);
}

Test(room, leaves_what_is_there)
{
    static uint8_t bytes[FILE_BYTES];
    make_file(FILE_BYTES);
    int fd = new_file();
    cr_assert_eq(pwrite(fd, "entries", 7, 10), 7);
    cr_assert_eq(posix_fallocate(fd, 5, FILE_BYTES - 5), 0);
    cr_assert_eq(pread(fd, bytes, sizeof bytes, 0), FILE_BYTES);
    cr_assert_eq(memcmp(bytes + 10, "entries", 7), 0);
    for (int i = 0; i < FILE_BYTES; i++) {
        cr_assert((i >= 10 && i < 17) || bytes[i] == 0, "byte %d", i);
    }
    cr_assert_eq(posix_fallocate(fd, 0, 17), 0);
    cr_assert_eq(size_of(fd), FILE_BYTES);
    close(fd);
}

Test(room, errors_are_returned)
{
    int fd = open("/dev/full", O_RDWR);
    cr_assert_eq(posix_fallocate(fd, 0, FILE_BYTES), ENODEV);
    cr_assert_eq(posix_fallocate(fd, -1, 5), EINVAL);
    cr_assert_eq(posix_fallocate(fd, 0, 0), EINVAL);
    close(fd);
    cr_assert_eq(posix_fallocate(fd, 0, 5), EBADF);
}
