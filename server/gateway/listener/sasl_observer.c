#include "server/gateway/listener/sasl_observer.h"

#include <jansson.h>

#include "rpc/kafka/errors.h"
#include "rpc/kafka/frame.h"
#include "server/auth/base64.h"
#include "server/auth/limits.h"
#include "server/auth/sasl_parse.h"
#include "server/core/state/security/user.h"

enum { AUTHENTICATE_WITH_LIFETIME = 1, TAGS_MAX = 16 };

void sasl_observer_close(struct sasl_observer *observer)
{
    buf_close(&observer->name);
    buf_close(&observer->bearer);
    buf_close(&observer->claim);
}

/* ---- User names ---- */

/* The broker has verified the signature. It trims names, so padded ones are not accepted here. */
static void name_from_token(struct span token, const char *claim, struct buf *name)
{
    struct buf text = BUF_EMPTY;
    struct buf payload = BUF_EMPTY;
    sasl_parse_field(&token, '.');
    struct span part = sasl_parse_field(&token, '.');
    bool has_three_parts = !span_is_null(sasl_parse_field(&token, '.')) && span_is_null(token);
    for (size_t i = 0; i < part.len; i++) {
        buf_put_u8(&text, part.data[i] == '-' ? '+' : part.data[i] == '_' ? '/' : part.data[i]);
    }
    while (text.len % 4 != 0) {
        buf_put_u8(&text, '=');
    }
    if (has_three_parts && text.len > 0 && base64_read(&payload, buf_span(&text))) {
        json_t *all = json_loadb((char *)payload.data, payload.len, JSON_REJECT_DUPLICATES, NULL);
        const json_t *value = json_object_get(all, claim);
        buf_append(name, json_string_value(value), json_string_length(value));
        json_decref(all);
    }
    if (name->len > 0 && (name->data[0] == ' ' || name->data[name->len - 1] == ' ')) {
        name->len = 0;
    }
    buf_close(&text);
    buf_close(&payload);
}

/* With a delegation token the name is the token id, while the principal is the token's owner. */
static bool has_delegation_token(struct span attributes)
{
    while (!span_is_null(attributes)) {
        struct span one = sasl_parse_field(&attributes, ',');
        if (sasl_parse_prefix(&one, "tokenauth=") && !span_equal(one, SPAN_LITERAL("false"))) {
            return true;
        }
    }
    return false;
}

static void parse_name(struct sasl_observer *observer, struct span message)
{
    struct buf *name = &observer->name;
    struct buf authzid = BUF_EMPTY;
    struct login_credentials claim;
    name->len = 0;
    if (observer->mechanism == CONFIG_PLAIN) {
        if (sasl_parse_plain(message, &claim) == NULL) {
            buf_append(name, claim.name.data, claim.name.len);
        }
    } else if (observer->mechanism == CONFIG_OAUTHBEARER) {
        if (sasl_parse_bearer(message, &claim, &authzid) == NULL &&
            claim.secret.len <= LOGIN_TOKEN_BYTES) {
            name_from_token(claim.secret, (const char *)observer->claim.data, name);
        }
    } else if (sasl_parse_header(&message, &authzid) == NULL) {
        struct span user = sasl_parse_field(&message, ',');
        if (!sasl_parse_prefix(&user, "n=") || !sasl_parse_name(user, name) ||
            has_delegation_token(message)) {
            name->len = 0;
        }
    }
    bool is_other = authzid.len > 0 && !span_equal(buf_span(&authzid), buf_span(name));
    if (is_other || !user_name_is_legal(buf_span(name))) {
        name->len = 0;
    }
    buf_close(&authzid);
}

/* ---- Frames ---- */

static struct reader content_of(struct span frame)
{
    struct reader reader = reader_of(frame);
    reader_take(&reader, FRAME_PREFIX_BYTES);
    return reader;
}

static struct span read_sized(struct reader *reader, int64_t len)
{
    const uint8_t *bytes = reader_take(reader, len < 0 ? 0 : (size_t)len);
    return bytes == NULL || len < 0 ? SPAN_EMPTY : span_of(bytes, (size_t)len);
}

static bool is_flexible(const struct sasl_observer *observer)
{
    return api_is_flexible(api_find(API_SaslAuthenticate), observer->version);
}

static struct span read_message(const struct sasl_observer *observer, struct reader *reader)
{
    return read_sized(reader, is_flexible(observer) ? (int64_t)reader_uvarint32(reader) - 1
                                                    : (int32_t)reader_be32(reader));
}

/* ---- Requests ---- */

static enum sasl_observer_action reject(struct sasl_observer *observer, const char *why)
{
    observer->state = SASL_OBSERVER_REJECTED;
    observer->why = why;
    return SASL_OBSERVER_CLOSE;
}

static void offer_mechanisms(const struct sasl_observer *observer,
                             unsigned mechanisms,
                             struct buf *response)
{
    size_t start = frame_begin_response(response, api_find(API_SaslHandshake), observer->version,
                                        observer->correlation_id);
    buf_put_be16(response, KAFKA_UNSUPPORTED_SASL_MECHANISM);
    buf_put_be32(response, (uint32_t)__builtin_popcount(mechanisms));
    for (enum config_mechanism each = 0; each < CONFIG_MECHANISMS; each++) {
        const char *name = config_mechanism_name(each);
        if ((mechanisms >> each & 1) != 0) {
            buf_put_be16(response, (uint16_t)strlen(name));
            buf_append(response, name, strlen(name));
        }
    }
    frame_end_response(response, start);
}

static enum sasl_observer_action on_handshake(struct sasl_observer *observer,
                                              unsigned mechanisms,
                                              struct reader *body,
                                              struct buf *response)
{
    struct span wanted = read_sized(body, (int16_t)reader_be16(body));
    for (enum config_mechanism each = 0; each < CONFIG_MECHANISMS; each++) {
        if ((mechanisms >> each & 1) != 0 &&
            span_equal(wanted, span_from_cstr(config_mechanism_name(each)))) {
            observer->state = SASL_OBSERVER_HANDSHAKING;
            observer->mechanism = each;
            observer->is_bare = observer->version == 0;
            observer->messages = 0;
            return SASL_OBSERVER_RELAY;
        }
    }
    reject(observer, "mechanism");
    offer_mechanisms(observer, mechanisms, response);
    return SASL_OBSERVER_RESPOND;
}

static enum sasl_observer_action on_message(struct sasl_observer *observer,
                                            const struct sasl_observer_config *rules,
                                            struct span message)
{
    if (++observer->messages > 2) { /* no mechanism has more */
        return reject(observer, "too-many-messages");
    }
    if (observer->messages == 1 && observer->mechanism == CONFIG_OAUTHBEARER) {
        observer->name.len = observer->bearer.len = observer->claim.len = 0;
        buf_append(&observer->bearer, message.data, message.len);
        buf_append(&observer->claim, rules->name_claim, strlen(rules->name_claim) + 1);
    } else if (observer->messages == 1) {
        parse_name(observer, message);
    }
    return SASL_OBSERVER_RELAY;
}

enum sasl_observer_action sasl_observer_request(struct sasl_observer *observer,
                                                const struct sasl_observer_config *rules,
                                                struct span frame,
                                                int64_t now_ms,
                                                struct buf *response)
{
    struct reader reader = content_of(frame);
    enum sasl_observer_state state = observer->state;
    if (state == SASL_OBSERVER_EXCHANGING && observer->is_bare) {
        return on_message(observer, rules, read_sized(&reader, (int64_t)reader_left(&reader)));
    }
    struct request_header header = {.api_key = -1};
    const struct api *api;
    bool is_read = frame_read_header(&reader, &header, &api) == CODEC_OK;
    observer->version = header.api_version;
    observer->correlation_id = header.correlation_id;
    if (header.api_key == API_SaslHandshake) {
        return is_read && (state == SASL_OBSERVER_NEW || state == SASL_OBSERVER_ACCEPTED)
                   ? on_handshake(observer, rules->mechanisms, &reader, response)
                   : reject(observer, "out-of-order");
    }
    if (header.api_key == API_SaslAuthenticate) {
        struct span message = read_message(observer, &reader);
        return is_read && state == SASL_OBSERVER_EXCHANGING && !reader_is_failed(&reader)
                   ? on_message(observer, rules, message)
                   : reject(observer, "out-of-order");
    }
    if (state == SASL_OBSERVER_ACCEPTED) {
        return now_ms < observer->ends_ms ? SASL_OBSERVER_OTHER : reject(observer, "session-ended");
    }
    return state == SASL_OBSERVER_NEW && header.api_key == API_ApiVersions
               ? SASL_OBSERVER_OTHER
               : reject(observer, "no-login");
}

/* ---- Responses ---- */

/* A broker rejects a token by first sending a non-empty message without an error code. */
static bool is_final_message(const struct sasl_observer *observer, struct span message)
{
    if (observer->mechanism == CONFIG_PLAIN || observer->mechanism == CONFIG_OAUTHBEARER) {
        return observer->messages == 1 && message.len == 0;
    }
    return observer->messages == 2 && sasl_parse_prefix(&message, "v=");
}

static bool read_head(const struct sasl_observer *observer, struct reader *reader, bool has_tags)
{
    bool is_ours = (int32_t)reader_be32(reader) == observer->correlation_id;
    uint32_t tags = has_tags ? reader_uvarint32(reader) : 0;
    for (uint32_t i = 0; i < tags && i < TAGS_MAX; i++) {
        reader_uvarint32(reader);
        reader_take(reader, reader_uvarint32(reader));
    }
    return is_ours && tags <= TAGS_MAX && reader_be16(reader) == 0 && !reader_is_failed(reader);
}

void sasl_observer_response(struct sasl_observer *observer, struct span frame, int64_t now_ms)
{
    struct reader reader = content_of(frame);
    if (observer->state == SASL_OBSERVER_HANDSHAKING) {
        observer->state =
            read_head(observer, &reader, false) ? SASL_OBSERVER_EXCHANGING : SASL_OBSERVER_REJECTED;
        return;
    }
    bool ok = observer->state == SASL_OBSERVER_EXCHANGING;
    struct span message;
    int64_t lifetime_ms = 0;
    if (observer->is_bare) {
        message = read_sized(&reader, (int64_t)reader_left(&reader));
    } else {
        ok &= read_head(observer, &reader, is_flexible(observer));
        read_sized(&reader, is_flexible(observer) ? (int64_t)reader_uvarint32(&reader) - 1
                                                  : (int16_t)reader_be16(&reader));
        message = read_message(observer, &reader);
        if (observer->version >= AUTHENTICATE_WITH_LIFETIME) {
            lifetime_ms = (int64_t)reader_be64(&reader);
        }
    }
    if (!ok || reader_is_failed(&reader)) {
        observer->state = SASL_OBSERVER_REJECTED;
    } else if (is_final_message(observer, message)) {
        if (observer->mechanism == CONFIG_OAUTHBEARER) {
            parse_name(observer, buf_span(&observer->bearer));
            buf_close(&observer->bearer);
        }
        observer->state = SASL_OBSERVER_ACCEPTED;
        bool has_end = lifetime_ms > 0 && lifetime_ms < INT64_MAX - now_ms;
        observer->ends_ms = has_end ? now_ms + lifetime_ms : INT64_MAX;
    }
}
