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

enum { BARRIER_LEN = 8 };       /* of the entry itself */
enum { CONFIGURATION_AT = 40 }; /* in the header of an InstallSnapshot */
enum { VOTE_FLAGS_ALL = 3 };    /* disrupt_leader and pre_vote */

static const char *const error_texts[] = {
    "ok",        "bad-type",          "bad-length",   "bad-number",     "bad-sender",
    "bad-entry", "bad-configuration", "bad-snapshot", "bad-tls-record",
};
static_assert(sizeof error_texts / sizeof *error_texts == PEER_MESSAGE_ERRORS, "one text each");

const char *peer_message_error_text(enum peer_message_error error)
{
    return error < PEER_MESSAGE_ERRORS ? error_texts[error] : "unknown";
}

/* A header begins with fields of 64 bits. */
static uint64_t field_at(const uint8_t *header, size_t position)
{
    return bytes_le64(header + position * sizeof(uint64_t));
}

/* Whether the first [count] fields are in the range of terms and indexes. */
static bool are_numbers(const uint8_t *header, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (field_at(header, i) > PEER_MESSAGE_NUMBER_MAX) {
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

static bool is_append_len(uint64_t len)
{
    if (len < APPEND_LEN) {
        return false;
    }
    uint64_t heads_len = len - APPEND_LEN;
    return heads_len % ENTRY_LEN == 0 && heads_len / ENTRY_LEN <= PEER_MESSAGE_ENTRIES_MAX;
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
            ok = is_append_len(len);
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

/* Terms never decrease along a log, and none is above the sender's. */
static bool is_valid_entry_head(const uint8_t *head, uint64_t previous_term, uint64_t sender_term)
{
    uint64_t term = bytes_le64(head);
    uint8_t type = head[ENTRY_TYPE_AT];
    uint32_t len = bytes_le32(head + ENTRY_BYTES_AT);
    bool is_term_valid = term > 0 && term >= previous_term && term <= sender_term;
    bool is_type_valid = type >= RAFT_COMMAND && type <= RAFT_CHANGE;
    bool is_len_valid = len > 0 && len % 8 == 0 && len <= PEER_MESSAGE_ENTRY_BYTES_MAX;
    return is_term_valid && is_type_valid && is_len_valid;
}

/* u64 term, previous index, previous term, leader's commit index, count; then for each entry u64
 * term, u8 type, 3 bytes, u32 length. */
static enum peer_message_error check_append(const uint8_t *header, struct peer_message *message)
{
    uint64_t term = field_at(header, 0);
    uint64_t previous_index = field_at(header, 1);
    uint64_t previous_term = field_at(header, 2);
    uint64_t count = field_at(header, 4);
    bool are_terms_valid = term > 0 && previous_term <= term;
    /* Only the position before the first entry has the term 0. */
    bool is_previous_valid = (previous_index == 0) == (previous_term == 0);
    if (!are_numbers(header, 4) || !are_terms_valid || !is_previous_valid) {
        return PEER_MESSAGE_BAD_NUMBER;
    }
    if (count > PEER_MESSAGE_ENTRIES_MAX || message->header_len != APPEND_LEN + ENTRY_LEN * count) {
        return PEER_MESSAGE_BAD_LENGTH;
    }

    for (uint64_t i = 0; i < count; i++) {
        const uint8_t *head = header + ENTRIES_AT + ENTRY_LEN * i;
        if (!is_valid_entry_head(head, previous_term, term)) {
            return PEER_MESSAGE_BAD_ENTRY;
        }
        /* Checked before this entry is added, since the last one may cross the limit. */
        if (message->entries_len >= PEER_MESSAGE_ENTRIES_BYTES_MAX) {
            return PEER_MESSAGE_BAD_LENGTH;
        }
        message->entries_len += bytes_le32(head + ENTRY_BYTES_AT);
        previous_term = bytes_le64(head);
    }
    return PEER_MESSAGE_OK;
}

/* u64 term, last index, last term, index of the configuration, length of the configuration; the
 * configuration; u64 length of the snapshot. */
static enum peer_message_error check_install(const struct peer_message_sender *sender,
                                             const uint8_t *header,
                                             struct peer_message *message)
{
    uint64_t term = field_at(header, 0);
    uint64_t last_index = field_at(header, 1);
    uint64_t last_term = field_at(header, 2);
    bool are_terms_valid = last_term > 0 && last_term <= term;
    if (!are_numbers(header, 4) || !are_terms_valid || last_index == 0) {
        return PEER_MESSAGE_BAD_NUMBER;
    }

    struct span configuration = span_of(header + CONFIGURATION_AT, sent_configuration_len(sender));
    if (field_at(header, 4) != configuration.len || !is_our_configuration(sender, configuration)) {
        return PEER_MESSAGE_BAD_CONFIGURATION;
    }

    message->snapshot_len = bytes_le64(configuration.data + configuration.len);
    if (message->snapshot_len < LOG_SNAPSHOT_HEADER_LEN ||
        message->snapshot_len > LOG_SNAPSHOT_BYTES_MAX) {
        return PEER_MESSAGE_BAD_LENGTH;
    }
    return PEER_MESSAGE_OK;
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
            if (field_at(header, 1) != sender->id) {
                return PEER_MESSAGE_BAD_SENDER;
            }
            ok = are_numbers(header, 4) && field_at(header, 4) <= VOTE_FLAGS_ALL;
            break;
        case RAFT_IO_REQUEST_VOTE_RESULT: /* term, and two booleans */
            ok = are_numbers(header, 1) && field_at(header, 1) <= 1 && field_at(header, 2) <= 1;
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
