include(json/yyjson.cmake)

# What both HTTP ports share. Simulated nodes have no HTTP.
add_library(http STATIC
    access_log.c
    error_status.c
    exchange.c
    inflight.c
    percent.c
    port.c
    query.c
    rate_limit.c
    reject.c
    respond.c
    route.c
    search.c
    ../system/worker_id.c
    auth/authn.c
    auth/authz.c
    auth/csrf.c
    auth/login_page.c
    auth/tokens.c
    conn/address_limit.c
    conn/flood_log.c
    conn/http_conn.c
    conn/idle_timeout.c
    conn/incoming.c
    conn/keepalive.c
    conn/outgoing.c
    conn/run_queue.c
    conn/transport.c
    forward/envelope.c
    forward/forward.c
    forward/remote.c
    json/body.c
    json/json_body.c
    json/json_writer.c
    json/page.c)
target_link_libraries(http PUBLIC http_request_parser auth server tls yyjson_library PkgConfig::PCRE2)
