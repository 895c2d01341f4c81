#include "server/gateway/upstream/line.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/gateway/upstream/proof.h"
#include "server/local/api_versions.h"

/* Each Kafka with topic ids has these versions. */
enum { API_VERSIONS_VERSION = 3, SASL_VERSION = 1 };

static int64_t now_of(const struct line *line)
{
    return (int64_t)uv_now(line->links->loop);
}

static void fail(struct line *line, enum trouble trouble, const char *what, struct span more)
{
    char detail[512];
    snprintf(detail, sizeof detail, "%s%.*s", what, (int)(more.len < 400 ? more.len : 400),
             more.len == 0 ? "" : (const char *)more.data);
    trouble_log(&line->links->hints, now_of(line), trouble, link_broker(line->link), detail);
    line->owner->failed(line, trouble);
}

static void send_own(struct line *line, enum api_key key, int16_t version, const void *request)
{
    const struct config *config = line->links->config;
    struct buf frame = BUF_EMPTY;
    line->own = (struct envelope){api_find((int)key), version, ++line->last_id};
    envelope_write(&line->own, request, &frame, NULL);
    int64_t ms = key == API_ApiVersions ? config->gateway_connect_ms : config->gateway_request_ms;
    link_send_frame(line->link, &frame, (struct link_reply){UPSTREAM_GREETING_BYTES, ms});
}

void line_probe(struct line *line)
{
    struct api_versions_request request = {.client_software_name = API_VERSIONS_GATEWAY,
                                           .client_software_version = SPAN_LITERAL("1")};
    send_own(line, API_ApiVersions, API_VERSIONS_VERSION, &request);
}

static void become_ready(struct line *line)
{
    line->is_ready = true;
    line->owner->ready(line);
}

/* ---- The login ---- */

static void on_stepped(void *ctx, enum proof_state state, struct span text)
{
    struct line *line = ctx;
    if (state == PROOF_SPEAKS) {
        send_own(line, API_SaslAuthenticate, SASL_VERSION,
                 &(struct sasl_authenticate_request){.auth_bytes = text});
    } else if (state == PROOF_FAILED) {
        fail(line, TROUBLE_LOGIN, "", text);
    } else {
        proof_free(line->proof);
        line->proof = NULL;
        become_ready(line);
    }
}

static void take_handshake(struct line *line, const struct sasl_handshake_response *response)
{
    if (response->error_code == KAFKA_NONE) {
        line->proof =
            proof_new(line->links->config, line->links->tls->doors->threads, on_stepped, line);
        proof_step(line->proof, SPAN_EMPTY);
    } else if (response->error_code == KAFKA_UNSUPPORTED_SASL_MECHANISM) {
        struct buf offered = BUF_EMPTY;
        for (int32_t i = 0; i < response->mechanisms_count; i++) {
            buf_put_u8(&offered, ' ');
            buf_append(&offered, response->mechanisms[i].data, response->mechanisms[i].len);
        }
        fail(line, TROUBLE_LOGIN, "the broker offers only these mechanisms:", buf_span(&offered));
        buf_close(&offered);
    } else {
        fail(line, TROUBLE_PROTOCOL, "the broker's listener has no logins", SPAN_EMPTY);
    }
}

/* To log in on a new line costs as much as to do it again on this one, and needs no more code. */
static void take_answer(struct line *line, const struct sasl_authenticate_response *response)
{
    int64_t lifetime_ms = response->session_lifetime_ms;
    if (response->error_code != KAFKA_NONE) {
        fail(line, TROUBLE_LOGIN, "Kafka refuses: ", response->error_message);
        return;
    }
    if (lifetime_ms > 0) {
        line->stale_ms = now_of(line) + lifetime_ms / 4 * 3;
    }
    proof_step(line->proof, response->auth_bytes);
}

static void take_versions(struct line *line, const struct api_versions_response *response)
{
    const struct config *config = line->links->config;
    if (response->error_code == KAFKA_POLICY_VIOLATION) {
        fail(line, TROUBLE_ROSTER, "this is a node of Roster, not a broker of Kafka", SPAN_EMPTY);
        return;
    }
    line->is_greeted = true;
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        const struct api_versions_response_api_key *row = &response->api_keys[i];
        const struct api *api = api_find(row->api_key);
        if (api != NULL) {
            line->versions.of[api->row].is_there = true;
            line->versions.of[api->row].min = row->min_version;
            line->versions.of[api->row].max = row->max_version;
        }
    }
    if (line->is_ready || !config->door[CONFIG_DOOR_KAFKA].has_sasl) {
        become_ready(line);
        return;
    }
    struct span mechanism = span_from_cstr(config_mechanism_name(config->gateway.mechanism));
    send_own(line, API_SaslHandshake, SASL_VERSION, &(struct sasl_handshake_request){mechanism});
}

/* ---- What the link tells ---- */

/* A broker that lacks the version of ApiVersions answers in version 0, with the error first. */
static bool is_too_old(const struct envelope *own, struct span frame)
{
    struct reader reader = reader_of(frame);
    reader_take(&reader, FRAME_PREFIX_BYTES + sizeof own->correlation_id);
    return reader_be16(&reader) == KAFKA_UNSUPPORTED_VERSION;
}

static void on_replied(void *ctx, struct buf *frame)
{
    struct line *line = ctx;
    struct envelope own = line->own;
    line->heard_ms = now_of(line);
    line->own.api = NULL;
    if (own.api == NULL) {
        line->owner->replied(line, frame);
        return;
    }
    struct arena arena;
    const void *response;
    arena_init(&arena, 16 * UPSTREAM_GREETING_BYTES);
    if (is_too_old(&own, buf_span(frame))) {
        fail(line, TROUBLE_VERSION, "the broker is too old for ", span_from_cstr(own.api->name));
    } else if (envelope_read(&own, buf_span(frame), &arena, &response, NULL) != CODEC_OK) {
        fail(line, TROUBLE_PROTOCOL, "this is no reply to ", span_from_cstr(own.api->name));
    } else if (own.api->key == API_ApiVersions) {
        take_versions(line, response);
    } else if (own.api->key == API_SaslHandshake) {
        take_handshake(line, response);
    } else {
        take_answer(line, response);
    }
    arena_close(&arena);
}

static void on_failed(void *ctx, enum trouble trouble)
{
    struct line *line = ctx;
    if (trouble == TROUBLE_CLOSED && !line_is_idle(line)) {
        fail(line, trouble, "the broker has hung up in place of a reply", SPAN_EMPTY);
    } else {
        line->owner->failed(line, trouble);
    }
}

struct line *line_new(struct links *links,
                      const struct endpoint *broker,
                      const struct line_owner *owner,
                      void *ctx)
{
    static const struct link_owner of_link = {.replied = on_replied, .failed = on_failed};
    struct line *line = malloc(sizeof *line);
    ensure(line != NULL);
    *line = (struct line){.links = links, .owner = owner, .ctx = ctx, .stale_ms = INT64_MAX};
    line->link = link_new(links, broker, &of_link, line);
    line_probe(line);
    return line;
}

void line_free(struct line *line)
{
    if (line->proof != NULL) {
        proof_free(line->proof);
    }
    link_free(line->link);
    free(line);
}

bool line_is_idle(const struct line *line)
{
    return line->is_ready && link_awaited(line->link) == 0;
}

void line_send(struct line *line, struct buf *frame, int64_t timeout_ms)
{
    size_t bytes_max = (size_t)line->links->config->gateway_response_bytes_max;
    link_send_frame(line->link, frame, (struct link_reply){bytes_max, timeout_ms});
}
