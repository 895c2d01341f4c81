# A real node, for the tests that need processes.
add_executable(raftlog_node id_list.c node_settings.c raftlog_node.c)
target_link_libraries(raftlog_node PRIVATE raftlog)

integration_tests(raftlog RAFTLOG_NODE=$<TARGET_FILE:raftlog_node>)
# These run one after the other, so their COST makes them start first.
set_tests_properties(raftlog.nodes raftlog.disks raftlog.peers PROPERTIES
    RESOURCE_LOCK raftlog_ports COST 1000)
