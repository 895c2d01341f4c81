/* Builds and sends responses. Each request gets exactly one, allocated in its arena. */
#ifndef SERVER_CORE_REQUEST_RESPONSE_H
#define SERVER_CORE_REQUEST_RESPONSE_H

#include "rpc/kafka/schema.h"
#include "server/core/request/request.h"

struct coordinator;

/* Allocates a response with the schema's defaults. */
void *response_new(struct request *req, const struct kafka_schema *schema);

/* Allocates [count] array elements with their defaults. May yield in a response_builder_fn. */
void *response_elements(struct request *req, const struct kafka_schema *schema, int32_t count);

/* Completes the request and releases its reservation. */
void response_send(struct coordinator *c, struct request *req, const void *response);
/* Responds with the result of [build], which the server schedules as a coroutine. */
void response_build(struct coordinator *c, struct request *req, response_builder_fn *build);
/* Runs [prepare] in the same way, and then dispatches the request again instead of responding. This
 * lets a write decide in a coroutine. [prepare] keeps its result in the request, and returns NULL.
 */
void response_prepare(struct coordinator *c, struct request *req, response_builder_fn *prepare);
/* Completes either of these with its result. NULL: the server has cancelled the build. */
void response_built(struct coordinator *c, struct request *req, const void *response);
/* Sends a response with one result per request item. It must not point into the state, because the
 * server may yield while it encodes a large one. */
void response_items(struct coordinator *c, struct request *req, const void *response);
/* Like response_items(), but after two Raft heartbeats. By then the followers have usually applied
 * the change, so the client sees it on any node. */
void response_send_after_propagation(struct coordinator *c,
                                     struct request *req,
                                     const void *response);
/* Sends those of these responses that are due by [until_ms]. */
void response_send_propagated(struct coordinator *c, int64_t until_ms);
/* Responds with success, for APIs whose response has only an error code. */
void respond_ok(struct coordinator *c, struct request *req);
/* Fails the whole request. Handlers call request_reject() instead, because fencing errors need a
 * read barrier. */
void response_send_error(struct coordinator *c, struct request *req, int16_t error);
/* Redirects a request that was delayed when this node lost leadership. */
void respond_deposed(struct coordinator *c, struct request *req);
/* Fails a request whose proposal was not applied in time: R11 (deadlines). */
void respond_timed_out(struct coordinator *c, struct request *req);

/* Whether this error makes a member give up its membership or its partitions. */
bool response_is_fencing_error(int16_t error);
/* The error for a request while this node is not serving: R20 (follower responses). */
int16_t response_error_of_role(const struct coordinator *c, const struct request *req);

/* Counts and logs that the response to a read would be larger than LIMIT_RESPONSE_BYTES. */
void response_log_too_large(struct coordinator *c, const struct request *req, const char *api);

/* The error code and message for a request, or for one of its items. */
struct request_error {
    int16_t error;    /* KAFKA_NONE: success */
    struct span text; /* may be null */
};
#define REQUEST_ERROR_NONE ((struct request_error){.error = 0})

/* Format a message in the request's arena, truncated to 500 bytes. */
struct request_error response_format_error(struct request *req,
                                           int16_t error,
                                           const char *format,
                                           ...) __attribute__((format(printf, 3, 4)));
struct span response_text(struct request *req, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The ending of a regular noun that follows [count]: "" or "s". */
static inline const char *response_plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

/* The arguments for "%.*s" that print at most 64 bytes of a span. */
#define RESPONSE_SPAN(s) ((int)((s).len < 64 ? (s).len : 64)), (const char *)(s).data

#endif
