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
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/offsets/offset_fetch.h"
#include "server/core/request/response.h"

/* No topic has this partition, so clients ignore its offset. */
enum { EXTRA_PARTITION = -1 };

static void add_partition(struct offset_fetch_response_topic *topic, int32_t index, int16_t error)
{
    struct offset_fetch_response_partition *partition = &topic->partitions[topic->partitions_count];
    topic->partitions_count++;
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

/* Gives [topic] room for [count] partitions, and for the extra one. */
static void begin_topic(struct request *req,
                        struct offset_fetch_response_topic *topic,
                        struct span name,
                        int32_t count)
{
    topic->name = name;
    topic->partitions = response_elements(req, offset_fetch_response_partition_schema(), count + 1);
}

/* A request for all offsets names no partition that could repeat the error. Without one, aiokafka's
 * admin client would report that the group has no offsets. */
static void fail_all_topics(struct request *req,
                            struct offset_fetch_response *response,
                            int16_t error)
{
    response->topics_count = 1;
    response->topics = response_elements(req, offset_fetch_response_topic_schema(), 1);
    begin_topic(req, &response->topics[0], SPAN_EMPTY, /*count=*/0);
    add_partition(&response->topics[0], EXTRA_PARTITION, error);
}

/* Up to version 7. */
static void fail_request(struct request *req, struct offset_fetch_response *response, int16_t error)
{
    const struct offset_fetch_request *request = req->body;
    int32_t count = request->topics_count;
    response->error_code = error;
    if (count < 0) {
        fail_all_topics(req, response, error);
        return;
    }

    response->topics_count = count;
    response->topics = response_elements(req, offset_fetch_response_topic_schema(), count);
    for (int32_t i = 0; i < count; i++) {
        const struct offset_fetch_request_topic *requested = &request->topics[i];
        struct offset_fetch_response_topic *topic = &response->topics[i];
        begin_topic(req, topic, requested->name, requested->partition_indexes_count);
        for (int32_t k = 0; k < requested->partition_indexes_count; k++) {
            add_partition(topic, requested->partition_indexes[k], error);
            yield_steps(req->yield, 1);
        }
        yield_steps(req->yield, 1);
    }

    /* The extra partition comes last, for a client that stops at the first error. */
    if (count > 0 && needs_extra_partition(req, error)) {
        add_partition(&response->topics[count - 1], EXTRA_PARTITION, KAFKA_UNSTABLE_OFFSET_COMMIT);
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
        begin_topic(req, &group->topics[0], requested->topics[0].name, /*count=*/0);
        add_partition(&group->topics[0], EXTRA_PARTITION, KAFKA_UNSTABLE_OFFSET_COMMIT);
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
