/* The response to a failed OffsetFetch: protocol.md, "OffsetFetch".
 *
 * From version 2 on, Kafka returns only the error of the request or group. Two clients mishandle
 * that response, and every change of the leader sends it to some consumers:
 *
 * - aiokafka reads only the errors of partitions. Without any, it concludes that the group has no
 *   offsets, and resets its position. So up to version 7, each partition repeats the error.
 * - librdkafka does not retry after NOT_COORDINATOR, and never fetches its partitions (its issue
 *   5586). It does retry if any partition has UNSTABLE_OFFSET_COMMIT, so the response has an extra
 *   one with that code. A requested partition must never get it here: if librdkafka's assignment
 *   has changed meanwhile, it would reset its position, and sarama would stay at this node. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/offsets/offset_fetch.h"
#include "server/core/request/response.h"

/* No topic has this partition, so clients ignore its offset. */
enum { EXTRA_PARTITION = -1 };

static void fail_partition(struct offset_fetch_response_partition *partition,
                           int32_t index,
                           int16_t error)
{
    partition->partition_index = index;
    partition->committed_offset = -1;
    partition->error_code = error;
}

/* librdkafka sends versions up to 9. */
static bool needs_extra_partition(const struct request *req, int16_t error)
{
    bool has_version = req->api_version >= OFFSET_FETCH_UNSTABLE_SINCE &&
                       req->api_version < OFFSET_FETCH_TOPIC_IDS_SINCE;
    return has_version && error == KAFKA_NOT_COORDINATOR;
}

/* [topic] gets the first [count] partitions of [requested] with the error, and then the extra
 * partition if [has_extra]. */
static void fail_topic(struct request *req,
                       const struct offset_fetch_request_topic *requested,
                       struct offset_fetch_response_topic *topic,
                       int32_t count,
                       int16_t error,
                       bool has_extra)
{
    topic->name = requested->name;
    topic->partitions_count = has_extra ? count + 1 : count;
    topic->partitions =
        response_elements(req, offset_fetch_response_partition_schema(), topic->partitions_count);
    for (int32_t i = 0; i < count; i++) {
        fail_partition(&topic->partitions[i], requested->partition_indexes[i], error);
        yield_steps(req->yield, 1);
    }
    if (has_extra) {
        fail_partition(&topic->partitions[count], EXTRA_PARTITION, KAFKA_UNSTABLE_OFFSET_COMMIT);
    }
}

/* Up to version 7. */
static void fail_request(struct request *req, struct offset_fetch_response *response, int16_t error)
{
    const struct offset_fetch_request *request = req->body;
    int32_t count = max(request->topics_count, 0);
    response->error_code = error;
    response->topics_count = count;
    response->topics = response_elements(req, offset_fetch_response_topic_schema(), count);
    for (int32_t i = 0; i < count; i++) {
        const struct offset_fetch_request_topic *requested = &request->topics[i];
        /* The extra partition comes last, for a client that stops at the first error. */
        bool has_extra = i == count - 1 && needs_extra_partition(req, error);
        fail_topic(req, requested, &response->topics[i], requested->partition_indexes_count, error,
                   has_extra);
        yield_steps(req->yield, 1);
    }
}

void offset_fetch_fail_group(struct request *req,
                             const struct offset_fetch_request_group *requested,
                             struct offset_fetch_response_group *group,
                             int16_t error)
{
    const struct offset_fetch_request *request = req->body;
    group->group_id = requested->group_id;
    group->error_code = error;
    group->topics_count = 0;

    /* A consumer asks for one group, and names its partitions. */
    bool may_be_consumer = request->groups_count == 1 && requested->topics_count > 0;
    if (may_be_consumer && needs_extra_partition(req, error)) {
        group->topics_count = 1;
        group->topics = response_elements(req, offset_fetch_response_topic_schema(), 1);
        fail_topic(req, &requested->topics[0], &group->topics[0], 0, error, /*has_extra=*/true);
    }
}

void *offset_fetch_error(struct request *req, int16_t error)
{
    const struct offset_fetch_request *request = req->body;
    struct offset_fetch_response *response = response_new(req, offset_fetch_response_schema());
    /* Both errors make a client look for the coordinator again. But aiokafka and Java before 3.9
     * know only the second one here, and fail after the first. */
    if (error == KAFKA_COORDINATOR_NOT_AVAILABLE) {
        error = KAFKA_NOT_COORDINATOR;
    }
    if (req->api_version < OFFSET_FETCH_GROUPS_SINCE) {
        fail_request(req, response, error);
        return response;
    }

    response->groups_count = request->groups_count;
    response->groups =
        response_elements(req, offset_fetch_response_group_schema(), request->groups_count);
    for (int32_t i = 0; i < request->groups_count; i++) {
        offset_fetch_fail_group(req, &request->groups[i], &response->groups[i], error);
    }
    return response;
}
