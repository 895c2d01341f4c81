# rosterd_next stands in for the next release: it is rosterd with one more feature level.
add_executable(rosterd_next next_level.c $<TARGET_OBJECTS:rosterd>)
get_target_property(rosterd_libraries rosterd LINK_LIBRARIES)
target_link_libraries(rosterd_next PRIVATE ${rosterd_libraries})
set_target_properties(rosterd_next PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/server)

# rosterd_other stands in for a release that applies one record differently, at the same level.
add_executable(rosterd_other other_release.c $<TARGET_OBJECTS:rosterd>)
target_link_libraries(rosterd_other PRIVATE ${rosterd_libraries})
target_link_options(rosterd_other PRIVATE -Wl,--wrap=raftlog_open,--wrap=state_apply)
set_target_properties(rosterd_other PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/server)

integration_tests(upgrade
    ROSTERD_NEXT=$<TARGET_FILE:rosterd_next> ROSTERD_OTHER=$<TARGET_FILE:rosterd_other>)
