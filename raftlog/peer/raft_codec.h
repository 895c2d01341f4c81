/* libraft's own encoding of its messages (peer_message.h). Its archive has these functions, but its
 * headers do not. The declarations are those of 0.15.0, the only version that Roster links. */
#ifndef RAFTLOG_PEER_RAFT_CODEC_H
#define RAFTLOG_PEER_RAFT_CODEC_H

#include <raft.h>
#include <uv.h>

/* Release [*parts] and the first part, the header, with raft_free(). The other parts point to the
 * message's entries or snapshot. */
int uvEncodeMessage(const struct raft_message *message, uv_buf_t **parts, unsigned *count);

/* Trusts [header]. Allocates the list of entries or a snapshot's configuration, but no payload. */
int uvDecodeMessage(unsigned long type,
                    const uv_buf_t *header,
                    struct raft_message *message,
                    size_t *payload_len);

/* Points the entries to their bytes in [batch], which they then own together. */
void uvDecodeEntriesBatch(uint8_t *batch,
                          size_t offset,
                          struct raft_entry *entries,
                          unsigned count);

#endif
