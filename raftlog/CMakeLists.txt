# The replicated log on canonical/raft. Knows no groups. The guard reads the library's structures,
# so the version is pinned (see libraft.cmake) and guard/guard.c checks their layout.
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET GLOBAL libcrypto>=3.0)
add_library(raftlog STATIC
    batch.c
    channel.c
    clocks.c
    config_epoch.c
    crc32c.c
    descriptors.c
    disk_space.c
    disk_stall.c
    libraft.c
    mtu_probe.c
    network.c
    peer_exchange.c
    report.c
    wall_clock.c
    disk/blocking_write.c
    disk/data_dir.c
    disk/disk_error.c
    disk/epoch_file.c
    disk/hard_state.c
    disk/hash_file.c
    disk/installation.c
    disk/log_reader.c
    disk/log_search.c
    disk/log_snapshot.c
    disk/posix_fallocate.c
    disk/raft_crc.c
    disk/raft_dir.c
    disk/raft_files.c
    disk/raft_segment.c
    disk/sector_file.c
    disk/truncation.c
    disk/write_thread.c
    guard/guard.c
    guard/guard_acks.c
    guard/guard_apply_budget.c
    guard/guard_candidate.c
    guard/guard_chunk.c
    guard/guard_compacted.c
    guard/guard_compaction.c
    guard/guard_disk.c
    guard/guard_epoch.c
    guard/guard_flow.c
    guard/guard_hard_state.c
    guard/guard_lag.c
    guard/guard_latency.c
    guard/guard_network.c
    guard/guard_order.c
    guard/guard_snapshot_retry.c
    guard/guard_split_vote.c
    guard/guard_transitions.c
    guard/guard_verified.c
    guard/guard_votes.c
    guard/guard_write.c
    membership/cluster_identity.c
    membership/epoch_close.c
    membership/epoch_switch.c
    membership/members.c
    membership/membership_change.c
    membership/voters.c
    peer/close_first.c
    peer/dial.c
    peer/handshake.c
    peer/hello.c
    peer/peer_control.c
    peer/peer_frame.c
    peer/peer_link.c
    peer/peer_listener.c
    peer/peer_message.c
    peer/peer_receiver.c
    peer/peer_sender.c
    peer/peer_socket.c
    peer/peer_status.c
    peer/peer_transport.c
    peer/peers.c
    peer/security_params.c
    replication/confirmation.c
    replication/divergence.c
    replication/entry_cache.c
    replication/entry_read.c
    replication/fsm.c
    replication/leader_transfer.c
    replication/leadership.c
    replication/proposal_queue.c
    replication/read_index.c
    replication/replay_check.c
    replication/snapshot_install.c
    replication/submission.c
    replication/tail.c
    startup/open.c
    startup/options.c
    startup/preload.c
    startup/recover.c
    startup/start.c
    startup/startup.c)
target_link_libraries(raftlog PUBLIC roster_options rpc PkgConfig::UV
    PRIVATE raft_library PkgConfig::LZ4 PkgConfig::CRYPTO)
# Functions of the library that disk/raft_crc.c and disk/blocking_write.c replace.
set(RAFT_WRAPS -Wl,--undefined=raft_crc,--wrap=byteCrc32
    -Wl,--undefined=__wrap_UvOsIoSetup,--wrap=UvFsProbeCapabilities,--wrap=UvOsIoSetup
    -Wl,--wrap=UvOsIoDestroy,--wrap=UvOsIoSubmit,--wrap=UvOsIoGetevents CACHE INTERNAL "")
# Nobody in the program calls them, so the archive's members must be asked for.
target_link_options(raftlog INTERFACE -Wl,--undefined=posix_fallocate ${RAFT_WRAPS})
