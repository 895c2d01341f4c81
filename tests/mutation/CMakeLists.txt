# The part of raftlog into which mutation 2 is compiled. It is compiled here, so that errors in it are
# noticed.
add_library(lazy_disk OBJECT ../mutation/lazy_disk.c)
target_link_libraries(lazy_disk PRIVATE roster_options raft_library)

# A rosterd in which certain entries crash when they are applied. It has a folder of its own, so that
# it can take the place of the real one on a PATH.
add_executable(crashing_rosterd crashing_apply.c $<TARGET_OBJECTS:rosterd>)
target_link_libraries(crashing_rosterd PRIVATE $<TARGET_PROPERTY:rosterd,LINK_LIBRARIES>)
target_link_options(crashing_rosterd PRIVATE -Wl,--wrap=state_apply)
set_target_properties(crashing_rosterd PROPERTIES OUTPUT_NAME rosterd RUNTIME_OUTPUT_DIRECTORY crashing)

# A rosterd that handles assertions as a release does, and has a bug in its health monitor.
get_target_property(rosterd_sources rosterd SOURCES)
list(TRANSFORM rosterd_sources PREPEND ${PROJECT_SOURCE_DIR}/server/)
add_executable(broken_monitor_rosterd broken_monitor.c ${rosterd_sources})
target_compile_definitions(broken_monitor_rosterd PRIVATE IS_TEST_BUILD=0)
target_link_libraries(broken_monitor_rosterd PRIVATE $<TARGET_PROPERTY:rosterd,LINK_LIBRARIES>)
target_link_options(broken_monitor_rosterd PRIVATE -Wl,--wrap=backlog_add)

python_test(mutation.rules unit test_mutation.py)
