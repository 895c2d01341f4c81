/* Makes libraft write its log with pwrite() in another thread, instead of with kernel AIO.
 *
 * libraft would call io_submit() on the loop's thread. Despite RWF_NOWAIT, that call may wait for
 * the file system's journal, so a stalled disk would stop the whole node (L13, blocked loop). The
 * linker therefore redirects five of libraft's internal functions to blocking_write.c (RAFT_WRAPS
 * in raftlog/CMakeLists.txt). As with AIO, an eventfd tells libraft that a write has completed.
 * Without O_DIRECT, writes go through the page cache.
 *
 * Durability is the same in both cases: libraft opens segments with O_DSYNC, and starts a write
 * only when the previous one has completed. So a power loss can only reorder the sectors of the
 * last write, and raft_segment.h assumes no order among those. */
#ifndef RAFTLOG_DISK_BLOCKING_WRITE_H
#define RAFTLOG_DISK_BLOCKING_WRITE_H

/* Whether libraft has found that O_DIRECT does not work in its directory. Thread-safe. */
bool blocking_write_lacks_direct_io(void);

#endif
