/* The probes of client.h: reads that are not retried, for commands that can go on without a
 * response. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/client/retry.h"
#include "server/system/clock.h"

static json_t *get_from(struct client *client,
                        const char *host,
                        int port,
                        const char *path,
                        int64_t ms)
{
    char *node;
    ms = min(ms, time_limit_read_ms());
    if (ms <= 0) {
        return NULL;
    }
    const char *scheme = nodes_has_tls(client->nodes.urls[client->at]) ? "https" : "http";
    bool is_ipv6 = strchr(host, ':') != NULL;
    ensure(asprintf(&node, is_ipv6 ? "%s://[%s]:%d" : "%s://%s:%d", scheme, host, port) > 0);
    enum attempt_outcome outcome =
        attempt_run(client, &(struct client_request){.method = "GET", .path = path}, node, ms);
    free(node);
    return attempt_json(client, outcome);
}

json_t *client_get_from(struct client *client, const char *host, int port, const char *path)
{
    return get_from(client, host, port, path, ATTEMPT_MS);
}

json_t *client_await_from(struct client *client, const char *host, int port, const char *path)
{
    return get_from(client, host, port, path, client->timeout_ms);
}

json_t *client_probe_at(struct client *client, size_t node, const char *path)
{
    const struct client_request request = {.method = "GET", .path = path};
    /* Hung nodes must leave time for the other nodes, and for the rest of the command. */
    int64_t share_ms = time_limit_left_ms() / (int64_t)(client->nodes.count + 1);
    int64_t timeout_ms = min(max(share_ms, TIME_LIMIT_READ_MS), CLIENT_TIMEOUT_MS);
    timeout_ms = min(timeout_ms, time_limit_read_ms());
    if (timeout_ms <= 0) {
        return NULL;
    }
    client->tls_failures = 0;
    enum attempt_outcome outcome =
        attempt_run(client, &request, client->nodes.urls[node], timeout_ms);
    bool is_rejected = client->tls_failures > 0 || attempt_status(client) >= STATUS_BAD_REQUEST;
    bool is_new_message = strcmp(client->reported, client->message) != 0;
    if (is_rejected && is_new_message) {
        memcpy(client->reported, client->message, sizeof client->reported);
        ctl_error("%s", client->reported);
    }
    return attempt_json(client, outcome);
}

json_t *client_probe(struct client *client, const char *path)
{
    int64_t began_ms = clock_monotonic_ms();
    client->has_lost_write = false;
    enum attempt_outcome outcome =
        retry_run(client, &(struct client_request){.method = "GET", .path = path}, 1);
    client->probed_ms += clock_monotonic_ms() - began_ms;
    client->was_probe_rejected |= outcome != ATTEMPT_DONE && outcome != ATTEMPT_TRY_NEXT;
    return attempt_json(client, outcome);
}

bool client_pause(int64_t began_ms)
{
    if (time_limit_has_passed() || clock_monotonic_ms() - began_ms >= CLIENT_PROBES_MS) {
        return false;
    }
    retry_pause(RETRY_PAUSE_MS);
    return true;
}

bool client_was_rejected(const struct client *client)
{
    return client->was_probe_rejected;
}

bool client_has_reached_node(const struct client *client)
{
    return client->has_reached_node;
}

enum ctl_status client_report_timeout(const struct client *client)
{
    return retry_report(client, ATTEMPT_TRY_NEXT);
}

void client_add_last_node(struct client *client)
{
    /* If the list is full, the node replaces its last entry. */
    client->at = min(client->nodes.count, (size_t)NODES_MAX - 1);
    client->nodes.count = client->at + 1;
    memcpy(client->nodes.urls[client->at], client->endpoint, sizeof client->endpoint);
    client->added = client->nodes.urls[client->at];
}

const char *client_added_node(const struct client *client)
{
    return client->added;
}

void client_reset_probes(struct client *client)
{
    client->probed_ms = 0;
    client->was_probe_rejected = false;
    client->has_reached_node = false;
}
