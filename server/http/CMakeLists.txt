# What both HTTP ports share. Simulated nodes have no HTTP.
add_library(http STATIC
    answer.c
    audit_line.c
    body.c
    caller.c
    clearance.c
    desk.c
    document.c
    exchange.c
    host.c
    identity.c
    incoming.c
    listen.c
    outgoing.c
    page.c
    percent.c
    port.c
    query.c
    quota.c
    ration.c
    refusal.c
    route.c
    sender.c
    shape.c
    tokens.c
    tunnel.c
    tunnel_end.c
    writer.c)
target_link_libraries(http PUBLIC login shell tls PkgConfig::MICROHTTPD PkgConfig::JANSSON)

# Makes a file a part of the target, as the bytes NAME[] and their number NAME_len.
function(embed target name file)
    set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/embed.cmake)
    add_custom_command(OUTPUT ${name}.c
        COMMAND ${CMAKE_COMMAND} -DIN=${file} -DNAME=${name} -P ${script}
        DEPENDS ${file} ${script})
    target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
endfunction()
