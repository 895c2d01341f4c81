/* ListConfigResources. Adds Roster's groups that have settings to Kafka's list. Kafka authorizes
 * the request. Version 0 lists no groups. */
#include "rpc/kafka/limits.h"
#include "server/core/request/access.h"
#include "server/gateway/rewrite/group_configs.h"

static bool asks_for_groups(const struct rewrite *rewrite)
{
    if (rewrite->header.api_version < 1) {
        return false;
    }
    struct wire wire = rewrite_message_request_body(rewrite);
    int32_t count = wire_read_count(&wire, RPC_STRUCTS_MAX);
    for (int32_t i = 0; i < count; i++) {
        uint8_t type = reader_u8(&wire.reader);
        if (type == REWRITE_GROUP) {
            return true;
        }
    }
    return count == 0; /* an empty list asks for all types */
}

static bool is_listed_by_roster(const struct rewrite *rewrite, const struct group_slot *slot)
{
    bool has_settings =
        slot != NULL && group_policy_rules(slot->committed, POLICY_SETTING).count > 0;
    if (!has_settings || !group_configs_is_own(rewrite, REWRITE_GROUP, slot->committed->name)) {
        return false;
    }
    /* Kafka's successful response has authorized a relayed login. */
    return rewrite->principal->is_relayed ||
           access_allows(rewrite->local.access, rewrite->principal, ACL_DESCRIBE_CONFIGS,
                         ACL_CLUSTER, ACL_CLUSTER_NAME);
}

static void write_resource(const struct wire *wire, struct span name, uint8_t type, struct buf *out)
{
    wire_write_string(wire, name, out);
    buf_put_u8(out, type);
    wire_write_end(wire, out);
}

enum rewrite_step rewrite_resources_end(struct rewrite *rewrite, struct span encoded)
{
    struct wire wire = rewrite_message_body(rewrite, encoded);
    uint32_t throttle_ms = reader_be32(&wire.reader);
    int16_t error = (int16_t)reader_be16(&wire.reader);
    if (error != KAFKA_NONE || !asks_for_groups(rewrite)) {
        return rewrite_message_pass_response(rewrite, encoded);
    }

    /* The list is collected apart, since its length precedes it. Kafka's entries come first,
     * without those that Roster would repeat. */
    int32_t count = 0;
    for (int32_t left = wire_read_count(&wire, INT32_MAX); left > 0; left--) {
        struct span name = wire_read_string(&wire);
        uint8_t type = reader_u8(&wire.reader);
        wire_read_end(&wire);
        if (type != REWRITE_GROUP ||
            !is_listed_by_roster(rewrite, state_group(rewrite->local.state, name))) {
            write_resource(&wire, name, type, &rewrite->scratch);
            count++;
        }
        yield_step(wire.yield, name.len);
    }

    const struct group_slot *slot;
    for (uint64_t at = 0; (slot = state_next_group(rewrite->local.state, &at)) != NULL;) {
        if (is_listed_by_roster(rewrite, slot)) {
            write_resource(&wire, slot->committed->name, REWRITE_GROUP, &rewrite->scratch);
            count++;
        }
        yield_step(wire.yield, slot->committed->name.len);
    }

    rewrite_message_begin_response(rewrite);
    buf_put_be32(&rewrite->out, throttle_ms);
    buf_put_be16(&rewrite->out, KAFKA_NONE);
    wire_write_count(&wire, count, &rewrite->out);
    buf_append(&rewrite->out, rewrite->scratch.data, rewrite->scratch.len);
    wire_write_end(&wire, &rewrite->out);
    frame_end_response(&rewrite->out, 0);
    /* A node that has not caught up may have listed the wrong groups. The client retries. */
    if (reader_is_failed(&wire.reader) || !rewrite->local.has_caught_up) {
        return REWRITE_CLOSE;
    }
    return REWRITE_RESPOND;
}
