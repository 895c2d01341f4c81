/* Checks a signed JSON Web Token (RFC 7519): its signature, issuer, audience and times. The
 * algorithms are RS, PS and ES with 256, 384 or 512. Any thread may call this. */
#ifndef SERVER_LOGIN_JWT_H
#define SERVER_LOGIN_JWT_H

#include "server/core/limits.h"
#include "server/login/key_set.h"

struct jwt_rules {
    const char *issuer;
    const char *audiences; /* separated by commas; the token must name one of them */
    const char *name_claim;
    int64_t skew_ms; /* by which the provider's clock may differ from ours */
};

struct jwt_verdict {
    const char *why; /* NULL: the token is good. Else a word for the log */
    bool lacks_key;  /* a newer key set may have the token's key */
    int64_t ends_ms; /* by the wall clock, with the skew */
    size_t name_len; /* 0: the signature is wrong, or there is no name that a user may have */
    char name[LIMIT_USER_NAME_BYTES];
};

struct jwt_verdict jwt_check(struct span token,
                             const struct key_set *keys,
                             const struct jwt_rules *rules,
                             int64_t now_ms);

#endif
