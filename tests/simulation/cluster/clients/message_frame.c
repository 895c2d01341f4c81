#include "tests/simulation/cluster/clients/message_frame.h"

#include <string.h>

#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/frame.h"

void message_frame(const struct message *message, struct buf *frame)
{
    const struct request *req = &message->req;
    bool is_flexible = api_is_flexible(api_find(req->api_key), req->api_version);
    size_t start = frame->len;
    buf_put_be32(frame, 0);
    buf_put_be16(frame, (uint16_t)req->api_key);
    buf_put_be16(frame, (uint16_t)req->api_version);
    buf_put_be32(frame, (uint32_t)message->correlation_id);
    buf_put_be16(frame, (uint16_t)req->client_id.len);
    buf_append(frame, req->client_id.data, req->client_id.len);
    if (is_flexible) {
        buf_put_u8(frame, 0);
    }
    if (message->bytes.len > 0) {
        buf_append(frame, message->bytes.data, message->bytes.len);
    }
    buf_set_be32(frame, start, (uint32_t)(frame->len - start - FRAME_PREFIX_BYTES));
}

void *message_read_response(struct sim *sim, struct message *message, struct reader *reader)
{
    const struct request *req = &message->req;
    const struct api *api = api_find(req->api_key);
    if (api_is_flexible(api, req->api_version) && reader_u8(reader) != 0) {
        sim_fail(sim, "a response's header has tagged fields");
    }
    struct span body = span_of(reader->at, reader_left(reader));
    bool is_made = message->state == MESSAGE_RESPONDED;
    if (is_made &&
        (body.len != message->encoded_response.len ||
         (body.len > 0 && memcmp(body.data, message->encoded_response.data, body.len) != 0))) {
        sim_fail(sim, "the response to API %d (%d) is not the one that its coordinator made",
                 req->api_key, message->correlation_id);
    }
    if (is_made) {
        return message->response;
    }
    if (coordinator_serves(req->api_key)) {
        sim_fail(sim, "API %d (%d) got a response, but from no coordinator", req->api_key,
                 message->correlation_id);
    }
    struct span copy = arena_copy(&message->arena, body);
    struct reader rest = reader_of(copy);
    void *decoded = arena_alloc(&message->arena, api->response()->size);
    enum codec_error error =
        codec_decode(api->response(), req->api_version, &rest, &message->arena, decoded);
    if (error != CODEC_OK || reader_left(&rest) != 0) {
        sim_fail(sim, "a response of API %d v%d does not decode: %s", req->api_key,
                 req->api_version, codec_error_name(error));
    }
    return decoded;
}
