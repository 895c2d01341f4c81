#include "fixture.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "server/core/state/records/record.h"

void fixture_apply(struct fixture *f, enum record_type type, const void *body)
{
    struct buf records = BUF_EMPTY;
    struct apply_result apply_result = {0};
    record_append(&records, type, body);
    f->index++;
    int count = state_apply(f->state, f->index, 1, 1000, buf_span(&records), &apply_result, 1);
    ensure(count == 1 && apply_result.error == 0);
    buf_close(&records);
}

static void keep_hint(void *ctx, const char *event, struct span key, const char *text)
{
    struct fixture *f = ctx;
    ensure(text[0] != '\0');
    f->hints++;
    snprintf(f->hint_event, sizeof f->hint_event, "%s", event);
    snprintf(f->hint_key, sizeof f->hint_key, "%.*s", (int)key.len, (const char *)key.data);
}

void fixture_init(struct fixture *f)
{
    *f = (struct fixture){.state = state_new()};
    static const struct coordinator_limits limits = {
        .consumer_session_timeout_ms = 45000,
        .consumer_heartbeat_interval_ms = 5000,
    };
    arena_init(&f->arena, SIZE_MAX);
    f->client_id = "client";
    f->ctx = (struct local_context){
        .state = f->state,
        .limits = &limits,
        .cluster_id = "cluster",
        .node_id = 1,
        .leader_id = 1,
        .has_caught_up = true,
        .listener = SPAN_LITERAL("PLAINTEXT"),
        .memo = &f->memo,
        .hint = keep_hint,
        .hint_ctx = f,
    };
}

void fixture_close(struct fixture *f)
{
    state_free(f->state);
    arena_close(&f->arena);
}

void fixture_node(struct fixture *f, uint64_t id, const char *listener)
{
    char host[32];
    snprintf(host, sizeof host, "host%d", (int)id);
    struct node_listener listeners[] = {{
        .name = span_from_cstr(listener == NULL ? "PLAINTEXT" : listener),
        .host = span_from_cstr(host),
        .port = FIXTURE_PORT,
    }};
    struct node node = {.rack = SPAN_LITERAL("rack"), .listeners = listeners, .listeners_count = 1};
    struct buf registration = BUF_EMPTY;
    node_encode_registration(&node, &registration);
    fixture_apply(f, RECORD_NODE,
                  &(struct record_node){.node = id, .registration = buf_span(&registration)});
    buf_close(&registration);
}

struct uuid fixture_uuid(uint8_t mark)
{
    struct uuid uuid;
    memset(uuid.bytes, mark, sizeof uuid.bytes);
    return uuid;
}

void fixture_topic(struct fixture *f, const char *name, int32_t partitions, uint8_t mark)
{
    fixture_apply(f, RECORD_TOPIC_CREATED,
                  &(struct record_topic_created){
                      .name = span_from_cstr(name),
                      .uuid = fixture_uuid(mark),
                      .partitions = partitions,
                  });
}

void fixture_commit(struct fixture *f, const char *topic, int32_t partition, int64_t offset)
{
    struct span group = SPAN_LITERAL("group");
    fixture_apply(f, RECORD_GROUP_CREATED, &(struct record_group_created){.name = group});
    struct record_offset row = {.partition = (uint64_t)partition,
                                .offset = offset,
                                .leader_epoch = -1,
                                .commit_ms = -1,
                                .metadata = SPAN_EMPTY};
    struct record_topic_offsets offsets = {
        .topic = state_topic(f->state, span_from_cstr(topic))->id,
        .offsets = &row,
        .offsets_count = 1,
    };
    fixture_apply(f, RECORD_OFFSETS,
                  &(struct record_offsets){
                      .group = state_group(f->state, group)->committed->id,
                      .generation = -1,
                      .retention_ms = -1,
                      .topics = &offsets,
                      .topics_count = 1,
                  });
}

void fixture_end(struct fixture *f, const char *topic, int32_t partition, int64_t offset)
{
    struct record_shard_end end = {.partition = (uint64_t)partition, .end = offset};
    fixture_apply(f, RECORD_ENDS_REPORTED,
                  &(struct record_ends_reported){
                      .topic = state_topic(f->state, span_from_cstr(topic))->id,
                      .shards = &end,
                      .shards_count = 1,
                  });
}

static const void *through_codec(struct fixture *f,
                                 const struct kafka_schema *schema,
                                 int16_t version,
                                 const void *message)
{
    struct buf bytes = BUF_EMPTY;
    codec_encode(schema, version, message, &bytes);
    struct reader reader = reader_of(arena_copy(&f->arena, buf_span(&bytes)));
    buf_close(&bytes);
    void *out = arena_alloc(&f->arena, schema->size);
    ensure(codec_decode(schema, version, &reader, &f->arena, out) == CODEC_OK);
    ensure(reader_left(&reader) == 0);
    return out;
}

/* Moves all state to other memory whenever a handler yields. The sanitizer then finds a pointer
 * that the handler has kept. Long work pauses more and more rarely. */
struct mover {
    struct yield yield;
    struct state *state;
};

static void move_facts(struct yield *yield)
{
    struct state *state = ((struct mover *)yield)->state;
    struct buf snapshot = BUF_EMPTY;
    void *frozen = state_freeze(state);
    state_encode(frozen, &snapshot);
    state_release(state, frozen);
    ensure(state_restore(state, buf_span(&snapshot)) == 0);
    yield->pause_at = yield->steps < 100 && snapshot.len < 4096 ? 0 : 8 * yield->steps;
    buf_close(&snapshot);
}

const void *fixture_call(struct fixture *f,
                         enum api_key api_key,
                         int16_t version,
                         const void *request)
{
    const struct api *api = api_find((int)api_key);
    ensure(local_serves((int16_t)api_key) && api_has_version(api, version));
    struct request req = {
        .api_key = (int16_t)api_key,
        .api_version = version,
        .body = through_codec(f, api->request(), version, request),
        .client_id = span_from_cstr(f->client_id),
        .client_host = SPAN_LITERAL("/127.0.0.1"),
        .principal = f->principal,
        .arena = &f->arena,
    };
    if (f->entropy != NULL) {
        memcpy(req.entropy, f->entropy, sizeof req.entropy);
    }
    struct mover mover = {{.pause = move_facts}, f->state};
    req.yield = &mover.yield;
    local_handle(&f->ctx, &req, &f->response);
    move_facts(&mover.yield);
    return f->response.response == NULL
               ? NULL
               : through_codec(f, api->response(), version, f->response.response);
}

void fixture_open_jobs(struct fixture *f)
{
    fixture_init(f);
    fixture_node(f, 1, NULL);
    fixture_topic(f, "jobs", 3, 7);
    fixture_commit(f, "jobs", 1, 40);
    fixture_commit(f, "jobs", 1, 12);
}
