# Tests the APIs that any node handles by itself, each with state built from records.
add_executable(test_local
    fixture.c
    test_catching_up.c
    test_discovery.c
    test_fetch.c
    test_leader_epoch.c
    test_list_offsets.c
    test_metadata.c
    test_unsupported.c)
target_include_directories(test_local PRIVATE
    ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/tests/unit/rpc)
target_link_libraries(test_local PRIVATE kafka_local PkgConfig::CRITERION)
add_test(NAME local.unit COMMAND test_local)
