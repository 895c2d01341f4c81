/* Requests of share and streams groups. FindCoordinator does not tell a group's type,
 * so the first of them reaches Roster's leader. The leader marks the name as Kafka's and responds
 * with NOT_COORDINATOR, and the client's next lookup leads to Kafka.
 *
 * Each group takes up to two steps: Kafka authorizes the client, and the coordinator is called. A
 * request that can create the group marks it. Any other only has it looked up, which marks it if
 * Kafka has a share or streams group of that name.
 *
 * An endpoint intercepts only the requests that can create a group, and passes on Kafka's. */
#include "server/core/gateway/group_move.h"
#include "server/gateway/rewrite/acl_probe.h"
#include "server/gateway/rewrite/rewrite_message.h"
#include "server/gateway/rewrite/routes.h"
#include "server/gateway/rewrite/share_streams_wire.h"
#include "server/kafka/local_handler.h"

#define NOT_FOUND(text) ((struct request_error){KAFKA_GROUP_ID_NOT_FOUND, SPAN_LITERAL(text)})

struct redirect {
    struct share_streams_groups groups;
    int32_t at;         /* the current group */
    bool is_authorized; /* for the current group */
    struct acl_probe probe;
    struct group_move_request mark;
    struct describe_groups_request lookup;
};

static bool creates_group(const struct rewrite *a)
{
    return routes_find(a->header.api_key)->at_endpoint == ROUTE_GROUP;
}

static bool is_streams_member(const struct rewrite *a)
{
    return a->header.api_key == ROUTE_KEY_StreamsGroupHeartbeat;
}

static enum acl_operation operation_of(const struct rewrite *a)
{
    return creates_group(a) ? ACL_READ : ACL_DESCRIBE;
}

static enum rewrite_step ask_kafka(struct rewrite *a, struct acl_probe *probe, struct span id)
{
    *probe = (struct acl_probe){.kind = acl_probe_kind_of(operation_of(a), ACL_GROUP),
                                .correlation_id = a->header.correlation_id,
                                .count = 1,
                                .names = {id}};
    acl_probe_write(probe, &a->out);
    return REWRITE_FORWARD;
}

static int16_t authorize(const struct rewrite *a, struct acl_probe *probe, struct span encoded)
{
    if (!a->local.has_caught_up || !acl_probe_read(probe, encoded)) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    return probe->allowed[0] != 0 &&
                   rewrite_message_check_group(a, operation_of(a), probe->names[0])
               ? KAFKA_NONE
               : KAFKA_GROUP_AUTHORIZATION_FAILED;
}

/* As in Kafka, only a streams group can succeed a consumer group. */
static bool is_consumer_group(const struct rewrite *a, struct span id)
{
    const struct group_slot *slot = state_group(a->local.state, id);
    return slot != NULL && !is_streams_member(a) &&
           (!creates_group(a) || slot->committed->offsets.count > 0) &&
           (a->principal->is_relayed || local_authorize(&a->local, &a->req, ACL_DESCRIBE, ACL_GROUP,
                                                        id, KAFKA_NOT_COORDINATOR) == KAFKA_NONE);
}

static enum rewrite_step call_coordinator(struct rewrite *a, struct redirect *r)
{
    r->mark.group_id = r->groups.ids[r->at];
    r->lookup = (struct describe_groups_request){.groups = &r->mark.group_id, .groups_count = 1};
    a->call = (struct request){
        .api_key = creates_group(a) ? (int16_t)REQUEST_GROUP_MARK : (int16_t)API_DescribeGroups,
        .body = creates_group(a) ? (void *)&r->mark : &r->lookup,
        .principal = a->principal->is_relayed ? NULL : a->principal};
    return REWRITE_CALL;
}

static struct request_error read_call(const struct rewrite *a)
{
    if (!creates_group(a)) {
        const struct describe_groups_response *response = a->call_response;
        int16_t error = response->groups[0].error_code;
        return error == KAFKA_NONE ? NOT_FOUND("Kafka has no share or streams group of this name.")
                                   : (struct request_error){.error = error};
    }
    struct request_error result = *(const struct request_error *)a->call_response;
    if (result.error == KAFKA_POLICY_VIOLATION) {
        /* Streams' classic members do not leave when they stop, so their successors wait. */
        result.error =
            is_streams_member(a) ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_GROUP_ID_NOT_FOUND;
    }
    return result.error == KAFKA_NONE ? (struct request_error){.error = KAFKA_NOT_COORDINATOR}
                                      : result;
}

static void finish_group(struct redirect *r, struct request_error error)
{
    r->groups.errors[r->at++] = error;
    r->is_authorized = false;
}

static enum rewrite_step advance(struct rewrite *a, struct redirect *r)
{
    while (r->at < r->groups.count && a->local.leader_id == a->local.node_id) {
        struct span id = r->groups.ids[r->at];
        if (rewrite_message_is_upstream_group(a, id)) {
            finish_group(r, (struct request_error){.error = KAFKA_NOT_COORDINATOR});
        } else if (a->principal->is_relayed && !r->is_authorized) {
            return ask_kafka(a, &r->probe, id);
        } else if (is_consumer_group(a, id)) {
            finish_group(r, NOT_FOUND("This is a consumer group, which Roster coordinates."));
        } else {
            return call_coordinator(a, r);
        }
    }
    struct wire wire = rewrite_message_begin_response(a);
    share_streams_wire_write(&wire, a->header.api_key, &r->groups, &a->out);
    frame_end_response(&a->out, 0);
    return REWRITE_RESPOND;
}

enum rewrite_step rewrite_redirect_begin(struct rewrite *a)
{
    struct redirect *r = a->own = arena_alloc(a->arena, sizeof *r);
    if (!share_streams_wire_read(rewrite_message_request_body(a), a->header.api_key, a->arena,
                                 &r->groups)) {
        a->fault = codec_error_name(CODEC_MALFORMED);
        return REWRITE_CLOSE;
    }
    if (a->is_at_endpoint && rewrite_message_is_upstream_group(a, r->groups.ids[0])) {
        return REWRITE_PASS;
    }
    r->at = a->is_at_endpoint ? r->groups.count : 0;
    return advance(a, r);
}

enum rewrite_step rewrite_redirect_end(struct rewrite *a, struct span encoded)
{
    struct redirect *r = a->own;
    if (!a->principal->is_relayed || r->is_authorized) {
        finish_group(r, read_call(a));
        return advance(a, r);
    }
    int16_t error = authorize(a, &r->probe, encoded);
    if (error != KAFKA_NONE) {
        finish_group(r, (struct request_error){.error = error});
    } else {
        r->is_authorized = true;
    }
    return advance(a, r);
}
