#include "server/gateway/rewrite/acl_probe.h"

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/limits.h"
#include "server/gateway/rewrite/request_codec.h"

/* Any negative result is undecided, including Kafka's value for omitted operations. */
enum { UNDECIDED = -1 };

enum acl_probe_kind acl_probe_kind_of(enum acl_operation operation, enum acl_resource resource)
{
    if (resource == ACL_TOPIC) {
        return ACL_PROBE_TOPICS;
    }
    if (resource == ACL_CLUSTER) {
        return ACL_PROBE_CLUSTER;
    }
    switch (operation) {
        case ACL_READ:
            return ACL_PROBE_READ_GROUP;
        case ACL_DELETE:
            return ACL_PROBE_DELETE_GROUP;
        case ACL_DESCRIBE:
            return ACL_PROBE_DESCRIBE_GROUPS;
        default:
            return ACL_PROBE_KINDS;
    }
}

int32_t acl_probe_capacity(enum acl_probe_kind kind)
{
    bool takes_list = kind == ACL_PROBE_TOPICS || kind == ACL_PROBE_DESCRIBE_GROUPS;
    return takes_list ? ACL_PROBE_NAMES : 1;
}

/* Every Kafka with topic ids has these versions. */
static struct request_codec codec_of(const struct acl_probe *probe)
{
    static const struct {
        int16_t key, version;
    } apis[] = {
        [ACL_PROBE_READ_GROUP] = {API_Heartbeat, 4},
        [ACL_PROBE_DELETE_GROUP] = {API_OffsetDelete, 0},
        [ACL_PROBE_CLUSTER] = {API_Metadata, 9},
        [ACL_PROBE_TOPICS] = {API_Metadata, 9},
        [ACL_PROBE_DESCRIBE_GROUPS] = {API_DescribeGroups, 5},
    };
    return (struct request_codec){api_find(apis[probe->kind].key), apis[probe->kind].version,
                                  probe->correlation_id};
}

void acl_probe_write(struct acl_probe *probe, struct buf *frame)
{
    struct metadata_request_topic topics[ACL_PROBE_NAMES];
    for (int32_t i = 0; i < probe->count; i++) {
        topics[i] = (struct metadata_request_topic){.name = probe->names[i]};
    }
    const void *requests[] = {
        [ACL_PROBE_READ_GROUP] =
            &(struct heartbeat_request){
                .group_id = probe->names[0], .generation_id = -1, .member_id = SPAN_EMPTY},
        [ACL_PROBE_DELETE_GROUP] = &(struct offset_delete_request){.group_id = probe->names[0]},
        [ACL_PROBE_CLUSTER] =
            &(struct metadata_request){.include_cluster_authorized_operations = true},
        [ACL_PROBE_TOPICS] =
            &(struct metadata_request){.topics = topics,
                                       .topics_count = probe->count,
                                       .include_topic_authorized_operations = true},
        [ACL_PROBE_DESCRIBE_GROUPS] =
            &(struct describe_groups_request){.groups = probe->names, .groups_count = probe->count},
    };
    struct request_codec codec = codec_of(probe);
    request_codec_write(&codec, requests[probe->kind], frame, NULL);
}

/* Only an error that a broker returns after authorization proves the permission. */
static int32_t allowed_by_error(int16_t error, enum acl_operation operation)
{
    switch (error) {
        case KAFKA_GROUP_AUTHORIZATION_FAILED:
            return 0;
        case KAFKA_NONE:
        case KAFKA_NOT_COORDINATOR:
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
        case KAFKA_INVALID_GROUP_ID:
        case KAFKA_GROUP_ID_NOT_FOUND:
        case KAFKA_NON_EMPTY_GROUP:
        case KAFKA_UNKNOWN_MEMBER_ID:
            return 1 << operation;
        default:
            return UNDECIDED;
    }
}

/* Returns the allowed operations as in acl_probe.allowed. It searches for the name, since Kafka
 * does not keep the order of the request. */
static int32_t allowed_for_name(enum acl_probe_kind kind, const void *response, struct span name)
{
    const struct metadata_response *metadata = response;
    const struct describe_groups_response *described = response;
    switch (kind) {
        case ACL_PROBE_READ_GROUP:
            return allowed_by_error(((const struct heartbeat_response *)response)->error_code,
                                    ACL_READ);
        case ACL_PROBE_DELETE_GROUP:
            return allowed_by_error(((const struct offset_delete_response *)response)->error_code,
                                    ACL_DELETE);
        case ACL_PROBE_CLUSTER:
            return metadata->cluster_authorized_operations;
        case ACL_PROBE_TOPICS:
            for (int32_t i = 0; i < metadata->topics_count; i++) {
                const struct metadata_response_topic *topic = &metadata->topics[i];
                if (span_equal(topic->name, name)) {
                    return topic->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED
                               ? 0
                               : topic->topic_authorized_operations;
                }
            }
            return UNDECIDED;
        default:
            for (int32_t i = 0; i < described->groups_count; i++) {
                if (span_equal(described->groups[i].group_id, name)) {
                    return allowed_by_error(described->groups[i].error_code, ACL_DESCRIBE);
                }
            }
            return UNDECIDED;
    }
}

bool acl_probe_read(struct acl_probe *probe, struct span encoded)
{
    struct request_codec codec = codec_of(probe);
    struct arena arena;
    const void *response;
    arena_init(&arena, RPC_REQUEST_ARENA_BYTES);
    bool is_decided = request_codec_read(&codec, encoded, &arena, &response, NULL) == CODEC_OK;
    for (int32_t i = 0; i < probe->count && is_decided; i++) {
        probe->allowed[i] = allowed_for_name(probe->kind, response, probe->names[i]);
        is_decided = probe->allowed[i] >= 0;
    }
    arena_close(&arena);
    return is_decided;
}
