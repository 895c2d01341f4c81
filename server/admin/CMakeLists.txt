# The admin port. It is a library of its own, because simulated nodes have no HTTP.
add_library(admin STATIC
    admin.c
    backup.c
    cluster.c
    cluster_change.c
    group_plan.c
    group_policy.c
    group_policy_change.c
    feature_level.c
    group.c
    group_delete.c
    group_history.c
    group_offsets.c
    group_owners.c
    group_remove_member.c
    group_seek.c
    group_shard_list.c
    group_start.c
    group_topics.c
    groups.c
    gateway_status.c
    gateway_lists.c
    gateway_move.c
    health/check_group.c
    health/check_history.c
    health/check_members.c
    health/check_shards.c
    health/finding.c
    health/health.c
    health/report.c
    health/shard_status.c
    kafka_offsets.c
    lag.c
    member.c
    metrics/exposition.c
    metrics/family_groups.c
    metrics/family_kafka.c
    metrics/family_node.c
    metrics/top_k.c
    metrics/metrics.c
    metrics/status.c
    metrics/group_scan.c
    named_shards.c
    owner_epoch.c
    probes.c
    quotas.c
    shard_change.c
    shard_holders.c
    grant.c
    acl_routes.c
    shards.c
    topic_change.c
    topic_offsets.c
    topic_page.c
    topics.c
    users.c
    web.c)
target_link_libraries(admin PUBLIC backup http gateway)
embed(admin openapi_file ${PROJECT_SOURCE_DIR}/docs/openapi.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS web_files.def)
file(STRINGS web_files.def rows REGEX "^WEB_FILE")
foreach(row IN LISTS rows)
    string(REGEX MATCH "\"([^\"]+)\".* ([a-z_]+)" found ${row})
    embed(admin ${CMAKE_MATCH_2} ${CMAKE_CURRENT_SOURCE_DIR}/web/${CMAKE_MATCH_1})
endforeach()
