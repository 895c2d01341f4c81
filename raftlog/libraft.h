/* Configures, opens and closes libraft, and reads its term and last index. */
#ifndef RAFTLOG_LIBRAFT_H
#define RAFTLOG_LIBRAFT_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct raftlog;

/* What raftlog_libraft_close() needs until libraft has ended. */
struct libraft_shutdown {
    void (*close_io)(struct raft_io *io, raft_io_close_cb done); /* libraft's own */
    raft_io_close_cb io_closed; /* libraft's, which frees what it has */
    uv_timer_t next_iteration;  /* has data from the first report on */
    void (*closed)(void *log);
};

/* Sets up libraft, which does not run yet. False: [message] says why not. */
bool raftlog_libraft_open(struct raftlog *log, char *message, size_t len);

/* What the operator should do if libraft cannot open or load its files. [error] is its RAFT_* code,
 * and [detail] its message. The result is raftlog_recovery_hint() only if they prove damage. */
const char *raftlog_libraft_advice(const struct raftlog *log, int error, const char *detail);

/* Logs one warning if libraft has had to write without O_DIRECT. */
void raftlog_libraft_log_fallback(struct raftlog *log);

/* G6 (fail-stop): logs that [what] has failed, with libraft's message [detail], and ends the
 * process. Any thread may call it. */
[[noreturn]] void raftlog_libraft_fail(const struct raftlog *log,
                                       const char *what,
                                       const char *detail);

/* Closes libraft that raftlog_libraft_open() has set up. [closed] is called once with [log], in a
 * later loop iteration, when libraft will not touch [log] again. */
void raftlog_libraft_close(struct raftlog *log, void (*closed)(void *log));

/* The index of the last entry on this disk. */
uint64_t raftlog_libraft_last_index(const struct raftlog *log);

/* The term that this node is in. */
uint64_t raftlog_libraft_term(const struct raftlog *log);

#endif
