# Tests of raftlog: units (Criterion), the guard in a simulation, and real processes.
add_executable(test_raftlog
    directory.c
    leader.c
    log_files.c
    syncs.c
    test_ballot.c
    test_batch.c
    test_caught_up.c
    test_data_dir.c
    test_era.c
    test_fsm.c
    test_handover.c
    test_haste.c
    test_hello.c
    test_leading.c
    test_library.c
    test_loaded.c
    test_memory.c
    test_messages.c
    test_order.c
    test_peer_frame.c
    test_posix_fallocate.c
    test_raft_dir.c
    test_raft_sum.c
    test_recover.c
    test_rejoin.c
    test_repair.c
    test_rules.c
    test_shed.c
    test_snapshot.c
    test_submission.c
    test_syscall.c
    test_ticks.c
    test_truncation.c)
target_link_libraries(test_raftlog PRIVATE raftlog raft_library PkgConfig::CRITERION)
target_link_options(test_raftlog PRIVATE
    LINKER:--wrap=fsync,--wrap=raft_apply,--wrap=raft_barrier,--wrap=raft_start,--wrap=raft_transfer)
add_test(NAME raftlog.unit COMMAND test_raftlog)

# These need the library's own start and barrier.
add_executable(test_pace test_pace.c)
target_link_libraries(test_pace PRIVATE raftlog raft_library PkgConfig::CRITERION)
add_test(NAME raftlog.pace COMMAND test_pace)
add_executable(test_rivals test_rivals.c)
target_link_libraries(test_rivals PRIVATE raftlog raft_library PkgConfig::CRITERION)
add_test(NAME raftlog.rivals COMMAND test_rivals)

# The rules of eras, without the product's code.
add_executable(era_model model/main.c model/node.c)
target_link_libraries(era_model PRIVATE roster_options)
add_test(NAME raftlog.model COMMAND era_model 1 2000)

# The guard alone, above a simulated disk and network.
add_executable(raftlog_sim
    sim_cases.c sim_check.c sim_copy.c sim_disk.c sim_events.c sim_faults.c sim_io.c sim_main.c
    sim_node.c sim_run.c sim_wipe.c)
target_link_libraries(raftlog_sim PRIVATE raftlog raft_library)
foreach(fault S1 S3 S5 L1 L2 L7 G8 G9)
    add_test(NAME raftlog.fault.${fault} COMMAND raftlog_sim case ${fault})
    set_tests_properties(raftlog.fault.${fault} PROPERTIES
        ENVIRONMENT ASAN_OPTIONS=handle_segv=0) # a fault may be a crash of the library
endforeach()
add_test(NAME raftlog.sim.three COMMAND raftlog_sim 1 40 30 3 faults=7ff one=1 chunk=16)
# Messages that are cut to a few entries, and emptied disks: a node with part of the log must not
# vote. With these two seeds the test fails if any accepted message ends a rejoin.
add_test(NAME raftlog.sim.cut COMMAND raftlog_sim 1 60 20 3 faults=bb one=1 chunk=8)
foreach(seed 132 146)
    add_test(NAME raftlog.sim.cut.${seed}
        COMMAND raftlog_sim ${seed} ${seed} 30 3 faults=bb one=1 chunk=2 rules=7fff)
endforeach()
add_test(NAME raftlog.sim.paced COMMAND raftlog_sim 1 30 30 3 faults=7ff one=1 pace=2)
add_test(NAME raftlog.sim.five COMMAND raftlog_sim 1 20 30 5 faults=7ff one=1 hostile=2)

# A real node, for the tests that need processes.
add_executable(raftlog_node id_list.c node_settings.c raftlog_node.c)
target_link_libraries(raftlog_node PRIVATE raftlog)

add_executable(raftlog_figure8 figure8.c)
target_link_libraries(raftlog_figure8 PRIVATE raftlog raft_library)
add_test(NAME raftlog.fault.S2 COMMAND raftlog_figure8)
set_tests_properties(raftlog.fault.S2 PROPERTIES ENVIRONMENT ASAN_OPTIONS=detect_leaks=0)
foreach(group nodes disks peers)
    add_test(NAME raftlog.${group}
        COMMAND /usr/bin/python3 -W ignore ${CMAKE_CURRENT_SOURCE_DIR}/test_${group}.py
            $<TARGET_FILE:raftlog_node>)
    set_tests_properties(raftlog.${group} PROPERTIES LABELS long RESOURCE_LOCK raftlog_ports)
endforeach()
