# The coordinator simulation. See README.md.
add_library(sim_core OBJECT
    cluster.c
    incidents.c
    lossy_rpc.c
    main.c
    monitor.c
    nemesis.c
    options.c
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
# Each kind of event must have occurred.
set_tests_properties(random.streams PROPERTIES FAIL_REGULAR_EXPRESSION "stream:.*=0")
add_test(NAME core.random.sliced COMMAND sim_sliced 1 6)
add_test(NAME core.random.sliced_subscribers COMMAND sim_sliced --subscribers 1 2)
add_test(NAME core.random.sliced_mixed COMMAND sim_sliced --mixed 1 5)
add_test(NAME core.random.sliced_latest COMMAND sim_sliced --latest 1 5)
add_test(NAME core.random.sliced_policy COMMAND sim_sliced --policy 1 3)
add_test(NAME core.random.sliced_streams COMMAND sim_sliced --streams 1 3)

# Seeds that reach rare cases. A change to the simulation or the core may alter what they do.
# They were found without the quirks of real clients.
add_test(NAME core.random.late_static_member COMMAND sim_random --latest --no-quirks --seed 1202420)
add_test(NAME core.random.rejected_in_recovery
    COMMAND sim_random --policy --no-quirks --seed 1201655)
add_test(NAME core.random.state_full COMMAND sim_random --subscribers --no-quirks --seed 1202309)
add_test(NAME core.random.recreated_topic COMMAND sim_random --latest --no-quirks --seed 1800064)
add_test(NAME core.random.unsubscribed_in_flight
    COMMAND sim_random --subscribers --no-quirks --seed 1900925)
add_test(NAME core.random.late_join_after_upgrade
    COMMAND sim_random --latest --no-quirks --seed 2702566)
add_test(NAME core.random.regex_dropped_in_flight
    COMMAND sim_random --subscribers --no-quirks --seed 4000148)
add_test(NAME core.random.reopened_in_large_group COMMAND sim_sliced --streams --seed 1149202571)
add_test(NAME core.random.stored_start COMMAND sim_random --policy --no-quirks --seed 678)
add_test(NAME core.random.leave_behind_slow_target
    COMMAND sim_random --subscribers --no-quirks --seed 91000124)
add_test(NAME core.random.only_subscriber_drained
    COMMAND sim_sliced --policy --no-quirks --seed 1310223290)
add_test(NAME core.random.overtaken_by_abandoned
    COMMAND sim_random --mixed --no-quirks --seed 631507117)
add_test(NAME core.random.deleted_before_upgrade
    COMMAND sim_sliced --latest --no-quirks --seed 1001075218)
# These were found with the quirks.
add_test(NAME core.random.deleted_topic_kept COMMAND sim_sliced --mixed --seed 1879623939)
add_test(NAME core.random.delayed_without_sync COMMAND sim_sliced --mixed --seed 8205527)
add_test(NAME core.random.repeated_by_new_leader COMMAND sim_random --policy --seed 673021677)
add_test(NAME core.random.no_room_for_assignment COMMAND sim_sliced --seed 104918907)
add_test(NAME core.random.revocation_at_old_leader COMMAND sim_sliced --latest --seed 1210615108)
add_test(NAME core.random.two_stale_lists_in_flight COMMAND sim_sliced --latest --seed 52923446)
add_test(NAME core.random.downgrade_rejected COMMAND sim_random --mixed --rejected-inputs --seed 9)
add_test(NAME core.random.hang_during_move COMMAND sim_random --policy --seed 880118)
