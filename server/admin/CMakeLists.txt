# The admin port. It is a library of its own, because simulated nodes have no HTTP.
set(OPENAPI ${PROJECT_SOURCE_DIR}/docs/openapi.json)
add_custom_command(OUTPUT openapi_file.c
    COMMAND ${CMAKE_COMMAND} -DIN=${OPENAPI} -DOUT=openapi_file.c
        -P ${CMAKE_CURRENT_SOURCE_DIR}/openapi.cmake
    DEPENDS ${OPENAPI} openapi.cmake)
add_library(admin STATIC
    answer.c
    audit_line.c
    backup.c
    body.c
    cluster.c
    cluster_change.c
    exchange.c
    feature_level.c
    group.c
    group_delete.c
    group_offsets.c
    group_owners.c
    group_seek.c
    group_start.c
    group_topics.c
    groups.c
    incoming.c
    lag.c
    listen.c
    member.c
    metrics/exposition.c
    metrics/family_groups.c
    metrics/family_node.c
    metrics/lowest.c
    metrics/metrics.c
    metrics/status.c
    metrics/survey.c
    openapi.c
    page.c
    percent.c
    ${CMAKE_CURRENT_BINARY_DIR}/openapi_file.c
    port.c
    probes.c
    query.c
    refusal.c
    route.c
    sender.c
    shape.c
    shard_change.c
    shard_holders.c
    shards.c
    topic.c
    topic_change.c
    topic_page.c
    topics.c)
target_link_libraries(admin PUBLIC backup shell PkgConfig::MICROHTTPD PkgConfig::JANSSON)
