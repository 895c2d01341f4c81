/* Rejects the use of a feature that some node of the cluster may not have yet. */
#ifndef SERVER_CORE_REQUEST_FEATURE_CHECK_H
#define SERVER_CORE_REQUEST_FEATURE_CHECK_H

#include "server/core/request/response.h"
#include "server/core/state/records/feature_level.h"

/* Returns INVALID_REQUEST, with a message that names [feature], if the cluster is below [level]. */
[[nodiscard]] struct request_error feature_check(const struct coordinator *c,
                                                 struct request *req,
                                                 enum feature_level level,
                                                 const char *feature);

#endif
