#include "server/core/request/principal.h"

#include <string.h>

#include "rpc/base/buf.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"

struct principal *principal_new(struct span name, const uint8_t address[PRINCIPAL_ADDRESS_BYTES])
{
    struct principal *principal = memory_new(sizeof *principal + name.len);
    *principal = (struct principal){.name = span_of(principal + 1, name.len), .refs = 1};
    if (name.len > 0) {
        memcpy(principal + 1, name.data, name.len);
    }
    memcpy(principal->address, address, sizeof principal->address);
    return principal;
}

struct principal *principal_new_relayed(struct span name,
                                        const uint8_t address[PRINCIPAL_ADDRESS_BYTES])
{
    struct buf full = BUF_EMPTY;
    buf_append(&full, PRINCIPAL_RELAYED, strlen(PRINCIPAL_RELAYED));
    buf_append(&full, name.data, name.len);
    struct principal *principal = principal_new(buf_span(&full), address);
    principal->is_relayed = true;
    buf_close(&full);
    return principal;
}

struct span principal_login_name(const struct principal *principal)
{
    size_t prefix = principal->is_relayed ? strlen(PRINCIPAL_RELAYED) : 0;
    return span_of(principal->name.data + prefix, principal->name.len - prefix);
}

/* A user's id is even, an address's id is odd, and neither is 0. */
uint64_t principal_account(const struct principal *principal, struct span host)
{
    if (principal_is_user(principal)) {
        return hash_of_span(principal->name) << 2 | 2;
    }
    return hash_of_span(host) | 1;
}

struct span principal_user_name(const struct principal *principal)
{
    struct span user = principal_is_user(principal) ? principal->name : SPAN_NULL;
    user.len = min(user.len, LIMIT_USER_NAME_BYTES);
    return user;
}

struct principal *principal_hold(struct principal *principal)
{
    principal->refs++;
    return principal;
}

void principal_release(struct principal *principal)
{
    if (principal == NULL) {
        return;
    }
    principal->refs--;
    if (principal->refs == 0) {
        free(principal);
    }
}
