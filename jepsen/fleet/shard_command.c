/* The command that the workers of a fleet run: shard_command JOURNAL WORKER graceful|ignore-term.
 *
 * It holds a lock of the kernel on its shard until it is dead, so an overlap of two commands shows
 * however short it is. It writes what it does into the journal (checkers/owners.py). With
 * ignore-term it ignores SIGTERM. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#include "rpc/base/ensure.h"

static const struct timespec item_time = {.tv_nsec = 400000000};
static const char *worker;
static int journal;

static const char *required_env(const char *name)
{
    const char *value = getenv(name);
    ensure(value != NULL);
    return value;
}

static void note(const char *what, long long number)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    dprintf(journal, "%lld%09ld %s %s %s %s %lld\n", (long long)now.tv_sec, now.tv_nsec, what,
            worker, required_env("ROSTER_SHARD"), required_env("ROSTER_OWNER_EPOCH"), number);
}

int main(int argc, char **argv)
{
    sigset_t term;
    char path[4096];
    ensure(argc == 4);
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    sigprocmask(SIG_BLOCK, &term, NULL);
    signal(SIGPIPE, SIG_IGN); /* only its shim shall end it when the worker has died */
    snprintf(path, sizeof path, "%s.%s.lock", argv[1], required_env("ROSTER_SHARD"));
    int lock = open(path, O_CREAT | O_WRONLY, 0600);
    journal = open(argv[1], O_APPEND | O_WRONLY);
    worker = argv[2];
    ensure(lock >= 0 && journal >= 0);
    long long offset = strtoll(required_env("ROSTER_OFFSET"), NULL, 10);
    if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
        note("conflict", offset);
        return EXIT_FAILURE;
    }
    /* With --cron, the command runs once for each time. */
    if (getenv("ROSTER_SCHEDULED_TIMESTAMP_SECONDS") != NULL) {
        note("run", strtoll(required_env("ROSTER_SCHEDULED_TIMESTAMP_SECONDS"), NULL, 10));
        return nanosleep(&item_time, NULL);
    }
    note("begin", offset);
    bool ignores_term = strcmp(argv[3], "ignore-term") == 0;
    bool continues = true;
    while (continues) {
        /* The wait stands for the work on one item, which is reported even after SIGTERM. */
        bool got_term = sigtimedwait(&term, NULL, &item_time) >= 0;
        continues = !got_term || ignores_term;
        offset++;
        note("did", offset);
        dprintf(1, "%s offset %lld\n", required_env("ROSTER_CONTROL"), offset);
    }
    return EXIT_SUCCESS;
}
