#include "rpc/kafka/frame.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/limits.h"

enum frame_status frame_parse(struct span bytes, size_t size_max, struct frame *frame)
{
    *frame = (struct frame){.content = SPAN_NULL};
    if (bytes.len < FRAME_PREFIX_BYTES) {
        frame->missing = FRAME_PREFIX_BYTES - bytes.len;
        return FRAME_INCOMPLETE;
    }
    struct reader reader = reader_of(bytes);
    int32_t size = (int32_t)reader_be32(&reader);
    if (size <= 0 || (size_t)size > size_max) {
        return FRAME_INVALID;
    }
    frame->size = (size_t)size;
    if (reader_left(&reader) < frame->size) {
        frame->missing = frame->size - reader_left(&reader);
        return FRAME_INCOMPLETE;
    }
    frame->content = span_of(reader.at, frame->size);
    return FRAME_COMPLETE;
}

/* The client id has the older encoding in all versions, so the header can always be read. */
static struct span read_client_id(struct reader *reader)
{
    int16_t n = (int16_t)reader_be16(reader);
    if (n < -1) {
        reader_fail(reader);
    }
    if (n <= 0) {
        return SPAN_EMPTY;
    }
    const uint8_t *bytes = reader_take(reader, (size_t)n);
    return bytes == NULL ? SPAN_EMPTY : span_of(bytes, (size_t)n);
}

/* Skips the tagged fields of a request header, since this program knows none. */
static enum codec_error skip_tagged_section(struct reader *reader)
{
    uint32_t count = reader_uvarint32(reader);
    if (count > RPC_TAGGED_FIELDS_MAX) {
        return CODEC_LIMIT;
    }
    int64_t last = -1;
    for (; count > 0; count--) {
        uint32_t tag = reader_uvarint32(reader);
        uint32_t size = reader_uvarint32(reader);
        const uint8_t *value = reader_take(reader, size);
        if (value == NULL || tag <= last) { /* tags must ascend (KIP-482) */
            return CODEC_MALFORMED;
        }
        last = tag;
    }
    return reader_is_failed(reader) ? CODEC_MALFORMED : CODEC_OK;
}

enum codec_error frame_read_header(struct reader *reader,
                                   struct request_header *header,
                                   const struct api **api)
{
    *api = NULL;
    header->api_key = (int16_t)reader_be16(reader);
    header->api_version = (int16_t)reader_be16(reader);
    header->correlation_id = (int32_t)reader_be32(reader);
    header->client_id = SPAN_EMPTY;
    if (reader_is_failed(reader)) {
        return CODEC_MALFORMED;
    }
    *api = api_find(header->api_key);
    if (*api == NULL) {
        return CODEC_UNKNOWN_API;
    }
    header->client_id = read_client_id(reader);
    if (!api_has_version(*api, header->api_version)) {
        return CODEC_UNSUPPORTED_VERSION;
    }
    if (reader_is_failed(reader)) {
        return CODEC_MALFORMED;
    }
    if (!api_is_flexible(*api, header->api_version)) {
        return CODEC_OK;
    }
    return skip_tagged_section(reader);
}

/* ApiVersions is the exception, because a client that has tried too high a version must be able to
 * read the response (KIP-511). */
static bool response_header_has_tags(const struct api *api, int version)
{
    return api_is_flexible(api, version) && api->key != API_ApiVersions;
}

size_t frame_begin_response(struct buf *buf,
                            const struct api *api,
                            int version,
                            int32_t correlation_id)
{
    ensure(api_has_version(api, version));
    size_t start = buf->len;
    buf_put_be32(buf, 0); /* frame_end_response() sets the size */
    buf_put_be32(buf, (uint32_t)correlation_id);
    if (response_header_has_tags(api, version)) {
        buf_put_u8(buf, 0); /* no tagged fields */
    }
    return start;
}

void frame_end_response(struct buf *buf, size_t start)
{
    size_t size = buf->len - start - FRAME_PREFIX_BYTES;
    ensure(size <= INT32_MAX);
    buf_set_be32(buf, start, (uint32_t)size);
}

size_t frame_begin_request(struct buf *buf,
                           const struct api *api,
                           int version,
                           int32_t correlation_id,
                           struct span client_id)
{
    ensure(api_has_version(api, version) && client_id.len <= RPC_STRING_BYTES_MAX);
    size_t start = buf->len;
    buf_put_be32(buf, 0); /* frame_end_response() sets the size */
    buf_put_be16(buf, (uint16_t)api->key);
    buf_put_be16(buf, (uint16_t)version);
    buf_put_be32(buf, (uint32_t)correlation_id);
    buf_put_be16(buf, (uint16_t)client_id.len);
    buf_append(buf, client_id.data, client_id.len);
    if (api_is_flexible(api, version)) {
        buf_put_u8(buf, 0); /* no tagged fields */
    }
    return start;
}

enum codec_error frame_read_response_header(struct reader *reader,
                                            const struct api *api,
                                            int version,
                                            int32_t *correlation_id)
{
    *correlation_id = (int32_t)reader_be32(reader);
    if (response_header_has_tags(api, version)) {
        return skip_tagged_section(reader);
    }
    return reader_is_failed(reader) ? CODEC_MALFORMED : CODEC_OK;
}
