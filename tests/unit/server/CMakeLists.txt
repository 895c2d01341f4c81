add_executable(test_server
    config/config_fixture.c
    net/fixture.c
    kafka/test_api_versions.c
    system/test_audit.c
    core/containers/test_token_buckets.c
    driver/test_compute.c
    config/test_config.c
    config/test_config_check.c
    net/test_conns.c
    net/test_conns_budget.c
    net/test_conns_end.c
    net/test_conns_fairness.c
    net/test_conns_hold.c
    net/test_conns_limits.c
    net/test_conns_random.c
    net/test_conns_loop_budget.c
    system/test_datadir.c
    driver/test_driver.c
    config/test_endpoint.c
    net/test_inbox.c
    net/test_limits.c
    net/test_listener.c
    system/test_log_json.c
    system/test_rejections.c
    system/test_stack_pool.c
    system/test_warnings.c
    driver/test_pattern.c
    driver/test_pattern_limits.c
    driver/test_scheduler.c
    net/test_loop_budget.c)
target_link_libraries(test_server PRIVATE server PkgConfig::JANSSON PkgConfig::CRITERION)
target_link_options(test_server PRIVATE
    LINKER:--wrap=raftlog_propose,--wrap=raftlog_close,--wrap=raftlog_open,--wrap=raftlog_cluster_identity
    LINKER:--wrap=raftlog_stats)
add_test(NAME server.unit COMMAND test_server)

add_executable(test_dispatch net/fixture.c kafka/test_dispatch.c)
target_link_libraries(test_dispatch PRIVATE http PkgConfig::CRITERION)
target_link_options(test_dispatch PRIVATE
    LINKER:--wrap=coordinator_request,--wrap=raftlog_stats,--wrap=clock_gettime,--wrap=quota_meter_charge)
add_test(NAME server.dispatch COMMAND test_dispatch)
