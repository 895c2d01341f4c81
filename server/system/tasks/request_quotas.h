/* The two request time quotas (KIP-124) that apply to a client. Each has its own token bucket, and
 * both are enforced. */
#ifndef SERVER_SYSTEM_TASKS_REQUEST_QUOTAS_H
#define SERVER_SYSTEM_TASKS_REQUEST_QUOTAS_H

#include "server/core/state/security/quotas.h"

struct request_quotas {
    struct quotas_match client;  /* request_percentage */
    struct quotas_match address; /* max.request.percentage.per.ip */
};

/* Whether the client has either limit. */
static inline bool request_quotas_are_set(const struct request_quotas *shares)
{
    return shares->client.value > 0 || shares->address.value > 0;
}

#endif
