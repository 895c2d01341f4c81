#include "raftlog/disk/hash_file.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "raftlog/disk/raft_files.h"

/* The numbers of the sector file. Each of the last ones holds eight characters of the release. */
enum { INDEX_AT, HASH_AT, RELEASE_AT, NUMBERS = RELEASE_AT + RAFTLOG_RELEASE_LEN_MAX / 8 };

static_assert((int)NUMBERS <= (int)SECTOR_FILE_NUMBERS_MAX, "a sector file can hold them");

static const char name[] = "state_hash";
static const struct sector_file closed_file = {.fd = -1,
                                               .magic = 0x524c4248 /* "RLBH" */,
                                               .count = NUMBERS};

static struct raftlog_saved_hash decode(const uint64_t numbers[NUMBERS])
{
    struct raftlog_saved_hash saved = {.index = numbers[INDEX_AT], .hash = numbers[HASH_AT]};
    for (size_t i = RELEASE_AT; i < NUMBERS; i++) {
        uint64_t characters = htobe64(numbers[i]);
        memcpy(saved.release + (i - RELEASE_AT) * 8, &characters, 8);
    }
    return saved;
}

int hash_file_open(struct sector_file *file, const char *dir, struct raftlog_saved_hash *saved)
{
    uint64_t numbers[NUMBERS] = {0};
    bool is_known;
    *file = closed_file;
    int rv = sector_file_open(file, dir, name, numbers, &is_known);
    if (rv != 0) {
        sector_file_close(file);
    }
    *saved = decode(numbers);
    return rv;
}

int hash_file_read(const char *dir, struct raftlog_saved_hash *saved)
{
    uint64_t numbers[NUMBERS] = {0};
    int rv = sector_file_read(&closed_file, dir, name, numbers);
    *saved = decode(numbers);
    return rv == -EIO ? 0 : rv; /* an unreadable sector is damage */
}

int hash_file_write(const struct sector_file *file, const struct raftlog_saved_hash *saved)
{
    uint64_t numbers[NUMBERS] = {[INDEX_AT] = saved->index, [HASH_AT] = saved->hash};
    memcpy(&numbers[RELEASE_AT], saved->release, strlen(saved->release));
    for (size_t i = RELEASE_AT; i < NUMBERS; i++) {
        numbers[i] = be64toh(numbers[i]);
    }
    return sector_file_write(file, numbers);
}

int hash_file_remove(const char *dir)
{
    int rv = raft_files_remove(dir, name);
    return rv == -ENOENT ? 0 : rv;
}
