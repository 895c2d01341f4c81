/* SaslHandshake (17) and SaslAuthenticate (36) where no login is due: the listener has no SASL, or
 * the client has logged in. server/auth/sasl_session.h takes them otherwise. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/kafka/local_handler.h"

void sasl_handshake_handle(const struct local_context *ctx,
                           const struct request *req,
                           struct local_response *out)
{
    struct sasl_handshake_response *response =
        codec_new(req->arena, sasl_handshake_response_schema(), 1);
    response->error_code = KAFKA_ILLEGAL_SASL_STATE;
    out->response = response;
    local_hint(ctx, "login_not_due", ctx->listener,
               "a client tried to log in, but this listener has no SASL, or the client has already "
               "logged in: compare its security.protocol with the listener's");
}

void sasl_authenticate_handle(const struct local_context *ctx,
                              const struct request *req,
                              struct local_response *out)
{
    struct sasl_authenticate_response *response =
        codec_new(req->arena, sasl_authenticate_response_schema(), 1);
    (void)ctx;
    response->error_code = KAFKA_ILLEGAL_SASL_STATE;
    response->error_message =
        SPAN_LITERAL("No SASL authentication is in progress on this connection.");
    out->response = response;
}
