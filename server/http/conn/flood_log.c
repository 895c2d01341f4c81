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
    sources_count_flood_step(conn->source, port->options.name, &port->unauthenticated_floods,
                             (int64_t)uv_now(port->env.loop));
}
