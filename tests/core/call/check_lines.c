/* A call with many changes leaves its lines for the logs to later turns. */
#include <stdio.h>

#include "rpc/api.h"
#include "rpc/codec.h"
#include "rpc/ensure.h"
#include "server/core/call/internal.h"
#include "server/core/records/feature_level.h"
#include "server/core/records/record.h"
#include "tests/core/rig.h"

static struct rig rig;
static struct arena arena;
static int lines, replies;

static void on_reply(struct call *call, const void *response)
{
    (void)call;
    (void)response;
    replies++;
}

static void on_log(const char *line)
{
    lines += strstr(line, "_created ") != NULL;
}

static struct span name_of(int number)
{
    char text[200];
    snprintf(text, sizeof text, "%0120d", number);
    return arena_copy(&arena, span_from_cstr(text));
}

static struct call *begin(int16_t api_key, const void *request)
{
    struct buf records = BUF_EMPTY;
    rig_init(&rig, on_reply);
    rig.log = on_log;
    lines = replies = 0;
    record_append(&records, RECORD_FEATURE_LEVEL,
                  &(struct record_feature_level){FEATURE_LEVEL_ACCESS});
    struct applied level = {.index = ++rig.index, .term = 1, .records = buf_span(&records)};
    coordinator_apply(rig.core, &level, rig.now_ms);
    buf_close(&records);
    struct call *call = arena_alloc(&arena, sizeof *call);
    *call = (struct call){.api_key = api_key,
                          .api_version = 1,
                          .request = request,
                          .client_id = SPAN_LITERAL("c"),
                          .client_host = SPAN_LITERAL("/h"),
                          .arena = &arena,
                          .is_operator = true};
    return call;
}

/* [at_once]: so many lines are logged by the turn that applies the topics. */
static void check_topics(int count, int at_once)
{
    struct create_topics_request *request = codec_new(&arena, create_topics_request_schema(), 1);
    request->topics = codec_new(&arena, create_topics_request_topic_schema(), count);
    request->topics_count = count;
    for (int i = 0; i < count; i++) {
        request->topics[i].name = name_of(i);
        request->topics[i].num_partitions = request->topics[i].replication_factor = -1;
    }
    rig_request(&rig, begin(API_CreateTopics, request));
    rig_commit(&rig);
    ensure(lines == at_once);
    while (lines < count) {
        int before = lines;
        ensure(replies == 0);
        rig_tick(&rig, rig.now_ms + 1);
        ensure(lines > before && lines <= before + LIMIT_SLICE_LINES);
    }
    ensure(replies == 1);
    rig_close(&rig);
}

/* The texts for a line would be among the effects, beside the proposal. */
static void check_acls(void)
{
    struct create_acls_request_acl acls[LIMIT_CHANGES];
    for (int i = 0; i < LIMIT_CHANGES; i++) {
        acls[i] = (struct create_acls_request_acl){
            ACL_TOPIC, name_of(i), ACL_LITERAL, SPAN_LITERAL("User:u"), SPAN_LITERAL("*"), ACL_READ,
            ACL_ALLOW};
    }
    struct create_acls_request request = {.creations = acls, .creations_count = LIMIT_CHANGES};
    struct call *call = begin(API_CreateAcls, &request);
    coordinator_request(rig.core, call, rig.now_ms);
    const struct effects *effects = coordinator_effects(rig.core);
    ensure(effects->first->kind == EFFECT_PROPOSE && effects->first->records.len > LIMIT_CHANGES);
    ensure(effects->arena.used < effects->first->records.len + 1000);
    rig_close(&rig);
}

int main(void)
{
    arena_init(&arena, SIZE_MAX);
    check_topics(LIMIT_SLICE_LINES, LIMIT_SLICE_LINES);
    check_topics(LIMIT_SLICE_LINES + 1, 0);
    check_acls();
    arena_close(&arena);
    return 0;
}
