# What both HTTP ports share. Simulated nodes have no HTTP.
add_library(http STATIC
    access_log.c
    exchange.c
    inflight.c
    percent.c
    port.c
    query.c
    rate_limit.c
    reject.c
    respond.c
    route.c
    ../system/worker_id.c
    auth/authn.c
    auth/authz.c
    auth/csrf.c
    auth/tokens.c
    conn/http_conn.c
    conn/idle_timeout.c
    conn/incoming.c
    conn/keepalive.c
    conn/outgoing.c
    conn/transport.c
    forward/envelope.c
    forward/forward.c
    forward/remote.c
    json/body.c
    json/json_body.c
    json/json_writer.c
    json/page.c)
target_link_libraries(http PUBLIC http_request_parser auth server tls PkgConfig::JANSSON)

# A library of its own, so that its fuzzer needs no node.
add_library(http_request_parser STATIC conn/parser.c)
target_link_libraries(http_request_parser PUBLIC roster_options)

# Debian 12 has llhttp only as C sources, in node-llhttp.
pkg_check_modules(LLHTTP IMPORTED_TARGET GLOBAL libllhttp>=8.1)
if(LLHTTP_FOUND)
    target_link_libraries(http_request_parser PUBLIC PkgConfig::LLHTTP)
else()
    find_path(LLHTTP_SOURCE_DIR llhttp.c PATHS /usr/share/llhttp)
    find_path(LLHTTP_HEADER_DIR llhttp.h PATHS /usr/share/include/llhttp)
    if(NOT LLHTTP_SOURCE_DIR OR NOT LLHTTP_HEADER_DIR)
        message(FATAL_ERROR "llhttp was not found. Install libllhttp-dev, or node-llhttp on Debian 12.")
    endif()
    add_library(llhttp STATIC
        ${LLHTTP_SOURCE_DIR}/api.c ${LLHTTP_SOURCE_DIR}/http.c ${LLHTTP_SOURCE_DIR}/llhttp.c)
    target_include_directories(llhttp SYSTEM PUBLIC ${LLHTTP_HEADER_DIR})
    target_compile_definitions(llhttp PRIVATE LLHTTP_STRICT_MODE=1)
    # It gets Roster's hardening and sanitizers, but not its warnings.
    target_link_libraries(llhttp PRIVATE roster_options)
    target_compile_options(llhttp PRIVATE -w $<$<BOOL:${ROSTER_FUZZ}>:-fsanitize=fuzzer-no-link>)
    target_link_options(llhttp INTERFACE $<$<BOOL:${ROSTER_FUZZ}>:-fsanitize=fuzzer-no-link>)
    target_link_libraries(http_request_parser PUBLIC llhttp)
endif()

# Makes a file a part of the target, as the bytes NAME[] and their number NAME_len.
function(embed target name file)
    set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/embed.cmake)
    add_custom_command(OUTPUT ${name}.c
        COMMAND ${CMAKE_COMMAND} -DIN=${file} -DNAME=${name} -P ${script}
        DEPENDS ${file} ${script})
    target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
endfunction()
