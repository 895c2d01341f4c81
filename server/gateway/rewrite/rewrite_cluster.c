/* DescribeCluster. Lists Kafka's brokers at their proxy endpoints. Omits Roster's nodes, because
 * tools place replicas on the listed brokers. Closes the connection if Kafka does not respond. */
#include "server/gateway/rewrite/rewrite_message.h"

enum { ENDPOINT_BROKERS = 1 };

enum rewrite_step rewrite_cluster_begin(struct rewrite *rewrite)
{
    const struct describe_cluster_request *request = rewrite->request;
    if (request->endpoint_type == ENDPOINT_BROKERS) {
        return rewrite_message_pass_request(rewrite);
    }
    return rewrite_message_respond_locally(rewrite, request); /* an error */
}

enum rewrite_step rewrite_cluster_end(struct rewrite *rewrite, struct span encoded)
{
    struct describe_cluster_response *response = rewrite_message_decode(rewrite, encoded);
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    /* The endpoints lead to the brokers of the known cluster only. */
    if (response->error_code == KAFKA_NONE &&
        !span_equal(response->cluster_id, rewrite->broker_map->cluster_id)) {
        return REWRITE_CLOSE;
    }

    int32_t count = 0;
    bool has_controller = false;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        struct describe_cluster_response_broker broker = response->brokers[i];
        const struct broker_map_endpoint *endpoint =
            broker_map_endpoint(rewrite->broker_map, rewrite->listener, broker.broker_id);
        yield_steps(rewrite->req.yield, 1);
        if (endpoint != NULL) {
            broker.host = endpoint->host;
            broker.port = endpoint->port;
            response->brokers[count++] = broker;
            if (broker.broker_id == response->controller_id) {
                has_controller = true;
            }
        }
    }
    response->brokers_count = count;
    /* Clients look the controller up among the brokers, so it must be a listed one. */
    if (!has_controller) {
        response->controller_id = count > 0 ? response->brokers[0].broker_id : -1;
    }
    response->error_message = rewrite_message_redact(rewrite, response->error_message);
    return rewrite_message_respond(rewrite, response);
}
