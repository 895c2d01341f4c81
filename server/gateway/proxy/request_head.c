#include "server/gateway/proxy/request_head.h"

#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/api.h"
#include "server/gateway/proxy/limits.h"

enum { PRODUCE_WITH_TRANSACTIONS = 3, PRODUCE_FLEXIBLE = 9 };

static void skip_string(struct reader *reader)
{
    int16_t len = (int16_t)reader_be16(reader);
    reader_take(reader, len < 0 ? 0 : (size_t)len);
}

/* Returns false if the request is invalid regardless of any bytes that follow. */
static bool read_acks(struct reader *reader, struct request_head *head)
{
    skip_string(reader); /* client_id */
    if (head->version >= PRODUCE_FLEXIBLE) {
        uint32_t tags = reader_uvarint32(reader);
        if (tags > PROXY_HEAD_TAGS_MAX) {
            return false;
        }
        for (; tags > 0; tags--) {
            reader_uvarint32(reader); /* the tag */
            uint32_t size = reader_uvarint32(reader);
            reader_take(reader, size);
        }
        reader_span(reader); /* transactional_id */
    } else if (head->version >= PRODUCE_WITH_TRANSACTIONS) {
        skip_string(reader);
    }
    uint16_t acks = reader_be16(reader);
    head->has_response = acks != 0;
    return true;
}

enum request_head_status request_head_read(struct span bytes, size_t len, struct request_head *head)
{
    size_t limit = min(len, PROXY_HEAD_BYTES_MAX);
    struct reader reader = reader_of(span_of(bytes.data, min(bytes.len, limit)));
    head->key = (int16_t)reader_be16(&reader);
    head->version = (int16_t)reader_be16(&reader);
    head->correlation_id = (int32_t)reader_be32(&reader);
    head->has_response = true;
    if (head->key == API_Produce) {
        if (!read_acks(&reader, head)) {
            return REQUEST_HEAD_INVALID;
        }
    }
    if (!reader_is_failed(&reader)) {
        return REQUEST_HEAD_READ;
    }
    return bytes.len < limit ? REQUEST_HEAD_INCOMPLETE : REQUEST_HEAD_INVALID;
}
