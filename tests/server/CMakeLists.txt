add_executable(test_shell
    config_stage.c
    stage.c
    test_admission.c
    test_api_versions.c
    test_audit.c
    test_buckets.c
    test_compute.c
    test_config.c
    test_config_check.c
    test_conns.c
    test_conns_budget.c
    test_conns_end.c
    test_conns_hold.c
    test_conns_limits.c
    test_conns_random.c
    test_conns_turn.c
    test_datadir.c
    test_driver.c
    test_endpoint.c
    test_inbox.c
    test_limits.c
    test_pattern.c
    test_pattern_limits.c
    test_slicer.c
    test_turn.c)
target_link_libraries(test_shell PRIVATE shell PkgConfig::CRITERION)
target_link_options(test_shell PRIVATE LINKER:--wrap=raftlog_propose,--wrap=raftlog_close,--wrap=raftlog_open)
add_test(NAME server.unit COMMAND test_shell)

add_executable(test_dispatch stage.c test_dispatch.c)
target_link_libraries(test_dispatch PRIVATE http PkgConfig::CRITERION)
target_link_options(test_dispatch PRIVATE
    LINKER:--wrap=coordinator_request,--wrap=raftlog_stats,--wrap=clock_gettime,--wrap=meter_charge)
add_test(NAME server.dispatch COMMAND test_dispatch)

add_executable(check_heap_sweep check_heap_sweep.c
    ${PROJECT_SOURCE_DIR}/server/system/heap.c ${PROJECT_SOURCE_DIR}/server/system/heap_sweep.c)
target_link_libraries(check_heap_sweep PRIVATE shell)
add_test(NAME server.heap_sweep COMMAND check_heap_sweep)

add_executable(check_growth check_growth.c)
target_link_libraries(check_growth PRIVATE shell)
if(NOT ROSTER_SANITIZE) # a sanitizer has an allocator of its own
    add_test(NAME server.growth COMMAND check_growth)
endif()

# One live node each, by its command line, its sockets and its signals.
foreach(name daemon hostile limits protocol service)
    add_test(NAME server.${name}
        COMMAND /usr/bin/python3 -m unittest test_${name}
        WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(server.${name} PROPERTIES
        ENVIRONMENT "ROSTERD=$<TARGET_FILE:rosterd>")
endforeach()
set_tests_properties(server.daemon server.hostile server.limits PROPERTIES LABELS long)
