# The simulated world, and the program that runs nodes in it. It links the same archives as rosterd.
# It names them as files, because their targets would bring libuv with them, which world/ replaces.
add_executable(sim
    blocking_client.c
    committer.c
    coordinator_tap.c
    disk.c
    disk_damage.c
    endpoint.c
    fiber.c
    files.c
    heap.c
    link.c
    listener.c
    loop.c
    main.c
    memfs.c
    network.c
    node.c
    pool.c
    process.c
    read_poller.c
    reads.c
    selftest_disk.c
    selftest_network.c
    slow_disks.c
    slow_links.c
    smoke.c
    stream.c
    system.c
    tcp.c
    trace.c
    workloads.c
    world.c)
add_dependencies(sim server tls system_cas server_base threads kafka_local core raftlog rpc raft_library)
target_include_directories(sim PRIVATE ${UV_INCLUDE_DIRS})
target_include_directories(sim SYSTEM PRIVATE
    $<TARGET_PROPERTY:raft_library,INTERFACE_INCLUDE_DIRECTORIES>)
target_link_libraries(sim PRIVATE roster_options
    -Wl,--start-group $<TARGET_FILE:server> $<TARGET_FILE:tls> $<TARGET_FILE:system_cas>
    $<TARGET_FILE:server_base>
    $<TARGET_FILE:threads> $<TARGET_FILE:kafka_local> $<TARGET_FILE:core>
    $<TARGET_FILE:raftlog> $<TARGET_FILE:rpc> -Wl,--end-group $<TARGET_FILE:raft_library> PkgConfig::LZ4 PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::PCRE2)

# Functions that a node must not get from the real machine (heap.c, system.c, files.c,
# stream.c, pool.c), and functions whose calls an oracle sees (coordinator_tap.c).
set(SIM_WRAPPED
        malloc calloc realloc aligned_alloc strdup free mmap mprotect munmap
        _exit abort pthread_sigmask clock_gettime gettimeofday getrandom rand srand getrlimit setrlimit gethostname
        signal getenv poll __poll_chk
        open __open_2 openat __openat_2 close read __read_chk write pwrite fsync ftruncate mkdir rename
        renameat unlink unlinkat flock fstat statvfs fstatfs fcntl posix_fallocate eventfd opendir
        fdopendir readdir dirfd closedir
        raft_uv_init getsockopt setsockopt getaddrinfo freeaddrinfo
        coordinator_request coordinator_disconnected coordinator_apply coordinator_tick coordinator_winning
        coordinator_confirmed
        coordinator_elected coordinator_suspended coordinator_deposed coordinator_proposal_rejected
        coordinator_leader coordinator_node coordinator_computed coordinator_stopping
        coordinator_restore effects_next shutdown_advance)
foreach(name ${SIM_WRAPPED})
    target_link_options(sim PRIVATE -Wl,--wrap=${name})
endforeach()
target_link_options(sim PRIVATE ${RAFT_WRAPS}) # as in rosterd
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/..)
add_test(NAME sim.smoke COMMAND sim 1 10 --workload smoke --twice)
add_test(NAME sim.slow_disks COMMAND sim 1 6 --workload slow_disks)
add_test(NAME sim.reads COMMAND sim 1 12 --workload reads)
add_test(NAME sim.slow_links COMMAND sim 1 12 --workload slow_links)
add_test(NAME sim.disk COMMAND sim 1 3 --workload disk)
add_test(NAME sim.network COMMAND sim 1 20 --workload network)
string(REPLACE ";" "," SIM_WRAPPED_LIST "${SIM_WRAPPED}")
add_test(NAME sim.isolation
    COMMAND ${ROSTER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/check_isolation.py ${SIM_WRAPPED_LIST}
        $<TARGET_FILE:server> $<TARGET_FILE:server_base> $<TARGET_FILE:kafka_local> $<TARGET_FILE:core>
        $<TARGET_FILE:raftlog> $<TARGET_FILE:rpc> $<TARGET_FILE:raft_library>)
