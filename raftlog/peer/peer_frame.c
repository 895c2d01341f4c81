#include "raftlog/peer/peer_frame.h"

#include <raft.h>
#include <string.h>

#include "rpc/base/minmax.h"

void peer_frame_reader_init(struct peer_frame_reader *reader,
                            uint64_t peer_id,
                            struct span configuration)
{
    *reader = (struct peer_frame_reader){.sender = {.id = peer_id, .configuration = configuration},
                                         .stage = PEER_FRAME_PREAMBLE,
                                         .held = BUF_EMPTY};
    log_snapshot_check_init(&reader->snapshot);
}

void peer_frame_reader_close(struct peer_frame_reader *reader)
{
    buf_close(&reader->held);
    log_snapshot_check_close(&reader->snapshot);
}

/* A message of this size, such as a snapshot, hands over its buffer instead of being copied. */
enum { MOVED_BYTES = 256 << 10 };

/* Appends the buffered message, which is now complete, to [out]. */
static void pass(struct peer_frame_reader *reader, struct buf *out)
{
    if (out->len == 0 && reader->held.len >= MOVED_BYTES) {
        buf_close(out);
        *out = reader->held;
        reader->held = BUF_EMPTY;
    } else {
        buf_append(out, reader->held.data, reader->held.len);
        reader->held.len = 0;
    }
    reader->stage = PEER_FRAME_PREAMBLE;
}

static void hold(struct peer_frame_reader *reader, size_t len, struct span *in)
{
    buf_append(&reader->held, in->data, len);
    *in = span_of(in->data + len, in->len - len);
}

/* Takes bytes from [in] until [len] of the message are held. False: there are not enough yet. */
static bool fill(struct peer_frame_reader *reader, size_t len, struct span *in)
{
    size_t missing = len - reader->held.len;
    hold(reader, min(missing, in->len), in);
    return reader->held.len == len;
}

static enum peer_message_error end_preamble(struct peer_frame_reader *reader)
{
    reader->stage = PEER_FRAME_HEADER;
    return peer_message_check_preamble(&reader->sender, reader->held.data, &reader->message);
}

static enum peer_message_error end_header(struct peer_frame_reader *reader, struct buf *out)
{
    enum peer_message_error error =
        peer_message_check_header(&reader->sender, reader->held.data, &reader->message);
    if (error != PEER_MESSAGE_OK) {
        return error;
    }
    if (reader->message.type == RAFT_IO_INSTALL_SNAPSHOT) {
        reader->stage = PEER_FRAME_SNAPSHOT;
        reader->snapshot_left = reader->message.snapshot_len;
        log_snapshot_check_close(&reader->snapshot); /* resets it for this snapshot */
    } else if (reader->message.entries_len > 0) {
        reader->stage = PEER_FRAME_ENTRIES;
    } else {
        pass(reader, out);
    }
    return PEER_MESSAGE_OK;
}

static enum peer_message_error end_entries(struct peer_frame_reader *reader, struct buf *out)
{
    enum peer_message_error error =
        peer_message_check_entries(&reader->sender, reader->held.data, &reader->message);
    if (error == PEER_MESSAGE_OK) {
        pass(reader, out);
    }
    return error;
}

/* Passes on all frames of a snapshot that are whole, and holds the one that is arriving. */
static enum peer_message_error feed_snapshot(struct peer_frame_reader *reader,
                                             struct span *in,
                                             struct buf *out)
{
    struct log_snapshot_check *check = &reader->snapshot;
    size_t n = (size_t)min(reader->snapshot_left, in->len);
    if (!log_snapshot_check_add(check, span_of(in->data, n))) {
        return PEER_MESSAGE_BAD_SNAPSHOT;
    }
    hold(reader, n, in);
    reader->snapshot_left -= n;

    if (check->has_header) {
        /* libraft allocates by the length in the message's header. So that is held back until the
         * snapshot's own header, which has a checksum, confirms it. */
        if (check->header.len != check->seen + reader->snapshot_left) {
            return PEER_MESSAGE_BAD_SNAPSHOT;
        }
        size_t unchecked = check->pending.len;
        size_t good = reader->held.len - unchecked;
        buf_append(out, reader->held.data, good);
        reader->held.len = unchecked;
        memmove(reader->held.data, reader->held.data + good, unchecked);
    }
    if (reader->snapshot_left == 0) {
        if (!log_snapshot_check_is_done(check)) {
            return PEER_MESSAGE_BAD_SNAPSHOT;
        }
        reader->stage = PEER_FRAME_PREAMBLE;
    }
    return PEER_MESSAGE_OK;
}

/* Takes one part of a message, or as much of it as there is. */
static enum peer_message_error feed_part(struct peer_frame_reader *reader,
                                         struct span *in,
                                         struct buf *out)
{
    size_t len = PEER_MESSAGE_PREAMBLE_LEN;
    switch (reader->stage) {
        case PEER_FRAME_PREAMBLE:
            if (fill(reader, len, in)) {
                return end_preamble(reader);
            }
            break;
        case PEER_FRAME_HEADER:
            len += reader->message.header_len;
            if (fill(reader, len, in)) {
                return end_header(reader, out);
            }
            break;
        case PEER_FRAME_ENTRIES:
            len += reader->message.header_len + reader->message.entries_len;
            if (fill(reader, len, in)) {
                return end_entries(reader, out);
            }
            break;
        case PEER_FRAME_SNAPSHOT:
            return feed_snapshot(reader, in, out);
    }
    return PEER_MESSAGE_OK;
}

enum peer_message_error peer_frame_feed(struct peer_frame_reader *reader,
                                        struct span in,
                                        struct buf *out)
{
    enum peer_message_error error = PEER_MESSAGE_OK;
    while (in.len > 0 && error == PEER_MESSAGE_OK) {
        error = feed_part(reader, &in, out);
    }
    return error;
}
