#include "server/http/forward/envelope.h"

struct buf *envelope_begin(struct raftlog_channel *channel, enum envelope_type type, uint32_t id)
{
    struct buf *out = raftlog_channel_begin(channel);
    buf_put_u8(out, (uint8_t)type);
    buf_put_be32(out, id);
    return out;
}

void envelope_signal(struct raftlog_channel *channel, enum envelope_type type, uint32_t id)
{
    envelope_begin(channel, type, id);
    raftlog_channel_send(channel);
}

void envelope_encode(const struct envelope *envelope, struct buf *out)
{
    buf_put_span(out, envelope->port);
    buf_append(out, envelope->address.bytes, sizeof envelope->address.bytes);
    buf_put_span(out, envelope->user);
    buf_put_be64(out, envelope->grant.user);
    buf_put_be64(out, (uint64_t)envelope->grant.ends_ms);
    buf_put_be64(out, envelope->user_hash);
    buf_put_span(out, envelope->method);
    buf_put_span(out, envelope->target);
    buf_put_span(out, envelope->agent);
    buf_put_span(out, envelope->body);
}

bool envelope_decode(struct reader *in, struct envelope *envelope)
{
    envelope->port = reader_span(in);
    const uint8_t *address = reader_take(in, sizeof envelope->address.bytes);
    if (address == NULL) {
        return false;
    }
    memcpy(envelope->address.bytes, address, sizeof envelope->address.bytes);
    envelope->user = reader_span(in);
    envelope->grant.user = reader_be64(in);
    envelope->grant.ends_ms = (int64_t)reader_be64(in);
    envelope->user_hash = reader_be64(in);
    envelope->method = reader_span(in);
    envelope->target = reader_span(in);
    envelope->agent = reader_span(in);
    envelope->body = reader_span(in);
    return !reader_is_failed(in);
}
