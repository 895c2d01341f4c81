# What the offset sync stores. tests/integration/gateway has real nodes.
add_executable(test_move_starts test_move_starts.c)
target_link_libraries(test_move_starts PRIVATE gateway PkgConfig::CRITERION)
add_test(NAME move_starts.unit COMMAND test_move_starts)
