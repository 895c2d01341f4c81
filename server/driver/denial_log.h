/* Logs the authorizer's denials (core/request/access.h) with the matching ACL. The audit log gets
 * each denial; the server log gets one line per minute for each user, operation and resource. */
#ifndef SERVER_DENIAL_LOG_H
#define SERVER_DENIAL_LOG_H

#include "server/core/request/access.h"
#include "server/system/log/log_hint.h"

struct denial_log {
    struct log_hints recent;
};

void denial_log_write(struct denial_log *log, int64_t now_ms, const struct access_denial *denial);

#endif
