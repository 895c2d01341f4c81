#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/clients/channel.h"
#include "tests/simulation/cluster/oracle/machine.h"

struct message *message_alloc(struct sim *sim, int16_t key, int16_t version, const char *client)
{
    struct message *message = calloc(1, sizeof *message);
    (void)sim;
    ensure(message != NULL);
    arena_init(&message->arena, SIZE_MAX);
    message->refs = 1;
    message->req.arena = &message->arena;
    message->req.api_key = key;
    message->req.api_version = version;
    message->req.client_id = arena_copy(&message->arena, span_from_cstr(client));
    return message;
}

/* Not inlined: the compiler cannot count references, and warns of a case that never happens. */
__attribute__((noinline)) void message_unref(struct message *message)
{
    if (--message->refs > 0) {
        return;
    }
    arena_close(&message->arena);
    buf_close(&message->bytes);
    buf_close(&message->encoded_response);
    free(message);
}

static struct span span_of_buf(const struct buf *buf)
{
    return buf->data == NULL ? SPAN_EMPTY : buf_span(buf);
}

static void *decode(struct sim *sim,
                    struct message *message,
                    const struct kafka_schema *schema,
                    struct span bytes,
                    const char *what)
{
    struct reader reader = reader_of(bytes);
    void *decoded = arena_alloc(&message->arena, schema->size);
    enum codec_error error =
        codec_decode(schema, message->req.api_version, &reader, &message->arena, decoded);
    if (error != CODEC_OK || reader_left(&reader) != 0) {
        sim_fail(sim, "a %s does not decode: %s", what, codec_error_name(error));
    }
    return decoded;
}

/* Internal requests have no wire format, but are encoded here like the others. */
static const struct api *api_of(const struct message *message)
{
    const struct api *api = api_find(message->req.api_key);
    return api != NULL ? api : shard_requests_find(message->req.api_key);
}

void message_set_request(struct sim *sim, struct message *message, const void *request)
{
    const struct kafka_schema *schema = api_of(message)->request();
    codec_encode(schema, message->req.api_version, request, &message->bytes);
    message->req.body = decode(sim, message, schema, span_of_buf(&message->bytes), "request");
}

void *message_round_trip(struct sim *sim,
                         struct message *message,
                         const void *response,
                         struct buf *bytes)
{
    const struct kafka_schema *schema = api_of(message)->response();
    codec_encode(schema, message->req.api_version, response, bytes);
    return decode(sim, message, schema, span_of_buf(bytes), "response");
}

void message_start(struct sim *sim, struct message *message, const struct machine *machine)
{
    message->state = MESSAGE_STARTED;
    message->refs++;
    message->started_ms = sim->now_ms;
    message->pauses_ms = machine->pauses_ms;
    message->next_all = sim->started;
    message->link_all = &sim->started;
    if (sim->started != NULL) {
        sim->started->link_all = &message->next_all;
    }
    sim->started = message;
    sim->requests++;
}

void message_unlink(struct message *message)
{
    if (message->link_all == NULL) {
        return;
    }
    *message->link_all = message->next_all;
    if (message->next_all != NULL) {
        message->next_all->link_all = message->link_all;
    }
    message->link_all = NULL;
}
