#include "raftlog/peer/peer_message.h"

#include <raft.h>
#include <string.h>

#include "raftlog/bytes.h"
#include "raftlog/disk/log_snapshot.h"

/* Lengths of headers. */
enum {
    VOTE_LEN = 40,
    VOTE_RESULT_LEN = 24,
    APPEND_LEN = 48, /* libraft counts 8 bytes more than it fills in */
    APPEND_RESULT_LEN = 24,
    INSTALL_LEN = 56, /* likewise */
    TIMEOUT_LEN = 24
};
/* What the header of an AppendEntries says of its entries. */
enum { ENTRIES_AT = 40, ENTRY_LEN = 16, ENTRY_TYPE_AT = 8, ENTRY_BYTES_AT = 12 };

enum { BARRIER_LEN = 8 }; /* of the entry itself */

static const char *const error_texts[] = {
    "ok",        "bad-type",          "bad-length",   "bad-number",     "bad-sender",
    "bad-entry", "bad-configuration", "bad-snapshot", "bad-tls-record",
};
_Static_assert(sizeof error_texts / sizeof *error_texts == PEER_MESSAGE_ERRORS, "one text each");

const char *peer_message_error_text(enum peer_message_error error)
{
    return error < PEER_MESSAGE_ERRORS ? error_texts[error] : "unknown";
}

static bool is_number(const uint8_t *at)
{
    return bytes_le64(at) <= PEER_MESSAGE_NUMBER_MAX;
}

static bool are_numbers(const uint8_t *at, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!is_number(at + 8 * i)) {
            return false;
        }
    }
    return true;
}

/* libraft pads the configuration to 8 bytes, with whatever was in its memory. */
static size_t sent_configuration_len(const struct peer_message_sender *sender)
{
    return (sender->configuration.len + 7) / 8 * 8;
}

static bool is_our_configuration(const struct peer_message_sender *sender, struct span received)
{
    struct span ours = sender->configuration;
    return received.len == sent_configuration_len(sender) &&
           memcmp(received.data, ours.data, ours.len) == 0;
}

enum peer_message_error peer_message_check_preamble(const struct peer_message_sender *sender,
                                                    const uint8_t *bytes,
                                                    struct peer_message *message)
{
    uint64_t len = bytes_le64(bytes + 8);
    *message = (struct peer_message){.type = bytes_le64(bytes), .header_len = (size_t)len};
    bool ok = false;
    switch (message->type) {
        case RAFT_IO_APPEND_ENTRIES:
            ok = len >= APPEND_LEN && len <= APPEND_LEN + ENTRY_LEN * PEER_MESSAGE_ENTRIES_MAX &&
                 (len - APPEND_LEN) % ENTRY_LEN == 0;
            break;
        case RAFT_IO_APPEND_ENTRIES_RESULT:
            ok = len == APPEND_RESULT_LEN;
            break;
        case RAFT_IO_REQUEST_VOTE:
            ok = len == VOTE_LEN;
            break;
        case RAFT_IO_REQUEST_VOTE_RESULT:
            ok = len == VOTE_RESULT_LEN;
            break;
        case RAFT_IO_INSTALL_SNAPSHOT:
            ok = len == INSTALL_LEN + sent_configuration_len(sender);
            break;
        case RAFT_IO_TIMEOUT_NOW:
            ok = len == TIMEOUT_LEN;
            break;
        default:
            return PEER_MESSAGE_BAD_TYPE;
    }
    return ok ? PEER_MESSAGE_OK : PEER_MESSAGE_BAD_LENGTH;
}

/* u64 term, previous index, previous term, leader's commit index, count; then for each entry u64
 * term, u8 type, 3 bytes, u32 length. */
static enum peer_message_error check_append(const uint8_t *header, struct peer_message *message)
{
    uint64_t term = bytes_le64(header);
    uint64_t previous_index = bytes_le64(header + 8);
    uint64_t previous_term = bytes_le64(header + 16);
    uint64_t count = bytes_le64(header + 32);
    if (!are_numbers(header, 4) || term == 0 || previous_term > term ||
        (previous_index == 0) != (previous_term == 0)) {
        return PEER_MESSAGE_BAD_NUMBER;
    }
    if (count > PEER_MESSAGE_ENTRIES_MAX || message->header_len != APPEND_LEN + ENTRY_LEN * count) {
        return PEER_MESSAGE_BAD_LENGTH;
    }
    uint64_t last_term = previous_term;
    for (uint64_t i = 0; i < count; i++) {
        const uint8_t *entry = header + ENTRIES_AT + ENTRY_LEN * i;
        uint64_t entry_term = bytes_le64(entry);
        uint8_t type = entry[ENTRY_TYPE_AT];
        uint32_t len = bytes_le32(entry + ENTRY_BYTES_AT);
        if (entry_term < last_term || entry_term == 0 || entry_term > term || type < RAFT_COMMAND ||
            type > RAFT_CHANGE || len == 0 || len % 8 != 0 || len > PEER_MESSAGE_ENTRY_BYTES_MAX) {
            return PEER_MESSAGE_BAD_ENTRY;
        }
        if (message->entries_len >= PEER_MESSAGE_ENTRIES_BYTES_MAX) {
            return PEER_MESSAGE_BAD_LENGTH;
        }
        last_term = entry_term;
        message->entries_len += len;
    }
    return PEER_MESSAGE_OK;
}

/* u64 term, last index, last term, index of the configuration, length of the configuration; the
 * configuration; u64 length of the snapshot. */
static enum peer_message_error check_install(const struct peer_message_sender *sender,
                                             const uint8_t *header,
                                             struct peer_message *message)
{
    size_t len = sent_configuration_len(sender);
    if (!are_numbers(header, 4) || bytes_le64(header) == 0 || bytes_le64(header + 8) == 0 ||
        bytes_le64(header + 16) == 0 || bytes_le64(header + 16) > bytes_le64(header)) {
        return PEER_MESSAGE_BAD_NUMBER;
    }
    if (bytes_le64(header + 32) != len ||
        !is_our_configuration(sender, span_of(header + 40, len))) {
        return PEER_MESSAGE_BAD_CONFIGURATION;
    }
    message->snapshot_len = bytes_le64(header + 40 + len);
    return message->snapshot_len < LOG_SNAPSHOT_HEADER_LEN ||
                   message->snapshot_len > LOG_SNAPSHOT_BYTES_MAX
               ? PEER_MESSAGE_BAD_LENGTH
               : PEER_MESSAGE_OK;
}

enum peer_message_error peer_message_check_header(const struct peer_message_sender *sender,
                                                  const uint8_t *bytes,
                                                  struct peer_message *message)
{
    const uint8_t *header = bytes + PEER_MESSAGE_PREAMBLE_LEN;
    bool ok = false;
    switch (message->type) {
        case RAFT_IO_APPEND_ENTRIES:
            return check_append(header, message);
        case RAFT_IO_INSTALL_SNAPSHOT:
            return check_install(sender, header, message);
        case RAFT_IO_REQUEST_VOTE: /* term, candidate, last index, last term, flags */
            if (bytes_le64(header + 8) != sender->id) {
                return PEER_MESSAGE_BAD_SENDER;
            }
            ok = are_numbers(header, 4) && bytes_le64(header + 32) <= 3;
            break;
        case RAFT_IO_REQUEST_VOTE_RESULT: /* term, and two that are 0 or 1 */
            ok = is_number(header) && bytes_le64(header + 8) <= 1 && bytes_le64(header + 16) <= 1;
            break;
        default: /* AppendEntries result and TimeoutNow */
            ok = are_numbers(header, 3);
            break;
    }
    return ok ? PEER_MESSAGE_OK : PEER_MESSAGE_BAD_NUMBER;
}

static enum peer_message_error check_entry(const struct peer_message_sender *sender,
                                           uint8_t type,
                                           struct span entry)
{
    switch (type) {
        case RAFT_COMMAND:
            return batch_check(entry) == BATCH_OK ? PEER_MESSAGE_OK : PEER_MESSAGE_BAD_ENTRY;
        case RAFT_BARRIER:
            return entry.len == BARRIER_LEN ? PEER_MESSAGE_OK : PEER_MESSAGE_BAD_ENTRY;
        default:
            /* Voters change only by epoch, R23 (configuration epochs), so any other list must not
             * reach libraft, which would adopt it. */
            return is_our_configuration(sender, entry) ? PEER_MESSAGE_OK
                                                       : PEER_MESSAGE_BAD_CONFIGURATION;
    }
}

enum peer_message_error peer_message_check_entries(const struct peer_message_sender *sender,
                                                   const uint8_t *bytes,
                                                   const struct peer_message *message)
{
    const uint8_t *heads = bytes + PEER_MESSAGE_PREAMBLE_LEN + ENTRIES_AT;
    const uint8_t *at = bytes + PEER_MESSAGE_PREAMBLE_LEN + message->header_len;
    uint64_t count = (message->header_len - APPEND_LEN) / ENTRY_LEN;
    for (uint64_t i = 0; i < count; i++) {
        const uint8_t *head = heads + ENTRY_LEN * i;
        struct span entry = span_of(at, bytes_le32(head + ENTRY_BYTES_AT));
        enum peer_message_error error = check_entry(sender, head[ENTRY_TYPE_AT], entry);
        if (error != PEER_MESSAGE_OK) {
            return error;
        }
        at += entry.len;
    }
    return PEER_MESSAGE_OK;
}
