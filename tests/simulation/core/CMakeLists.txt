# The coordinator simulation. See README.md.
add_library(sim_core OBJECT
    cluster.c
    incidents.c
    lossy_rpc.c
    main.c
    monitor.c
    nemesis.c
    options.c
    owner_record.c
    pool.c
    stages.c
    wire.c
    ../../unit/rpc/dump.c
    ../cluster/runner/events.c)
target_link_libraries(sim_core PRIVATE core)
add_executable(sim_random)
target_link_libraries(sim_random PRIVATE sim_core sim_clients_oracle health core)

# The same simulation with small_limits.h. The linker prefers these objects to those of the archive.
set(SLICED
    server/core/coordinator.c
    server/core/leadership.c
    server/core/group/classic/leave_group.c
    server/core/group/classic/rebalance_advance.c
    server/core/group/classic/removal.c
    server/core/group/consumer/batch.c
    server/core/group/consumer/subscription/assignable_shards.c
    server/core/group/consumer/subscription/subscription_scan.c
    server/core/group/consumer/subscription/topic_changes.c
    server/core/group/consumer/target/job.c
    server/core/group/runtime/pending_write.c
    server/core/request/ready_queue.c
    server/core/state/group/group_edit.c)
list(TRANSFORM SLICED PREPEND ${PROJECT_SOURCE_DIR}/)
add_executable(sim_sliced ${SLICED})
target_compile_options(sim_sliced PRIVATE -include ${CMAKE_CURRENT_SOURCE_DIR}/small_limits.h)
target_link_libraries(sim_sliced PRIVATE sim_core sim_clients_oracle health core)

# core.random.KIND runs the first few seeds, and random.KIND those that follow. Sanitizer builds are
# slow, so they run a fifth of the latter, and other builds the rest.
function(random_test kind few many)
    add_test(NAME core.random.${kind} COMMAND sim_random ${ARGN} 1 ${few})
    math(EXPR next "1 + ${few}")
    math(EXPR count "${many} / 5")
    if(NOT ROSTER_SANITIZE)
        math(EXPR next "${next} + ${count}")
        math(EXPR count "${many} - ${count}")
    endif()
    add_test(NAME random.${kind} COMMAND sim_random ${ARGN} ${next} ${count})
endfunction()
random_test(classic 3 147)
random_test(subscribers 3 97 --subscribers)
random_test(mixed 3 97 --mixed)
random_test(latest 3 47 --latest)
random_test(policy 3 97 --policy)
random_test(streams 3 47 --streams)
random_test(rejected_classic 3 47 --rejected-inputs)
random_test(rejected_mixed 3 47 --mixed --rejected-inputs)
random_test(rejected_policy 3 47 --policy --rejected-inputs)
# This seed needs an excuse that few others reach.
add_test(NAME core.random.sleeper COMMAND sim_random --latest 1473687251 1)
set_tests_properties(core.random.sleeper PROPERTIES PASS_REGULAR_EXPRESSION "read_by_sleeper=1")
# Each kind of event must have occurred.
set_tests_properties(random.streams PROPERTIES FAIL_REGULAR_EXPRESSION "stream:.*=0")
add_test(NAME core.random.sliced COMMAND sim_sliced 1 6)
add_test(NAME core.random.sliced_subscribers COMMAND sim_sliced --subscribers 1 2)
add_test(NAME core.random.sliced_mixed COMMAND sim_sliced --mixed 1 5)
add_test(NAME core.random.sliced_latest COMMAND sim_sliced --latest 1 5)
add_test(NAME core.random.sliced_policy COMMAND sim_sliced --policy 1 3)
add_test(NAME core.random.sliced_streams COMMAND sim_sliced --streams 1 3)
