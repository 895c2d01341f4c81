/* REQUEST_KAFKA_FORGET (kafka_requests.h). The handler runs once per batch of topics. */
#include <inttypes.h>

#include "rpc/kafka/errors.h"
#include "server/core/gateway/kafka_requests.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/kafka_cluster.h"

static void batch_done(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    struct request *req = proposal->req;
    change_set_log(proposal->data, apply_results, count);
    change_set_free(proposal->data);
    if (req == NULL) {
        return;
    }

    if (count == 0) {
        /* The handler proposed no record, because the id is not that of the stored cluster. */
        response_send_error(c, req, KAFKA_INCONSISTENT_CLUSTER_ID);
    } else if (kafka_cluster_of(c->state) == NULL) {
        response_send(c, req, kafka_forget_error(req, KAFKA_NONE));
    } else {
        request_dispatch(c, req); /* for the next batch */
    }
}

void kafka_forget_handle(struct coordinator *c, struct request *req)
{
    const struct kafka_forget_request *request = req->body;
    const struct kafka_cluster *known = kafka_cluster_of(c->state);
    struct change_set *change_set = change_set_new(c, req, NULL);
    if (known != NULL && span_equal(known->record.cluster_id, request->cluster_id)) {
        struct change_event event = {AUDIT_DELETE, "kafka_forgotten", "cluster",
                                     request->cluster_id};
        change_set_add(change_set, CHANGE_SET_NO_ITEM, RECORD_KAFKA_FORGOTTEN,
                       &(struct record_kafka_forgotten){request->cluster_id}, event,
                       "cluster=%s topics_before=%" PRIu64,
                       effect_text(&c->effects, request->cluster_id),
                       state_totals(c->state)->kafka_topics);
    }
    change_set_propose(c, change_set, req, batch_done);
}

void *kafka_forget_error(struct request *req, int16_t error)
{
    struct request_error *response = arena_alloc(req->arena, sizeof *response);
    *response = (struct request_error){.error = error};
    return response;
}
