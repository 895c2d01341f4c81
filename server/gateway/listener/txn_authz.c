#include "server/gateway/listener/txn_authz.h"

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/rewrite/request_codec.h"

static struct request_codec codec_of(const struct request *req)
{
    return (struct request_codec){api_find(API_TxnOffsetCommit), req->api_version, 0};
}

void txn_authz_write(const struct request *req, struct buf *frame)
{
    const struct txn_offset_commit_request *request = req->body;
    struct txn_offset_commit_request probe = *request;
    struct txn_offset_commit_request_partition *none =
        codec_new(req->arena, txn_offset_commit_request_partition_schema(), 1);
    none->partition_index = -1;
    probe.topics =
        codec_new(req->arena, txn_offset_commit_request_topic_schema(), request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        probe.topics[i].name = request->topics[i].name;
        probe.topics[i].partitions = none;
        probe.topics[i].partitions_count = 1;
    }
    struct request_codec codec = codec_of(req);
    request_codec_write(&codec, &probe, frame, NULL);
}

int16_t txn_authz_read(const struct request *req, struct span encoded)
{
    struct request_codec codec = codec_of(req);
    const void *decoded;
    if (request_codec_read(&codec, encoded, req->arena, &decoded, NULL) != CODEC_OK) {
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    const struct txn_offset_commit_response *response = decoded;
    int32_t permitted = 0;
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct txn_offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            int16_t error = topic->partitions[k].error_code;
            /* The broker rejects the probe's partition only after all ACLs have passed. */
            if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
                permitted++;
            } else if (error != KAFKA_NONE) {
                return error;
            }
        }
    }
    const struct txn_offset_commit_request *request = req->body;
    return permitted == request->topics_count ? KAFKA_NONE
                                              : KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}
