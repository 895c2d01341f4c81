add_executable(test_admin test_health.c test_lag_history.c test_node_report.c test_units.c)
target_link_libraries(test_admin PRIVATE state_fixture admin PkgConfig::JANSSON PkgConfig::CRITERION)
add_test(NAME admin.unit COMMAND test_admin)
