/* DescribeCluster. Lists Kafka's brokers at their proxy endpoints. Omits Roster's nodes, because
 * tools place replicas on the listed brokers. Closes the connection if Kafka does not respond. */
#include "server/gateway/rewrite/rewrite_message.h"

enum { ENDPOINT_BROKERS = 1 };

enum rewrite_step rewrite_cluster_begin(struct rewrite *a)
{
    const struct describe_cluster_request *request = a->request;
    if (request->endpoint_type == ENDPOINT_BROKERS) {
        return rewrite_message_pass_request(a);
    }
    return rewrite_message_respond(a, rewrite_message_local(a, request)); /* an error */
}

enum rewrite_step rewrite_cluster_end(struct rewrite *a, struct span encoded)
{
    struct describe_cluster_response *response = rewrite_message_decode(a, encoded);
    if (response == NULL || (response->error_code == KAFKA_NONE &&
                             !span_equal(response->cluster_id, a->broker_map->cluster_id))) {
        return REWRITE_CLOSE;
    }
    int32_t count = 0;
    bool has_controller = false;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        struct describe_cluster_response_broker broker = response->brokers[i];
        const struct broker_map_endpoint *endpoint =
            broker_map_endpoint(a->broker_map, a->listener, broker.broker_id);
        yield_steps(a->req.yield, 1);
        if (endpoint != NULL) {
            broker.host = endpoint->host;
            broker.port = endpoint->port;
            response->brokers[count++] = broker;
            has_controller |= broker.broker_id == response->controller_id;
        }
    }
    response->brokers_count = count;
    if (!has_controller) {
        response->controller_id = count > 0 ? response->brokers[0].broker_id : -1;
    }
    response->error_message = rewrite_message_redact(a, response->error_message);
    return rewrite_message_respond(a, response);
}
