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

/* Decodes base64url without padding (RFC 4648, section 5). */
static bool read_base64url(struct buf *out, struct span encoded)
{
    struct buf text = BUF_EMPTY;
    for (size_t i = 0; i < encoded.len; i++) {
        if (encoded.data[i] == '-') {
            buf_put_u8(&text, '+');
        } else if (encoded.data[i] == '_') {
            buf_put_u8(&text, '/');
        } else {
            buf_put_u8(&text, encoded.data[i]);
        }
    }
    while (text.len % 4 != 0) {
        buf_put_u8(&text, '=');
    }
    bool ok = base64_read(out, buf_span(&text));
    buf_close(&text);
    return ok;
}

static bool is_padded(struct span name)
{
    if (name.len == 0) {
        return false;
    }
    return name.data[0] == ' ' || name.data[name.len - 1] == ' ';
}

/* Reads a claim of a JWT, "HEADER.PAYLOAD.SIGNATURE". The broker has verified the signature. */
static void name_from_token(struct span token, const char *claim, struct buf *name)
{
    sasl_parse_field(&token, '.');
    struct span encoded = sasl_parse_field(&token, '.');
    struct span signature = sasl_parse_field(&token, '.');
    bool has_three_parts = !span_is_null(signature) && span_is_null(token);
    if (!has_three_parts || encoded.len == 0) {
        return;
    }

    struct buf payload = BUF_EMPTY;
    if (read_base64url(&payload, encoded)) {
        json_t *all = json_loadb((char *)payload.data, payload.len, JSON_REJECT_DUPLICATES, NULL);
        const json_t *value = json_object_get(all, claim);
        buf_append(name, json_string_value(value), json_string_length(value));
        json_decref(all);
    }
    buf_close(&payload);

    /* The broker trims names, so it would know this user by another one. */
    if (is_padded(buf_span(name))) {
        name->len = 0;
    }
}

/* With a delegation token the name is the token id, while the principal is the token's owner. */
static bool has_delegation_token(struct span attributes)
{
    while (!span_is_null(attributes)) {
        struct span one = sasl_parse_field(&attributes, ',');
        bool is_token_flag = sasl_parse_prefix(&one, "tokenauth=");
        if (is_token_flag && !span_equal(one, SPAN_LITERAL("false"))) {
            return true;
        }
    }
    return false;
}

/* Parses the client-first message. Returns false if it does not reveal the user. */
static bool parse_scram_name(struct span message, struct buf *name, struct buf *authzid)
{
    if (sasl_parse_header(&message, authzid) != NULL) {
        return false;
    }
    struct span user = sasl_parse_field(&message, ',');
    if (!sasl_parse_prefix(&user, "n=")) {
        return false;
    }
    if (!sasl_parse_name(user, name)) {
        return false;
    }
    return !has_delegation_token(message);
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
        bool is_parsed = sasl_parse_bearer(message, &claim, &authzid) == NULL;
        if (is_parsed && claim.secret.len <= LOGIN_TOKEN_BYTES) {
            name_from_token(claim.secret, (const char *)observer->claim.data, name);
        }
    } else if (!parse_scram_name(message, name, &authzid)) {
        name->len = 0;
    }

    /* A client that asks to act as another user gets no name. */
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

/* A negative length stands for null, which reads as empty. So does a failure. */
static struct span read_sized(struct reader *reader, int64_t len)
{
    if (len < 0) {
        return SPAN_EMPTY;
    }
    const uint8_t *bytes = reader_take(reader, (size_t)len);
    return bytes == NULL ? SPAN_EMPTY : span_of(bytes, (size_t)len);
}

static struct span read_string(struct reader *reader)
{
    int16_t len = (int16_t)reader_be16(reader);
    return read_sized(reader, len);
}

static struct span read_compact(struct reader *reader)
{
    int64_t len = (int64_t)reader_uvarint32(reader) - 1;
    return read_sized(reader, len);
}

static bool is_flexible(const struct sasl_observer *observer)
{
    return api_is_flexible(api_find(API_SaslAuthenticate), observer->version);
}

static struct span read_message(const struct sasl_observer *observer, struct reader *reader)
{
    if (is_flexible(observer)) {
        return read_compact(reader);
    }
    int32_t len = (int32_t)reader_be32(reader);
    return read_sized(reader, len);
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
    struct span wanted = read_string(body);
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
    observer->messages++;
    if (observer->messages > 2) { /* no mechanism has more */
        return reject(observer, "too-many-messages");
    }
    if (observer->messages == 1 && observer->mechanism == CONFIG_OAUTHBEARER) {
        /* The token is parsed only once the broker has accepted it. */
        observer->name.len = 0;
        observer->bearer.len = 0;
        observer->claim.len = 0;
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
        struct span message = read_sized(&reader, (int64_t)reader_left(&reader));
        return on_message(observer, rules, message);
    }

    struct request_header header = {.api_key = -1};
    const struct api *api;
    bool is_read = frame_read_header(&reader, &header, &api) == CODEC_OK;
    observer->version = header.api_version;
    observer->correlation_id = header.correlation_id;
    if (header.api_key == API_SaslHandshake) {
        /* After an accepted login, a handshake begins a re-authentication. */
        bool may_begin = state == SASL_OBSERVER_NEW || state == SASL_OBSERVER_ACCEPTED;
        if (!is_read || !may_begin) {
            return reject(observer, "out-of-order");
        }
        return on_handshake(observer, rules->mechanisms, &reader, response);
    }
    if (header.api_key == API_SaslAuthenticate) {
        struct span message = read_message(observer, &reader);
        bool is_valid = is_read && !reader_is_failed(&reader);
        if (!is_valid || state != SASL_OBSERVER_EXCHANGING) {
            return reject(observer, "out-of-order");
        }
        return on_message(observer, rules, message);
    }

    if (state == SASL_OBSERVER_NEW && header.api_key == API_ApiVersions) {
        return SASL_OBSERVER_OTHER;
    }
    if (state != SASL_OBSERVER_ACCEPTED) {
        return reject(observer, "no-login");
    }
    if (now_ms >= observer->ends_ms) {
        return reject(observer, "session-ended");
    }
    return SASL_OBSERVER_OTHER;
}

/* ---- Responses ---- */

/* A broker rejects a token by first sending a non-empty message without an error code. */
static bool is_final_message(const struct sasl_observer *observer, struct span message)
{
    if (observer->mechanism == CONFIG_PLAIN || observer->mechanism == CONFIG_OAUTHBEARER) {
        return observer->messages == 1 && message.len == 0;
    }
    /* SCRAM ends with the server's signature. */
    bool has_signature = sasl_parse_prefix(&message, "v=");
    return observer->messages == 2 && has_signature;
}

static void skip_tags(struct reader *reader)
{
    uint32_t count = reader_uvarint32(reader);
    if (count > TAGS_MAX) {
        reader_fail(reader);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        reader_uvarint32(reader); /* the tag */
        uint32_t size = reader_uvarint32(reader);
        reader_take(reader, size);
    }
}

/* Reads the header and the error code. Returns whether the request in flight has succeeded. */
static bool read_head(const struct sasl_observer *observer, struct reader *reader)
{
    int32_t correlation_id = (int32_t)reader_be32(reader);
    /* SaslHandshake has no flexible version. */
    if (observer->state != SASL_OBSERVER_HANDSHAKING && is_flexible(observer)) {
        skip_tags(reader);
    }
    int16_t error = (int16_t)reader_be16(reader);
    if (reader_is_failed(reader)) {
        return false;
    }
    return correlation_id == observer->correlation_id && error == KAFKA_NONE;
}

/* Reads the broker's next message. Returns false if the response is malformed or an error. */
static bool read_authenticate(const struct sasl_observer *observer,
                              struct reader *reader,
                              struct span *message,
                              int64_t *lifetime_ms)
{
    *lifetime_ms = 0;
    if (observer->is_bare) {
        *message = read_sized(reader, (int64_t)reader_left(reader));
        return !reader_is_failed(reader);
    }

    if (!read_head(observer, reader)) {
        return false;
    }
    /* Skip the error message. */
    if (is_flexible(observer)) {
        read_compact(reader);
    } else {
        read_string(reader);
    }
    *message = read_message(observer, reader);
    if (observer->version >= AUTHENTICATE_WITH_LIFETIME) {
        *lifetime_ms = (int64_t)reader_be64(reader);
    }
    return !reader_is_failed(reader);
}

void sasl_observer_response(struct sasl_observer *observer, struct span frame, int64_t now_ms)
{
    struct reader reader = content_of(frame);
    if (observer->state == SASL_OBSERVER_HANDSHAKING) {
        bool is_agreed = read_head(observer, &reader);
        observer->state = is_agreed ? SASL_OBSERVER_EXCHANGING : SASL_OBSERVER_REJECTED;
        return;
    }

    struct span message = SPAN_EMPTY;
    int64_t lifetime_ms;
    bool is_success = read_authenticate(observer, &reader, &message, &lifetime_ms);
    if (!is_success || observer->state != SASL_OBSERVER_EXCHANGING) {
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
