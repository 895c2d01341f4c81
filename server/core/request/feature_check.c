#include "server/core/request/feature_check.h"

#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"

struct request_error feature_check(const struct coordinator *c,
                                   struct request *req,
                                   enum feature_level level,
                                   const char *feature)
{
    if (state_totals(c->state)->feature_level >= (int32_t)level) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(req, KAFKA_INVALID_REQUEST,
                                 "The cluster needs feature level %d for %s. Nothing was changed. "
                                 "Upgrade all nodes, and run rosterctl upgrade finish.",
                                 (int)level, feature);
}
