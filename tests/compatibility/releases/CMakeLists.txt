# The frozen files of each release (README.md).
add_executable(log_writer log_writer.c record_json.c)
target_link_libraries(log_writer PRIVATE core raftlog PkgConfig::JANSSON)

integration_tests(releases LOGDUMP=$<TARGET_FILE:logdump> LOG_WRITER=$<TARGET_FILE:log_writer>
    RUN_SCENARIOS=$<TARGET_FILE:run_scenarios>)
