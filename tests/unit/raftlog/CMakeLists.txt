# Unit tests of raftlog.
add_executable(test_raftlog
    directory.c
    leader.c
    log_files.c
    syncs.c
    test_confirmation.c
    test_hard_state.c
    test_batch.c
    test_caught_up.c
    test_data_dir.c
    test_config_epoch.c
    test_disk_stall.c
    test_flow.c
    test_fsm.c
    test_leader_transfer.c
    test_latency.c
    test_hello.c
    test_leading.c
    test_libraft.c
    test_loaded.c
    test_acked_index.c
    test_messages.c
    test_mtu_probe.c
    test_order.c
    test_peer_frame.c
    test_peer_listener.c
    test_peer_sender.c
    test_posix_fallocate.c
    test_raft_dir.c
    test_raft_crc.c
    test_recover.c
    test_rejoin.c
    test_repair.c
    test_rules.c
    test_entry_cache.c
    test_snapshot.c
    test_snapshot_retry.c
    test_submission.c
    test_ticks.c
    test_truncation.c)
target_link_libraries(test_raftlog PRIVATE raftlog raft_library PkgConfig::CRITERION)
target_link_options(test_raftlog PRIVATE
    LINKER:--wrap=fsync,--wrap=raft_apply,--wrap=raft_barrier,--wrap=raft_start,--wrap=raft_transfer
    LINKER:--wrap=peer_transport_disconnect)
add_test(NAME raftlog.unit COMMAND test_raftlog)

# These need the library's own start and barrier.
add_executable(test_apply_budget test_apply_budget.c)
target_link_libraries(test_apply_budget PRIVATE raftlog raft_library PkgConfig::CRITERION)
add_test(NAME raftlog.apply_budget COMMAND test_apply_budget)
add_executable(test_election test_election.c)
target_link_libraries(test_election PRIVATE raftlog raft_library PkgConfig::CRITERION)
add_test(NAME raftlog.election COMMAND test_election)

add_executable(test_peer_control test_peer_control.c)
target_link_libraries(test_peer_control PRIVATE raftlog raft_library PkgConfig::CRITERION)
target_link_options(test_peer_control PRIVATE
    LINKER:--wrap=dial_start,--wrap=peer_link_start,--wrap=peer_link_send)
add_test(NAME raftlog.peer_control COMMAND test_peer_control)
