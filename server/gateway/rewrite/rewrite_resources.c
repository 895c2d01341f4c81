/* ListConfigResources. Adds Roster's groups that have settings to Kafka's list. Kafka authorizes
 * the request. Version 0 lists no groups. */
#include "rpc/kafka/limits.h"
#include "server/core/request/access.h"
#include "server/gateway/rewrite/group_configs.h"

static bool asks_for_groups(const struct rewrite *a)
{
    struct wire wire = rewrite_message_request_body(a);
    int32_t left = wire_read_count(&wire, RPC_STRUCTS_MAX);
    bool asks = left == 0;
    for (; left > 0; left--) {
        asks |= reader_u8(&wire.reader) == REWRITE_GROUP;
    }
    return asks && a->header.api_version >= 1;
}

static bool is_listed_by_roster(const struct rewrite *a, const struct group_slot *slot)
{
    return slot != NULL && group_policy_rules(slot->committed, POLICY_SETTING).count > 0 &&
           group_configs_is_own(a, REWRITE_GROUP, slot->committed->name) &&
           (a->principal->is_relayed ||
            access_allows(a->local.access, a->principal, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER,
                          ACL_CLUSTER_NAME));
}

static void write_resource(const struct wire *wire, struct span name, uint8_t type, struct buf *out)
{
    wire_write_string(wire, name, out);
    buf_put_u8(out, type);
    wire_write_end(wire, out);
}

enum rewrite_step rewrite_resources_end(struct rewrite *a, struct span encoded)
{
    struct wire wire = rewrite_message_body(a, encoded);
    uint32_t throttle_ms = reader_be32(&wire.reader);
    if (reader_be16(&wire.reader) != KAFKA_NONE || !asks_for_groups(a)) {
        return rewrite_message_pass_response(a, encoded);
    }
    int32_t count = 0;
    for (int32_t left = wire_read_count(&wire, INT32_MAX); left > 0; left--) {
        struct span name = wire_read_string(&wire);
        uint8_t type = reader_u8(&wire.reader);
        wire_end_struct(&wire, NULL, NULL);
        if (type != REWRITE_GROUP || !is_listed_by_roster(a, state_group(a->local.state, name))) {
            write_resource(&wire, name, type, &a->scratch);
            count++;
        }
        yield_step(wire.yield, name.len);
    }
    const struct group_slot *slot;
    for (uint64_t at = 0; (slot = state_next_group(a->local.state, &at)) != NULL;) {
        if (is_listed_by_roster(a, slot)) {
            write_resource(&wire, slot->committed->name, REWRITE_GROUP, &a->scratch);
            count++;
        }
        yield_step(wire.yield, slot->committed->name.len);
    }
    rewrite_message_begin_response(a);
    buf_put_be32(&a->out, throttle_ms);
    buf_put_be16(&a->out, KAFKA_NONE);
    wire_write_count(&wire, count, &a->out);
    buf_append(&a->out, a->scratch.data, a->scratch.len);
    wire_write_end(&wire, &a->out);
    frame_end_response(&a->out, 0);
    return reader_is_failed(&wire.reader) || !a->local.has_caught_up ? REWRITE_CLOSE
                                                                     : REWRITE_RESPOND;
}
