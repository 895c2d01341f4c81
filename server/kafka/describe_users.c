/* DescribeUserScramCredentials (50), v0: which users there are, and their mechanisms. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/repeated.h"
#include "server/core/state/security/user.h"
#include "server/kafka/local_handler.h"

enum { USER_STEPS = 4 };

/* This does not yield, so [user] stays valid. */
static void describe(struct arena *arena,
                     const struct user *user,
                     struct describe_users_response_result *result)
{
    int32_t count = user->credentials_count;
    result->user = arena_copy(arena, user->name);
    result->credential_infos = codec_new(arena, describe_users_response_credential_schema(), count);
    result->credential_infos_count = count;
    for (int32_t i = 0; i < count; i++) {
        result->credential_infos[i].mechanism = user->credentials[i].mechanism;
        result->credential_infos[i].iterations = user->credentials[i].rounds;
    }
}

static void describe_all(const struct local_context *ctx,
                         const struct request *req,
                         struct describe_users_response *response)
{
    int32_t max_count = (int32_t)user_count(ctx->state);
    uint64_t at = 0;
    response->results = arena_alloc(req->arena, (size_t)max_count * sizeof *response->results);

    /* Users may be added during a yield, so the array's size bounds the scan. */
    while (response->results_count < max_count) {
        const struct user *user = user_next(ctx->state, &at);
        if (user == NULL) {
            break;
        }
        struct describe_users_response_result *result =
            &response->results[response->results_count++];
        codec_set_defaults(describe_users_response_result_schema(), result);
        describe(req->arena, user, result);
        yield_steps(req->yield, USER_STEPS);
    }
}

static void describe_named(const struct local_context *ctx,
                           const struct request *req,
                           struct describe_users_response *response)
{
    const struct describe_users_request *request = req->body;
    int32_t count = request->users_count;
    struct span *names = arena_alloc(req->arena, (size_t)count * sizeof *names);
    for (int32_t i = 0; i < count; i++) {
        names[i] = request->users[i].name;
    }
    const uint8_t *is_repeated = repeated_names(req->arena, names, count);

    response->results = codec_new(req->arena, describe_users_response_result_schema(), count);
    response->results_count = count;
    for (int32_t i = 0; i < count; i++) {
        struct describe_users_response_result *result = &response->results[i];
        const struct user *user = user_find(ctx->state, names[i]);
        result->user = request->users[i].name;
        if (is_repeated[i]) {
            result->error_code = KAFKA_DUPLICATE_RESOURCE;
            result->error_message = SPAN_LITERAL("Duplicate user in the request.");
        } else if (user == NULL) {
            result->error_code = KAFKA_RESOURCE_NOT_FOUND;
            result->error_message = SPAN_LITERAL("User not found.");
        } else {
            describe(req->arena, user, result);
        }
        yield_steps(req->yield, USER_STEPS + (int64_t)names[i].len / YIELD_STEP_BYTES);
    }
}

void describe_users_handle(const struct local_context *ctx,
                           const struct request *req,
                           struct local_response *out)
{
    const struct describe_users_request *request = req->body;
    struct describe_users_response *response =
        codec_new(req->arena, describe_users_response_schema(), 1);
    out->response = response;
    out->needs_current_state = true;
    if (request->users_count > LIMIT_CHANGES) {
        response->error_code = KAFKA_INVALID_REQUEST;
        response->error_message = SPAN_LITERAL("Specify fewer users, or none to get all.");
    } else if (request->users_count > 0) {
        describe_named(ctx, req, response);
    } else {
        describe_all(ctx, req, response);
    }
}
