#include "raftlog/peer/security_params.h"

#include <openssl/evp.h>
#include <string.h>

#include "rpc/base/ensure.h"

struct hello_offer security_params_offer(const struct raftlog_security *security)
{
    return (struct hello_offer){security->mode, security->has_certificate};
}

static bool requires_certificate(struct hello_offer offer)
{
    return offer.mode == RAFTLOG_TLS_REQUIRE && offer.has_certificate;
}

enum hello_status security_params_negotiate(struct hello_offer one,
                                            struct hello_offer other,
                                            enum raftlog_protection *protection)
{
    *protection = RAFTLOG_PLAIN;
    if (one.mode == RAFTLOG_TLS_NEVER || other.mode == RAFTLOG_TLS_NEVER) {
        bool is_required = one.mode == RAFTLOG_TLS_REQUIRE || other.mode == RAFTLOG_TLS_REQUIRE;
        return is_required ? HELLO_NO_TLS : HELLO_OK;
    }
    if (one.mode == RAFTLOG_TLS_ACCEPT && other.mode == RAFTLOG_TLS_ACCEPT) {
        return HELLO_OK;
    }
    if (one.has_certificate && other.has_certificate) {
        *protection = RAFTLOG_BY_CERTIFICATES;
        return HELLO_OK;
    }
    *protection = RAFTLOG_BY_SECRET;
    if (requires_certificate(one) || requires_certificate(other)) {
        return HELLO_NO_CERTIFICATE;
    }
    return HELLO_OK;
}

void security_params_set_secret(struct security_params *params, struct span secret)
{
    ensure(EVP_Digest(secret.data, secret.len, params->secret, NULL, EVP_sha256(), NULL) == 1);
}

bool security_params_are_current(const struct security_params *params,
                                 const struct raftlog_security *security)
{
    struct security_params now;
    struct hello_offer ours = security_params_offer(security);
    enum hello_status status = security_params_negotiate(ours, params->theirs, &now.protection);
    if (status != HELLO_OK || now.protection != params->protection) {
        return false;
    }

    /* A node dials with its first secret, and accepts any. */
    size_t count = params->role == HELLO_DIALER ? 1 : security->secrets_count;
    for (size_t i = 0; i < count; i++) {
        security_params_set_secret(&now, security->secrets[i]);
        if (memcmp(now.secret, params->secret, sizeof now.secret) == 0) {
            return true;
        }
    }
    return false;
}
