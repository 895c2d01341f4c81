#include "jepsen/disk/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "jepsen/lab/control.h"

enum { DELAY_US_MAX = 60 * 1000 * 1000 };

static int open_directory(int at, const char *name)
{
    if (mkdirat(at, name, 0755) != 0 && errno != EEXIST) {
        return -errno;
    }
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int disk_open(struct disk *disk, const char *store)
{
    *disk = (struct disk){.lock = PTHREAD_MUTEX_INITIALIZER,
                          .healed = PTHREAD_COND_INITIALIZER,
                          .faults = {.space_bytes = FAULTS_SPACE_ANY}};
    int fd = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    disk->names.root = open_directory(fd, "data");
    if (disk->names.root < 0) {
        return disk->names.root;
    }
    disk->names.trash = open_directory(fd, "trash");
    if (disk->names.trash < 0) {
        return disk->names.trash;
    }
    disk->names.kept = open_directory(fd, "kept");
    return disk->names.kept < 0 ? disk->names.kept : 0;
}

static const char *const operation_names[FAULT_OPERATIONS] = {"read", "write", "sync", "name"};

static void crash(struct disk *disk, uint64_t *rng, struct buf *response)
{
    uint64_t pages = files_crash(&disk->files, rng);
    uint64_t names = names_crash(&disk->names, rng);
    disk->faults.crashes++;
    disk->faults.lost_pages += pages;
    disk->faults.lost_names += names;
    control_say(response, "ok pages=%llu names=%llu\n", (unsigned long long)pages,
                (unsigned long long)names);
}

/* The power fails at this moment, while programs use the disk. */
static bool cut(struct disk *disk, const char *seed, struct buf *response)
{
    uint64_t rng = 0;
    if (seed != NULL && !control_number(seed, UINT64_MAX, &rng)) {
        return false;
    }
    disk->faults.is_cut = true;
    disk->faults.tears = seed != NULL;
    crash(disk, seed == NULL ? NULL : &rng, response);
    disk->faults.rng = rng;
    return true;
}

static bool fail(struct disk *disk, const char *operation, const char *times)
{
    if (operation == NULL || times == NULL) {
        return false;
    }
    uint64_t count = FAULTS_ALWAYS;
    bool is_always = strcmp(times, "always") == 0;
    if (!is_always && !control_number(times, FAULTS_ALWAYS - 1, &count)) {
        return false;
    }
    for (size_t i = 0; i < FAULT_OPERATIONS; i++) {
        if (strcmp(operation, operation_names[i]) == 0) {
            disk->faults.failures[i] = count;
            return true;
        }
    }
    return false;
}

static bool limit_space(struct disk *disk, const char *amount, const char *mode)
{
    bool is_valid_mode = mode == NULL || strcmp(mode, "hard") == 0;
    if (amount == NULL || !is_valid_mode) {
        return false;
    }
    uint64_t bytes = FAULTS_SPACE_ANY;
    bool is_unlimited = strcmp(amount, "any") == 0;
    if (!is_unlimited && !control_number(amount, FAULTS_SPACE_ANY - 1, &bytes)) {
        return false;
    }
    disk->faults.space_bytes = bytes;
    disk->faults.is_full_hard = mode != NULL;
    return true;
}

static void heal(struct disk *disk)
{
    memset(disk->faults.failures, 0, sizeof disk->faults.failures);
    disk->faults.space_bytes = FAULTS_SPACE_ANY;
    disk->faults.is_full_hard = false;
    disk->faults.loses = false;
    disk->faults.is_cut = false;
    disk->faults.delay_us = 0;
    disk->faults.is_stalled = false;
    pthread_cond_broadcast(&disk->healed);
}

static void say_counters(const struct disk *disk, struct buf *response)
{
    const struct faults *f = &disk->faults;
    for (size_t i = 0; i < FAULT_OPERATIONS; i++) {
        control_say(response, "%s=%llu ", operation_names[i], (unsigned long long)f->operations[i]);
    }
    control_say(response, "stalled=%llu ", (unsigned long long)f->stalled);
    control_say(response,
                "durable_writes=%llu failed=%llu rejected=%llu lost_syncs=%llu delayed=%llu "
                "crashes=%llu lost_pages=%llu lost_names=%llu dirty_pages=%llu dirty_names=%llu\n",
                (unsigned long long)f->durable_writes, (unsigned long long)f->failed,
                (unsigned long long)f->rejected, (unsigned long long)f->lost_syncs,
                (unsigned long long)f->delayed, (unsigned long long)f->crashes,
                (unsigned long long)f->lost_pages, (unsigned long long)f->lost_names,
                (unsigned long long)files_dirty_pages(&disk->files),
                (unsigned long long)names_pending(&disk->names));
}

static bool crash_torn(struct disk *disk, const char *seed, struct buf *response)
{
    uint64_t rng;
    if (!control_number(seed, UINT64_MAX, &rng)) {
        return false;
    }
    crash(disk, &rng, response);
    return true;
}

static bool set_flag(bool *flag, const char *word)
{
    uint64_t number;
    if (!control_number(word, 1, &number)) {
        return false;
    }
    *flag = number == 1;
    return true;
}

/* Returns false if [line] is none of the commands that lossfs.c describes. */
static bool run_command(struct disk *disk, char *line, struct buf *response)
{
    const char *command = control_word(&line);
    const char *argument = control_word(&line);
    const char *second_argument = control_word(&line);
    if (command == NULL) {
        return false;
    }
    if (strcmp(command, "fail") == 0) {
        return fail(disk, argument, second_argument);
    }
    if (strcmp(command, "cut") == 0) {
        return cut(disk, argument, response);
    }
    if (strcmp(command, "space") == 0) {
        return limit_space(disk, argument, second_argument);
    }
    if (strcmp(command, "torn") == 0) {
        return crash_torn(disk, argument, response);
    }
    if (strcmp(command, "delay") == 0) {
        return control_number(argument, DELAY_US_MAX, &disk->faults.delay_us);
    }
    if (strcmp(command, "lose") == 0) {
        return set_flag(&disk->faults.loses, argument);
    }
    if (strcmp(command, "keep") == 0) {
        return set_flag(&disk->names.keeps, argument);
    }
    if (strcmp(command, "crash") == 0) {
        crash(disk, NULL, response);
    } else if (strcmp(command, "stall") == 0) {
        disk->faults.is_stalled = true;
    } else if (strcmp(command, "heal") == 0) {
        heal(disk);
    } else if (strcmp(command, "stat") == 0) {
        say_counters(disk, response);
    } else {
        return false;
    }
    return true;
}

void disk_respond(void *ctx, char *line, struct buf *response)
{
    struct disk *disk = ctx;
    pthread_mutex_lock(&disk->lock);
    if (!run_command(disk, line, response)) {
        control_say(response, "error: not a command\n");
    } else if (response->len == 0) {
        control_say(response, "ok\n");
    }
    pthread_mutex_unlock(&disk->lock);
}
