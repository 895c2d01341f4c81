#include "server/core/request/response.h"

#include <stdarg.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/authorize.h"
#include "server/core/request/coordinator_private.h"

enum { TEXT_BYTES = 500 };

void *response_new(struct request *req, const struct kafka_schema *schema)
{
    void *response = arena_alloc(req->arena, schema->size);
    codec_set_defaults(schema, response);
    return response;
}

void *response_elements(struct request *req, const struct kafka_schema *schema, int32_t count)
{
    return codec_new_yielding(req->arena, schema, count, req->yield);
}

void response_log_too_large(struct coordinator *c, const struct request *req, const char *api)
{
    c->counters.limit_response_bytes++;
    effects_log(&c->effects, EFFECT_WARN,
                "response_rejected api=%s limit_bytes=%d client_id=%s host=%s", api,
                LIMIT_RESPONSE_BYTES, effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host));
}

static struct span print(struct request *req, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));

static struct span print(struct request *req, const char *format, va_list args)
{
    char text[TEXT_BYTES + 1];
    int len = vsnprintf(text, sizeof text, format, args);
    ensure(len >= 0);
    return arena_copy(req->arena, span_of(text, (size_t)min(len, TEXT_BYTES)));
}

struct span response_text(struct request *req, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    struct span text = print(req, format, args);
    va_end(args);
    return text;
}

struct request_error response_format_error(struct request *req,
                                           int16_t error,
                                           const char *format,
                                           ...)
{
    va_list args;
    va_start(args, format);
    struct request_error failure = {.error = error, .text = print(req, format, args)};
    va_end(args);
    return failure;
}

void response_send(struct coordinator *c, struct request *req, const void *response)
{
    ensure(c->delayed > 0 && req->link == NULL && req->session == NULL);
    c->delayed--;
    reservation_release(&c->reservations, &req->reserved);
    effects_response(&c->effects, req, response);
}

void response_build(struct coordinator *c, struct request *req, response_builder_fn *build)
{
    if (req->is_sliced) {
        req->deferred.build = build;
        effects_build_response(&c->effects, req);
    } else {
        const void *response = build(c, req);
        response_built(c, req, response);
    }
}

void response_prepare(struct coordinator *c, struct request *req, response_builder_fn *prepare)
{
    req->deferred.is_preparation = true;
    response_build(c, req, prepare);
}

void response_built(struct coordinator *c, struct request *req, const void *response)
{
    req->yield = NULL;
    request_unpin(c, req);
    if (req->deferred.is_preparation) {
        req->deferred.is_preparation = false;
        request_dispatch(c, req);
    } else {
        response_send(c, req, response);
    }
}

static const void *take_response(struct coordinator *c, struct request *req)
{
    (void)c;
    return req->deferred.response;
}

void response_items(struct coordinator *c, struct request *req, const void *response)
{
    if (req->is_large) {
        /* There is nothing left to build, but the server's coroutine also does the encoding. */
        req->deferred.response = response;
        response_build(c, req, take_response);
    } else {
        response_send(c, req, response);
    }
}

void response_send_after_propagation(struct coordinator *c,
                                     struct request *req,
                                     const void *response)
{
    req->deferred.response = response;
    req->deadline_ms = c->now_ms + c->limits.propagation_ms;
    request_list_push(&c->propagating, req);
}

void response_send_propagated(struct coordinator *c, int64_t until_ms)
{
    while (c->propagating.first != NULL && c->propagating.first->deadline_ms <= until_ms) {
        struct request *req = request_list_pop(&c->propagating);
        ready_response(c, req, req->deferred.response);
    }
}

void respond_ok(struct coordinator *c, struct request *req)
{
    response_send(c, req, req->handler->error(req, KAFKA_NONE));
}

static const void *make_error(struct coordinator *c, struct request *req)
{
    (void)c;
    return req->handler->error(req, req->deferred.error);
}

void response_send_error(struct coordinator *c, struct request *req, int16_t error)
{
    ensure(req != c->unconfirmed || !response_is_fencing_error(error)); /* see request_reject() */
    /* Such a client would not look for the leader after the error (handlers.def). */
    req->drops_connection =
        req->handler->target == SENT_TO_ANY_NODE && error == KAFKA_NOT_CONTROLLER;
    if (req->is_large) {
        req->deferred.error = error;
        response_build(c, req, make_error);
    } else {
        response_send(c, req, req->handler->error(req, error));
    }
}

/* ---- Error selection ---- */

bool response_is_fencing_error(int16_t error)
{
    switch (error) {
        case KAFKA_ILLEGAL_GENERATION:
        case KAFKA_UNKNOWN_MEMBER_ID:
        case KAFKA_GROUP_ID_NOT_FOUND:
        case KAFKA_FENCED_INSTANCE_ID:
        case KAFKA_FENCED_MEMBER_EPOCH:
        case KAFKA_UNRELEASED_INSTANCE_ID:
        case KAFKA_STALE_MEMBER_EPOCH:
            return true;
        default:
            return false;
    }
}

int16_t response_error_of_role(const struct coordinator *c, const struct request *req)
{
    const struct request_handler *handler = req->handler;
    if (handler->target == SENT_TO_CONTROLLER || handler->target == SENT_TO_ANY_NODE) {
        return KAFKA_NOT_CONTROLLER;
    }

    if (c->role == ROLE_LOADING && !c->is_stopping) {
        /* R27 (authorization): success needs the permission. But the ACLs may be stale, so a
         * client without it is made to retry. */
        if (handler->loading == KAFKA_NONE && !authorize_allows_api(c, req)) {
            return KAFKA_NOT_COORDINATOR;
        }
        return handler->loading;
    }

    bool knows_other = c->leader_id != 0 && c->leader_id != c->node_id;
    if (handler->target == SENT_TO_EVERY_NODE) {
        /* The client merges the responses of all nodes, so a follower returns an empty list.
         * Without a leader, that would wrongly suggest that there are no groups. */
        return knows_other ? KAFKA_NONE : KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    bool is_leaderless = c->role == ROLE_FOLLOWING && c->leader_id == 0;
    return is_leaderless ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NOT_COORDINATOR;
}

void respond_deposed(struct coordinator *c, struct request *req)
{
    static const int16_t errors[] = {
        [SENT_TO_COORDINATOR] = KAFKA_NOT_COORDINATOR, /* triggers rediscovery */
        [SENT_TO_CONTROLLER] = KAFKA_NOT_CONTROLLER,
        [SENT_TO_EVERY_NODE] = KAFKA_COORDINATOR_NOT_AVAILABLE, /* not an empty list, as above */
        [SENT_TO_ANY_NODE] = KAFKA_NOT_CONTROLLER,
    };
    response_send_error(c, req, errors[req->handler->target]);
}

void respond_timed_out(struct coordinator *c, struct request *req)
{
    c->counters.proposals_timed_out++;
    response_send_error(c, req, req->handler->timeout);
}
