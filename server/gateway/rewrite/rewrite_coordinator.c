/* FindCoordinator. Lookups of Roster's groups are served locally. Those of Kafka's groups and of
 * transactions go to Kafka, and the result is mapped to that broker's proxy endpoint. */
#include "server/gateway/rewrite/rewrite_message.h"

enum { KEY_GROUP = 0, KEY_TRANSACTION = 1 };
enum { RESET_PERIOD_MS = 3000 };

static bool is_own_group(const struct rewrite *a, const void *key)
{
    return !rewrite_message_is_upstream_group(a, *(const struct span *)key);
}

static enum rewrite_step begin_groups(struct rewrite *a, struct find_coordinator_request *request)
{
    struct rewrite_items keys =
        rewrite_message_split(a, REWRITE_ITEMS(request->coordinator_keys),
                              &request->coordinator_keys_count, is_own_group);
    struct find_coordinator_request *own = a->own = codec_new(a->arena, a->api->request(), 1);
    own->coordinator_keys = keys.at;
    own->coordinator_keys_count = keys.count;
    return request->coordinator_keys_count > 0
               ? rewrite_message_forward(a)
               : rewrite_message_respond(a, rewrite_message_local(a, own));
}

enum rewrite_step rewrite_coordinator_begin(struct rewrite *a)
{
    struct find_coordinator_request *request = a->request;
    if (request->key_type == KEY_GROUP && a->req.api_version >= 4) {
        return begin_groups(a, request);
    }
    bool is_upstream = request->key_type == KEY_TRANSACTION ||
                       (request->key_type == KEY_GROUP && !is_own_group(a, &request->key));
    return is_upstream ? rewrite_message_pass_request(a)
                       : rewrite_message_respond(a, rewrite_message_local(a, request));
}

/* Decides whether this lookup of a group fails, which makes librdkafka's consumer forget its
 * coordinator's address. A consumer that cannot connect asks every second or two, on any connection
 * to any node. So all nodes reject in the first half of each period, and let it connect in the
 * second. */
static bool take_reset(struct rewrite *a)
{
    int64_t period = a->wall_ms / RESET_PERIOD_MS;
    bool is_first_half = a->wall_ms % RESET_PERIOD_MS < RESET_PERIOD_MS / 2;
    /* Producers and admin clients retry on the same connection, and only twice. */
    bool is_retry = a->local.memo->reset_period == period;
    if (!is_first_half || is_retry) {
        return false;
    }
    a->local.memo->reset_period = period;
    return true;
}

static void clear_address(struct find_coordinator_response_coordinator *named)
{
    named->node_id = -1;
    named->host = SPAN_EMPTY;
    named->port = -1;
}

static void reject(struct find_coordinator_response_coordinator *named, const char *message)
{
    named->error_code = KAFKA_COORDINATOR_NOT_AVAILABLE;
    named->error_message = span_from_cstr(message);
    clear_address(named);
}

static void redirect(struct rewrite *a, struct find_coordinator_response_coordinator *named)
{
    named->error_message = rewrite_message_redact(a, named->error_message);
    if (named->error_code != KAFKA_NONE) {
        clear_address(named);
        return;
    }
    const struct broker_map_endpoint *endpoint =
        broker_map_endpoint(a->broker_map, a->listener, named->node_id);
    if (endpoint == NULL) {
        rewrite_message_report_broker(a, named->node_id);
        reject(named, "The gateway has no port for the coordinator yet.");
        return;
    }
    named->host = endpoint->host;
    named->port = endpoint->port;
    if (endpoint->alias_id == 0) {
        return;
    }

    /* The client may be dialling a lost node. librdkafka gets no alias for a group, because its
     * producers look up groups too. They cache the broker, and wait for it for ever once Metadata
     * drops it. */
    const struct find_coordinator_request *request = a->request;
    enum client_library library = a->local.memo->library;
    bool is_librdkafka = library == LIBRARY_LIBRDKAFKA || library == LIBRARY_OLD_LIBRDKAFKA;
    if (is_librdkafka && request->key_type == KEY_GROUP) {
        if (take_reset(a)) {
            reject(named, "The coordinator's address may have changed. Ask again.");
        }
    } else if (rewrite_message_shows_alias(a, endpoint)) {
        named->node_id = endpoint->alias_id;
    }
}

static struct find_coordinator_response *without_kafka(struct rewrite *a)
{
    const struct find_coordinator_request *request = a->request;
    struct find_coordinator_response *response =
        codec_new(a->arena, find_coordinator_response_schema(), 1);
    response->error_code = KAFKA_COORDINATOR_NOT_AVAILABLE;
    response->error_message = SPAN_LITERAL("The gateway cannot reach Kafka.");
    response->coordinators_count = request->coordinator_keys_count;
    response->coordinators =
        codec_new_yielding(a->arena, find_coordinator_response_coordinator_schema(),
                           request->coordinator_keys_count, a->req.yield);
    for (int32_t i = 0; i < request->coordinator_keys_count; i++) {
        response->coordinators[i].key = request->coordinator_keys[i];
        response->coordinators[i].error_code = KAFKA_COORDINATOR_NOT_AVAILABLE;
        yield_steps(a->req.yield, 1);
    }
    return response;
}

enum rewrite_step rewrite_coordinator_end(struct rewrite *a, struct span encoded)
{
    struct find_coordinator_response *response = rewrite_message_decode(a, encoded);
    response = response != NULL ? response : without_kafka(a);
    for (int32_t i = 0; i < response->coordinators_count; i++) {
        redirect(a, &response->coordinators[i]);
    }
    if (a->own != NULL) {
        const struct find_coordinator_response *own = rewrite_message_local(a, a->own);
        response->coordinators = rewrite_message_join(a, REWRITE_ITEMS(response->coordinators),
                                                      REWRITE_ITEMS(own->coordinators));
        response->coordinators_count += own->coordinators_count;
    }
    if (a->req.api_version < 4) {
        struct find_coordinator_response_coordinator one = {
            .node_id = response->node_id,
            .error_code = response->error_code,
            .error_message = response->error_message};
        redirect(a, &one);
        response->error_code = one.error_code;
        response->error_message = one.error_message;
        response->node_id = one.node_id;
        response->host = one.host;
        response->port = one.port;
    }
    return rewrite_message_respond(a, response);
}
