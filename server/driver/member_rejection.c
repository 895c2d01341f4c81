#include "server/driver/member_rejection.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/system/log/rejections.h"

static void note(const struct request *req, struct span group, int16_t error, struct span reason)
{
    /* denial_log.c has added a denial of the group, with the missing permission. */
    if (rejections_is_routine(error) || error == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        return;
    }
    struct rejection rejection = rejections_begin(REJECTION_MEMBER, req->principal, error);
    rejection.group = group;
    rejection.reason = span_is_null(req->auth.denial) ? reason : req->auth.denial;
    rejections_add(&rejection);
}

/* The error is routine, but in a commit it shows that a live process has lost work. */
static void note_late_commit(const struct request *req, struct span group)
{
    struct rejection rejection =
        rejections_begin(REJECTION_LATE_COMMIT, req->principal, KAFKA_UNKNOWN_MEMBER_ID);
    rejection.group = group;
    rejection.reason = SPAN_LITERAL("A consumer has committed after it lost its membership.");
    rejections_add(&rejection);
}

static void note_commit(const struct request *req, const struct offset_commit_response *response)
{
    const struct offset_commit_request *request = req->body;
    bool is_from_consumer = request->generation_id_or_member_epoch >= 0; /* a tool has none */
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            int16_t error = topic->partitions[k].error_code;
            if (error == KAFKA_UNKNOWN_MEMBER_ID && is_from_consumer) {
                note_late_commit(req, request->group_id);
                return;
            }
            if (error != KAFKA_NONE) {
                note(req, request->group_id, error, SPAN_LITERAL("A commit was rejected."));
                return;
            }
        }
    }
}

void member_rejection_note(const struct request *req, const void *response)
{
    if (response == NULL || req->body == NULL) {
        return;
    }
    if (req->api_key == API_OffsetCommit) {
        note_commit(req, response);
    } else if (req->api_key == API_JoinGroup) {
        const struct join_group_request *request = req->body;
        const struct join_group_response *join = response;
        note(req, request->group_id, join->error_code, SPAN_LITERAL("A join was rejected."));
    } else if (req->api_key == API_Heartbeat) {
        const struct heartbeat_request *request = req->body;
        const struct heartbeat_response *heartbeat = response;
        note(req, request->group_id, heartbeat->error_code,
             SPAN_LITERAL("A heartbeat was rejected."));
    } else if (req->api_key == API_ConsumerGroupHeartbeat) {
        const struct consumer_group_heartbeat_request *request = req->body;
        const struct consumer_group_heartbeat_response *heartbeat = response;
        note(req, request->group_id, heartbeat->error_code, heartbeat->error_message);
    }
}
