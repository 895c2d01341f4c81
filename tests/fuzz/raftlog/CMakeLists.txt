roster_fuzz(peer_frame fuzz_peer_frame.c raftlog)
if(ROSTER_FUZZ)
    # It has its own copy of raftlog's sources, and so does not inherit the library's link options.
    target_link_options(fuzz_peer_frame PRIVATE ${RAFT_WRAPS})
endif()
