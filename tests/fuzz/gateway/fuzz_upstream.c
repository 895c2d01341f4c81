/* What the gateway's own client reads of a broker. The first byte says what the rest is:
 *
 *   s          a challenge of SCRAM
 *   any other  an API's key; then come its version, and a response with its prefix */
#include "rpc/base/ensure.h"
#include "server/gateway/client/response_errors.h"
#include "server/gateway/client/scram_client.h"
#include "server/gateway/rewrite/request_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Verification must fail for a server that lacks the password. */
static void try_challenge(struct span challenge)
{
    struct scram_client client;
    struct buf messages = BUF_EMPTY;
    scram_client_init(&client, USER_SHA_256, SPAN_LITERAL("abc"));
    scram_client_first(&client, SPAN_LITERAL("a,b=c"), &messages);
    scram_client_final(&client, challenge, SPAN_LITERAL("secret"), &messages);
    ensure(!scram_client_verify(&client, challenge) && !scram_client_verify(&client, SPAN_NULL));
    scram_client_close(&client);
    buf_close(&messages);
}

static void try_respond(const struct api *api, int16_t version, struct span frame)
{
    struct request_codec codec = {api, version, 1};
    struct response_errors errors = {0};
    struct arena arena;
    const void *response = NULL;
    arena_init(&arena, 1 << 20);
    enum codec_error error = request_codec_read(&codec, frame, &arena, &response, NULL);
    ensure((error == CODEC_OK) == (response != NULL));
    if (response != NULL) {
        response_errors_collect(&errors, api->response(), response, NULL);
    }
    arena_close(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct api *api = size < 2 ? NULL : api_find(data[0]);
    if (size > 0 && data[0] == 's') {
        try_challenge(span_of(data + 1, size - 1));
    } else if (api != NULL && api_has_version(api, data[1])) {
        try_respond(api, data[1], span_of(data + 2, size - 2));
    }
    return 0;
}
