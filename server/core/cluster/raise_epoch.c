#include "server/core/cluster/raise_epoch.h"

#include <inttypes.h>

#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/response.h"

static void reject(struct request *req, void *response, int32_t item, int16_t error)
{
    (void)item;
    (void)error;
    *(struct request_error *)response =
        response_format_error(req, KAFKA_OPERATION_NOT_ATTEMPTED,
                              "This owner epoch is more than %d days ahead of the cluster's clock. "
                              "Check the number, and the clocks of both clusters.",
                              LIMIT_EPOCH_AHEAD_DAYS);
}

void raise_epoch_handle(struct coordinator *c, struct request *req)
{
    const struct record_owner_epoch *record = req->body;
    uint64_t present = state_totals(c->state)->owner_epoch;
    struct change_set *change_set = change_set_new(c, req, raise_epoch_error(req, KAFKA_NONE));
    if (record->owner_epoch > present) {
        struct change_event event = {.kind = AUDIT_UPDATE, .action = "owner_epoch_raised"};
        change_set_add(change_set, 0, RECORD_OWNER_EPOCH, record, event,
                       "from=%" PRIu64 " to=%" PRIu64, present, record->owner_epoch);
    }
    change_set_propose_items(c, change_set, req, reject);
}

void *raise_epoch_error(struct request *req, int16_t error)
{
    struct request_error *response = arena_alloc(req->arena, sizeof *response);
    response->error = error;
    return response;
}
