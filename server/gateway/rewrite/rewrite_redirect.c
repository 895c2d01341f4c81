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

static bool creates_group(const struct rewrite *rewrite)
{
    return routes_find(rewrite->header.api_key)->at_endpoint == ROUTE_GROUP;
}

static bool is_streams_member(const struct rewrite *rewrite)
{
    return rewrite->header.api_key == ROUTE_KEY_StreamsGroupHeartbeat;
}

static enum acl_operation operation_of(const struct rewrite *rewrite)
{
    return creates_group(rewrite) ? ACL_READ : ACL_DESCRIBE;
}

static enum rewrite_step ask_kafka(struct rewrite *rewrite, struct acl_probe *probe, struct span id)
{
    *probe = (struct acl_probe){.kind = acl_probe_kind_of(operation_of(rewrite), ACL_GROUP),
                                .correlation_id = rewrite->header.correlation_id,
                                .count = 1,
                                .names = {id}};
    acl_probe_write(probe, &rewrite->out);
    return REWRITE_FORWARD;
}

static int16_t authorize(const struct rewrite *rewrite,
                         struct acl_probe *probe,
                         struct span encoded)
{
    if (!rewrite->local.has_caught_up) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    if (!acl_probe_read(probe, encoded)) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    if (probe->allowed[0] == 0) {
        return KAFKA_GROUP_AUTHORIZATION_FAILED;
    }
    bool is_allowed = rewrite_message_check_group(rewrite, operation_of(rewrite), probe->names[0]);
    return is_allowed ? KAFKA_NONE : KAFKA_GROUP_AUTHORIZATION_FAILED;
}

/* As in Kafka, only a streams group can succeed a consumer group. */
static bool is_consumer_group(const struct rewrite *rewrite, struct span id)
{
    const struct group_slot *slot = state_group(rewrite->local.state, id);
    if (slot == NULL || is_streams_member(rewrite)) {
        return false;
    }
    if (creates_group(rewrite) && slot->committed->offsets.count == 0) {
        return false;
    }
    /* Only an authorized client learns that the group exists. Kafka has checked a relayed login. */
    if (rewrite->principal->is_relayed) {
        return true;
    }
    int16_t error = local_authorize(&rewrite->local, &rewrite->req, ACL_DESCRIBE, ACL_GROUP, id,
                                    KAFKA_NOT_COORDINATOR);
    return error == KAFKA_NONE;
}

static enum rewrite_step call_coordinator(struct rewrite *rewrite, struct redirect *redirect)
{
    redirect->mark.group_id = redirect->groups.ids[redirect->at];
    redirect->lookup =
        (struct describe_groups_request){.groups = &redirect->mark.group_id, .groups_count = 1};
    if (creates_group(rewrite)) {
        rewrite->call = (struct request){.api_key = REQUEST_GROUP_MARK, .body = &redirect->mark};
    } else {
        rewrite->call = (struct request){.api_key = API_DescribeGroups, .body = &redirect->lookup};
    }
    /* A relayed login has been authorized already. */
    rewrite->call.principal = rewrite->principal->is_relayed ? NULL : rewrite->principal;
    return REWRITE_CALL;
}

static struct request_error read_call(const struct rewrite *rewrite)
{
    if (!creates_group(rewrite)) {
        const struct describe_groups_response *response = rewrite->call_response;
        int16_t error = response->groups[0].error_code;
        if (error == KAFKA_NONE) {
            return NOT_FOUND("Kafka has no share or streams group of this name.");
        }
        return (struct request_error){.error = error};
    }
    struct request_error result = *(const struct request_error *)rewrite->call_response;
    if (result.error == KAFKA_POLICY_VIOLATION) {
        /* Streams' classic members do not leave when they stop, so their successors wait. */
        result.error = is_streams_member(rewrite) ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS
                                                  : KAFKA_GROUP_ID_NOT_FOUND;
    }
    if (result.error == KAFKA_NONE) {
        /* The name is marked, so the client's next lookup leads to Kafka. */
        return (struct request_error){.error = KAFKA_NOT_COORDINATOR};
    }
    return result;
}

static void finish_group(struct redirect *redirect, struct request_error error)
{
    redirect->groups.errors[redirect->at++] = error;
    redirect->is_authorized = false;
}

/* Goes through the groups until one needs Kafka or the coordinator, and responds after the last. A
 * follower responds at once, with NOT_COORDINATOR for those that are left. */
static enum rewrite_step advance(struct rewrite *rewrite, struct redirect *redirect)
{
    while (redirect->at < redirect->groups.count &&
           rewrite->local.leader_id == rewrite->local.node_id) {
        struct span id = redirect->groups.ids[redirect->at];
        if (rewrite_message_is_upstream_group(rewrite, id)) {
            finish_group(redirect, (struct request_error){.error = KAFKA_NOT_COORDINATOR});
        } else if (rewrite->principal->is_relayed && !redirect->is_authorized) {
            return ask_kafka(rewrite, &redirect->probe, id);
        } else if (is_consumer_group(rewrite, id)) {
            finish_group(redirect,
                         NOT_FOUND("This is a consumer group, which Roster coordinates."));
        } else {
            return call_coordinator(rewrite, redirect);
        }
    }
    struct wire wire = rewrite_message_begin_response(rewrite);
    share_streams_wire_write(&wire, rewrite->header.api_key, &redirect->groups, &rewrite->out);
    frame_end_response(&rewrite->out, 0);
    return REWRITE_RESPOND;
}

enum rewrite_step rewrite_redirect_begin(struct rewrite *rewrite)
{
    struct redirect *redirect = arena_alloc(rewrite->arena, sizeof *redirect);
    rewrite->own = redirect;
    if (!share_streams_wire_read(rewrite_message_request_body(rewrite), rewrite->header.api_key,
                                 rewrite->arena, &redirect->groups)) {
        rewrite->fault = codec_error_name(CODEC_MALFORMED);
        return REWRITE_CLOSE;
    }
    if (rewrite->is_at_endpoint) {
        if (rewrite_message_is_upstream_group(rewrite, redirect->groups.ids[0])) {
            return REWRITE_PASS;
        }
        redirect->at = redirect->groups.count; /* the group keeps its NOT_COORDINATOR */
    }
    return advance(rewrite, redirect);
}

enum rewrite_step rewrite_redirect_end(struct rewrite *rewrite, struct span encoded)
{
    struct redirect *redirect = rewrite->own;
    bool has_asked_kafka = rewrite->principal->is_relayed && !redirect->is_authorized;
    if (!has_asked_kafka) {
        finish_group(redirect, read_call(rewrite));
        return advance(rewrite, redirect);
    }
    int16_t error = authorize(rewrite, &redirect->probe, encoded);
    if (error != KAFKA_NONE) {
        finish_group(redirect, (struct request_error){.error = error});
    } else {
        redirect->is_authorized = true;
    }
    return advance(rewrite, redirect);
}
