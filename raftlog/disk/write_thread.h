/* The thread that writes the log's entries. A process has one, which never ends.
 *
 * libuv's pool costs more for each write: it wakes a thread while it holds the lock that the thread
 * needs, and its threads take turns, so that each begins with cold caches. */
#ifndef RAFTLOG_DISK_WRITE_THREAD_H
#define RAFTLOG_DISK_WRITE_THREAD_H

#include <sys/queue.h>

struct write_thread_job {
    STAILQ_ENTRY(write_thread_job) link;
    void (*run)(struct write_thread_job *job);
};

/* Only the first call starts the thread, which inherits the caller's signal mask. */
void write_thread_start(void);

/* Jobs run in their order. The thread does not use a job after calling its run(). */
void write_thread_submit(struct write_thread_job *job);

#endif
