/* One message that libraft sends to a node, and the checks that it must pass before libraft of the
 * receiver sees it. libraft's own decoder trusts every length and every type: N1 (trusted
 * messages).
 *
 *   u64 type        RAFT_IO_APPEND_ENTRIES and so on
 *   u64 length      of the header
 *   header          numbers; of an AppendEntries also a head for each entry
 *   payload         an AppendEntries has the bytes of its entries, an InstallSnapshot the snapshot
 *
 * Numbers are little-endian. The checks are called in the order in which they are declared, each as
 * soon as its part has arrived.
 *
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_PEER_MESSAGE_H
#define RAFTLOG_PEER_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

#include "raftlog/batch.h"
#include "rpc/base/span.h"

enum {
    PEER_MESSAGE_PREAMBLE_LEN = 16, /* type and length */

    /* [replicated] The guard of the sender cuts a longer AppendEntries (G10, cut messages): it ends
     * with this many entries, or with the one that makes it this large. All releases must have the
     * same values, because the receiver infers a cut from the size. It would reject a longer
     * message, and take a shorter one for the end of the leader's log: G8 (rejoin). */
    PEER_MESSAGE_ENTRIES_MAX = 1024,
    PEER_MESSAGE_ENTRIES_BYTES_MAX = 128 << 10,

    PEER_MESSAGE_ENTRY_BYTES_MAX = BATCH_RAW_BYTES_MAX + BATCH_HEADER_LEN + 8
};

/* No cluster ever reaches such a term or index. If a term near 2^64 were trusted, no node could
 * ever campaign again. */
#define PEER_MESSAGE_NUMBER_MAX ((uint64_t)1 << 62)

enum peer_message_error {
    PEER_MESSAGE_OK = 0,
    PEER_MESSAGE_BAD_TYPE,
    PEER_MESSAGE_BAD_LENGTH,
    PEER_MESSAGE_BAD_NUMBER, /* a term or an index that cannot be, or a field outside its range */
    PEER_MESSAGE_BAD_SENDER, /* a RequestVote in the name of another node */
    PEER_MESSAGE_BAD_ENTRY,  /* an entry's type, length, term or checksum */
    PEER_MESSAGE_BAD_CONFIGURATION, /* other voters than the configured ones */
    PEER_MESSAGE_BAD_SNAPSHOT,
    PEER_MESSAGE_BAD_RECORD, /* of TLS: somebody has changed bytes on their way */
    PEER_MESSAGE_ERRORS
};
const char *peer_message_error_text(enum peer_message_error error);

/* What we know of the sender. The checks compare each message with it. */
struct peer_message_sender {
    uint64_t id;
    struct span configuration; /* the cluster's voters, as libraft encodes them, without
                                * padding: the only ones that a message may name */
};

/* What its checked parts say of a message. */
struct peer_message {
    uint64_t type;
    size_t header_len;
    size_t entries_len;    /* of an AppendEntries: bytes of all entries */
    uint64_t snapshot_len; /* of an InstallSnapshot */
};

/* [bytes] begin with the preamble, and reach as far as the part that is checked. */

/* Sets type and header_len. */
enum peer_message_error peer_message_check_preamble(const struct peer_message_sender *sender,
                                                    const uint8_t *bytes,
                                                    struct peer_message *message);
/* Sets entries_len or snapshot_len. */
enum peer_message_error peer_message_check_header(const struct peer_message_sender *sender,
                                                  const uint8_t *bytes,
                                                  struct peer_message *message);
/* The entries of an AppendEntries, which have all arrived. */
enum peer_message_error peer_message_check_entries(const struct peer_message_sender *sender,
                                                   const uint8_t *bytes,
                                                   const struct peer_message *message);

#endif
