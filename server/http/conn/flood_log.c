#include "server/http/conn/flood_log.h"

#include "server/http/conn/http_conn.h"
#include "server/http/limits.h"
#include "server/net/sources.h"

void flood_log_count_step(struct http_conn *conn, bool is_last)
{
    bool may_yet_log_in = !is_last && conn->anonymous_steps < HTTP_LOGIN_STEPS;
    if (may_yet_log_in) {
        conn->anonymous_steps++;
        return;
    }

    struct port *port = conn->port;
    struct source_network *network = conn->source->network;
    int64_t now_ms = (int64_t)uv_now(port->env.loop);
    if (now_ms - network->flood_began_ms >= HTTP_FLOOD_MS) {
        network->flood_began_ms = now_ms;
        network->flood_steps = 0;
    }
    network->flood_steps++;
    if (network->flood_steps == HTTP_FLOOD_STEPS) {
        log_limited(&port->unauthenticated_floods, LOG_LEVEL_WARN,
                    "unauthenticated_flood listener=%s client=%s connections=%zu",
                    port->options.name, conn->source->host, network->conns_count);
    }
}
