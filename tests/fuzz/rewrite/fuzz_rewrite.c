/* Fuzzes request and response rewriting. The input is a flags byte, a request length byte, the
 * request without its prefix, and the response after its correlation id. Every message that the
 * gateway builds must decode. */
#include "rpc/base/ensure.h"
#include "tests/unit/server/gateway/rewrite/rewrite_fixture.h"

static void check_metadata(struct rewrite_fixture *fixture)
{
    const struct rewrite *a = &fixture->rewrite;
    struct metadata_response response;
    int32_t correlation_id;
    struct reader reader = reader_of(buf_span(&a->out));
    ensure(reader_be32(&reader) == a->out.len - FRAME_PREFIX_BYTES);
    ensure(frame_read_response_header(&reader, a->api, a->req.api_version, &correlation_id) ==
           CODEC_OK);
    ensure(codec_decode_trusted(metadata_response_schema(), a->req.api_version, &reader, a->arena,
                                &response) == CODEC_OK);
    for (int32_t i = 0; i < response.brokers_count; i++) {
        ensure(span_equal(response.brokers[i].host, SPAN_LITERAL("host1")) ||
               span_equal(response.brokers[i].host, SPAN_LITERAL("host2")));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct rewrite_fixture fixture;
    struct reader reader = reader_of(span_of(data, size));
    uint8_t switches = reader_u8(&reader);
    size_t len = reader_u8(&reader);
    const uint8_t *request = reader_take(&reader, len);
    if (request == NULL) {
        return 0;
    }
    rewrite_fixture_init(&fixture);
    fixture.committed.arena.limit = 1 << 24;
    fixture.is_at_endpoint = (switches & 1) != 0;
    fixture.committed.ctx.has_caught_up = (switches & 2) == 0;
    buf_put_be32(&fixture.frame, (uint32_t)len);
    buf_append(&fixture.frame, request, len);
    if (rewrite_fixture_begin_frame(&fixture, buf_span(&fixture.frame)) == REWRITE_FORWARD) {
        buf_put_be32(&fixture.response, 0);
        buf_put_be32(&fixture.response, (uint32_t)fixture.rewrite.header.correlation_id);
        buf_append(&fixture.response, reader.at, reader_left(&reader));
        rewrite_fixture_end_frame(&fixture, buf_span(&fixture.response));
    }
    if (fixture.step == REWRITE_RESPOND && fixture.rewrite.header.api_key == API_Metadata) {
        check_metadata(&fixture);
    }
    rewrite_fixture_close(&fixture);
    return 0;
}
