#include "server/auth/jwt.h"

#include <cjose/jws.h>
#include <jansson.h>
#include <openssl/err.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/span_split.h"
#include "server/auth/base64.h"
#include "server/config/endpoint.h"
#include "server/core/state/security/user.h"

/* Later times count as this one, so that no sum overflows. It is in the year 33,658. */
#define SECONDS_MAX 1e12

static struct span text_of(const json_t *json)
{
    return span_of(json_string_value(json), json_string_length(json));
}

/* Whether the algorithm is one with public keys, and of the key's kind. */
static bool fits(const char *algorithm, const cjose_jwk_t *key)
{
    static const char *const known[] = {"RS256", "RS384", "RS512", "PS256", "PS384",
                                        "PS512", "ES256", "ES384", "ES512"};
    if (algorithm == NULL) {
        return false;
    }
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(algorithm, known[i]) == 0) {
            cjose_jwk_kty_t kind = algorithm[0] == 'E' ? CJOSE_JWK_KTY_EC : CJOSE_JWK_KTY_RSA;
            return key == NULL || cjose_jwk_get_kty(key, NULL) == kind;
        }
    }
    return false;
}

static const char *check_signature(cjose_jws_t *jws, const struct jwks *keys, bool *lacks_key)
{
    const json_t *header = cjose_jws_get_protected(jws);
    const cjose_jwk_t *key = jwks_find(keys, json_string_value(json_object_get(header, "kid")));
    if (!fits(json_string_value(json_object_get(header, "alg")), key)) {
        return "algorithm";
    }
    /* "crit" lists extensions that the verifier must understand, and none is supported. */
    if (json_object_get(header, "crit") != NULL) {
        return "critical-header";
    }
    /* This comes last, so that a token that is invalid anyway causes no fetch of the keys. */
    if (key == NULL) {
        *lacks_key = true;
        return "unknown-key";
    }
    return cjose_jws_verify(jws, key, NULL) ? NULL : "signature";
}

static bool is_listed(const char *audiences, const json_t *audience)
{
    struct span list = span_from_cstr(audiences);
    for (struct span item; endpoint_next_item(&list, &item);) {
        if (item.len > 0 && span_equal(item, text_of(audience))) {
            return true;
        }
    }
    return false;
}

/* The claim is an array of audiences, or a single one. */
static bool is_for_us(const char *audiences, const json_t *claim)
{
    for (size_t i = 0; i < json_array_size(claim); i++) {
        if (is_listed(audiences, json_array_get(claim, i))) {
            return true;
        }
    }
    return is_listed(audiences, claim);
}

static int64_t time_ms_of(const json_t *claim)
{
    double seconds = json_number_value(claim);
    if (seconds < 0) {
        return 0;
    }
    return (int64_t)(min(seconds, SECONDS_MAX) * 1000);
}

/* A time that is missing counts as past. */
static bool is_past(const json_t *claim, int64_t now_ms)
{
    if (claim == NULL) {
        return true;
    }
    return json_is_number(claim) && time_ms_of(claim) <= now_ms;
}

static const char *check_claims(const json_t *claims,
                                const struct jwt_rules *rules,
                                int64_t now_ms,
                                struct jwt_result *token_result)
{
    struct span name = text_of(json_object_get(claims, rules->name_claim));
    const json_t *end = json_object_get(claims, "exp");
    if (!user_name_is_legal(name)) {
        return "subject";
    }
    /* The name is set first, so that the log shows it even if another claim is wrong. */
    memcpy(token_result->name, name.data, name.len);
    token_result->name_len = name.len;
    token_result->ends_ms = time_ms_of(end) + rules->skew_ms;

    if (!span_equal(text_of(json_object_get(claims, "iss")), span_from_cstr(rules->issuer))) {
        return "issuer";
    }
    if (!is_for_us(rules->audiences, json_object_get(claims, rules->audience_claim))) {
        return "audience";
    }
    if (!is_past(json_object_get(claims, "nbf"), now_ms + rules->skew_ms) ||
        !is_past(json_object_get(claims, "iat"), now_ms + rules->skew_ms)) {
        return "not-yet-valid";
    }
    if (!json_is_number(end)) {
        return "no-expiry";
    }
    return token_result->ends_ms <= now_ms ? "expired" : NULL;
}

/* NULL: the token is malformed. */
static cjose_jws_t *parse_token(struct span token)
{
    struct span rest = token;
    while (rest.len > 0) {
        struct span part = span_take_until(&rest, '.');
        if (!base64_is_url_encoded(part)) {
            return NULL;
        }
    }
    return cjose_jws_import((const char *)token.data, token.len, NULL);
}

/* Returns false if [jws] is NULL or has no payload. The payload borrows from it. */
static bool get_payload(const cjose_jws_t *jws, uint8_t **payload, size_t *len)
{
    if (jws == NULL) {
        return false;
    }
    return cjose_jws_get_plaintext(jws, payload, len, NULL);
}

struct jwt_result jwt_check(struct span token,
                            const struct jwks *keys,
                            const struct jwt_rules *rules,
                            int64_t now_ms)
{
    struct jwt_result token_result = {.why = "malformed"};
    cjose_jws_t *jws = parse_token(token);
    uint8_t *payload;
    size_t len;
    if (get_payload(jws, &payload, &len)) {
        /* The claims are parsed only after the signature has shown who wrote them. */
        token_result.why = check_signature(jws, keys, &token_result.lacks_key);
        if (token_result.why == NULL) {
            json_t *claims = json_loadb((const char *)payload, len, JSON_REJECT_DUPLICATES, NULL);
            token_result.why = check_claims(claims, rules, now_ms, &token_result);
            json_decref(claims);
        }
    }
    cjose_jws_release(jws);
    ERR_clear_error();
    return token_result;
}

char *jwt_issuer(struct span token)
{
    cjose_jws_t *jws = parse_token(token);
    char *issuer = NULL;
    uint8_t *payload;
    size_t len;
    if (get_payload(jws, &payload, &len)) {
        json_t *claims = json_loadb((const char *)payload, len, JSON_REJECT_DUPLICATES, NULL);
        const json_t *claim = json_object_get(claims, "iss");
        if (json_string_length(claim) > 0) {
            issuer = memory_strdup(json_string_value(claim));
        }
        json_decref(claims);
    }
    cjose_jws_release(jws);
    return issuer;
}
