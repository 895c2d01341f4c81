/* Prints the entries of a log as lines, and applies them to the state. */
#ifndef JEPSEN_LOGDUMP_REPLAY_H
#define JEPSEN_LOGDUMP_REPLAY_H

#include <stddef.h>
#include <stdint.h>

#include "jepsen/logdump/names.h"
#include "raftlog/disk/log_reader.h"
#include "rpc/base/buf.h"

struct replay {
    struct state *state; /* restored from the snapshot, or empty */
    uint64_t index;      /* our index of the batch that was applied last */
    uint64_t term;       /* the library's term and index of the entry that was read last */
    uint64_t raft_index;
    int64_t stamp_ms;
    struct names names;
    struct buf scratch; /* an unpacked batch */
    struct buf lines;   /* the proposals of the present entry */
};

void replay_init(struct replay *replay, struct state *state);
void replay_close(struct replay *replay);

/* Appends the entry's line and the lines of its proposals. If the snapshot covers the command,
 * [index] is our index of it, and it is not applied. If it follows the snapshot, [index] is 0, and
 * it is applied. Returns false if something is wrong; [message] says what. */
bool replay_entry(struct replay *replay,
                  const struct log_reader_entry *entry,
                  bool is_replayed,
                  uint64_t index,
                  struct buf *out,
                  uint64_t *lines,
                  char *message,
                  size_t message_len);

#endif
