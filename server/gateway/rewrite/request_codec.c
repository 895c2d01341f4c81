#include "server/gateway/rewrite/request_codec.h"

void request_codec_write(const struct request_codec *codec,
                         const void *request,
                         struct buf *frame,
                         struct yield *yield)
{
    size_t start = frame_begin_request(frame, codec->api, codec->version, codec->correlation_id,
                                       SPAN_LITERAL("roster-gateway"));
    codec_encode_yielding(codec->api->request(), codec->version, request, frame, yield);
    frame_end_response(frame, start);
}

enum codec_error request_codec_read(const struct request_codec *codec,
                                    struct span frame,
                                    struct arena *arena,
                                    const void **response,
                                    struct yield *yield)
{
    const struct kafka_schema *schema = codec->api->response();
    struct reader reader = reader_of(frame);
    int32_t correlation_id;
    reader_take(&reader, FRAME_PREFIX_BYTES);
    enum codec_error error =
        frame_read_response_header(&reader, codec->api, codec->version, &correlation_id);
    if (error != CODEC_OK || correlation_id != codec->correlation_id) {
        return CODEC_MALFORMED;
    }
    void *out = arena_alloc(arena, schema->size);
    error = codec_decode_large(schema, codec->version, &reader, arena, out, yield);
    if (error == CODEC_OK) {
        *response = out;
    }
    return error;
}
