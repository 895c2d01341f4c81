# What both HTTP ports share. Simulated nodes have no HTTP.
add_library(http STATIC
    answer.c
    audit_line.c
    body.c
    caller.c
    desk.c
    document.c
    exchange.c
    incoming.c
    listen.c
    outgoing.c
    page.c
    percent.c
    port.c
    query.c
    refusal.c
    route.c
    sender.c
    shape.c
    writer.c)
target_link_libraries(http PUBLIC shell PkgConfig::MICROHTTPD PkgConfig::JANSSON)
