# Each folder here holds the tests of the folder of that name in server/core. They form the program
# test_NAME, which ctest runs as core.NAME. A program that counts allocations or measures time
# stands alone.
set(LONG_SEARCHES "edges/the_search_ends*|large/overlapping*|small/different*") # of the assignor
function(core_test name folder)
    list(TRANSFORM ARGN PREPEND ${folder}/)
    add_executable(test_${name} ${ARGN})
    target_link_libraries(test_${name} PRIVATE state_fixture core PkgConfig::CRITERION)
    add_test(NAME core.${name} COMMAND test_${name} --filter "!(${LONG_SEARCHES})")
endfunction()

# A state that tests apply records to, and random histories of records.
add_library(state_fixture STATIC
    state/apply/consumers.c
    state/apply/random_log.c
    state/apply/random_log_consumer.c
    state/apply/state_fixture.c)
target_link_libraries(state_fixture PUBLIC core)

# A coordinator over a log in memory.
add_library(core_harness STATIC harness.c)
target_link_libraries(core_harness PUBLIC core)

# Counts all allocations of the program.
add_library(core_allocations STATIC allocations.c)
target_include_directories(core_allocations PRIVATE ${PROJECT_SOURCE_DIR})
target_link_options(core_allocations INTERFACE
    LINKER:--wrap=malloc LINKER:--wrap=calloc LINKER:--wrap=realloc)

core_test(containers containers test_deadline.c test_fair_share.c test_ids.c
    test_paged.c test_repeated.c test_sparse.c test_table.c)
core_test(records state/records test_record.c)
core_test(state state test_acls.c test_hash_flooding.c test_offsets.c
    test_range_set.c test_ranges.c test_state_hash.c)
core_test(apply state/apply
    test_commits.c
    test_consumer_current.c
    test_consumer_member.c
    test_consumer_target.c
    test_group.c
    test_migration.c
    test_owner_history.c
    test_shards.c
    test_shards_group.c
    test_staging.c
    test_rebalance_history.c
    test_users.c)
core_test(snapshot state/snapshot test_rows.c test_snapshot.c)
core_test(request request test_access.c test_effect.c test_released_groups.c test_request_list.c)
core_test(offsets offsets test_offset_history.c)
core_test(runtime group/runtime test_member_id.c)
core_test(consumer group/consumer test_job.c test_reconcile.c)
core_test(worker group/worker fixture.c test_balance.c test_failures.c test_names.c test_stalls.c
    test_crashes.c test_placement.c test_suspects.c test_sync.c)
target_link_libraries(test_worker PRIVATE core_harness)
core_test(stateful group/worker fixture.c service.c test_capacities.c test_failure_moves.c
    test_move_log.c test_requirements.c test_standby_moves.c test_standbys.c)
target_link_libraries(test_stateful PRIVATE core_harness)
core_test(rollover group/worker fixture.c test_rollover.c)
target_link_libraries(test_rollover PRIVATE core_harness)
core_test(costs group/worker fixture.c test_costs.c)
target_link_libraries(test_costs PRIVATE core_harness)
target_link_options(test_costs PRIVATE LINKER:--wrap=lineage_shard LINKER:--wrap=offsets_find
    LINKER:--wrap=sorted_array_next LINKER:--wrap=apply_revoke_grants
    LINKER:--wrap=group_shards_set)
core_test(crash_loops group/worker fixture.c fleet.c test_crash_loops.c)
target_link_libraries(test_crash_loops PRIVATE core_harness)
core_test(assignor assignor
    brute.c
    instance.c
    test_edge_cases.c
    test_large.c
    test_range.c
    test_small.c
    test_topics.c
    test_shards_guide.c
    test_weighted.c)
add_test(NAME assignor.searches COMMAND test_assignor --filter "@(${LONG_SEARCHES})")

find_package(Threads REQUIRED)
add_executable(check_freeze state/snapshot/check_freeze.c)
target_link_libraries(check_freeze PRIVATE state_fixture core Threads::Threads)
add_test(NAME core.snapshot.freeze COMMAND check_freeze)

add_executable(check_limits check_limits.c)
target_link_libraries(check_limits PRIVATE core_harness core)
add_test(NAME core.limits COMMAND check_limits)

add_executable(check_reads check_reads.c)
target_link_libraries(check_reads PRIVATE core_harness core)
add_test(NAME core.reads COMMAND check_reads)

add_executable(check_memory check_memory.c)
target_link_libraries(check_memory PRIVATE core_harness core)
if(NOT ROSTER_SANITIZE) # a sanitizer has an allocator of its own
    add_test(NAME core.memory COMMAND check_memory)
endif()

add_executable(check_atomic request/check_atomic.c)
target_link_libraries(check_atomic PRIVATE core_harness core)
add_test(NAME core.atomic COMMAND check_atomic)

add_executable(check_ready_queue request/check_ready_queue.c)
target_link_libraries(check_ready_queue PRIVATE core_harness core)
add_test(NAME core.ready_queue COMMAND check_ready_queue)

add_executable(check_heartbeats group/classic/check_heartbeats.c)
target_link_libraries(check_heartbeats PRIVATE core_harness core core_allocations)
add_test(NAME core.classic.heartbeats COMMAND check_heartbeats)

add_executable(check_large_group group/classic/check_large_group.c)
target_link_libraries(check_large_group PRIVATE core_harness core)
add_test(NAME core.classic.large_group COMMAND check_large_group)

add_executable(check_worker_heartbeats group/worker/check_worker_heartbeats.c)
target_link_libraries(check_worker_heartbeats PRIVATE core_harness core core_allocations)
add_test(NAME core.worker.heartbeats COMMAND check_worker_heartbeats)

add_executable(check_worker_fleet group/worker/check_worker_fleet.c)
target_link_libraries(check_worker_fleet PRIVATE core_harness core)
target_link_options(check_worker_fleet PRIVATE LINKER:--wrap=worker_check_heartbeat
    LINKER:--wrap=consumer_is_reconciled LINKER:--wrap=consumer_is_worker
    LINKER:--wrap=group_member_by_id)
add_test(NAME core.worker.fleet COMMAND check_worker_fleet)

add_executable(check_budgets group/consumer/check_budgets.c)
target_link_libraries(check_budgets PRIVATE core)
add_test(NAME core.consumer.budgets COMMAND check_budgets)

add_executable(check_large_groups group/consumer/check_large_groups.c)
target_link_libraries(check_large_groups PRIVATE core)
add_test(NAME core.consumer.large_groups COMMAND check_large_groups)
add_executable(check_sealed group/consumer/check_sealed.c)
target_link_libraries(check_sealed PRIVATE core)
add_test(NAME core.consumer.sealed COMMAND check_sealed)
add_executable(check_policy group/consumer/check_policy.c)
target_link_libraries(check_policy PRIVATE core)
add_test(NAME core.consumer.policy COMMAND check_policy)
add_executable(check_waits group/consumer/check_waits.c)
target_link_libraries(check_waits PRIVATE core)
add_test(NAME core.consumer.waits COMMAND check_waits)

add_executable(check_patterns group/consumer/check_patterns.c)
target_link_libraries(check_patterns PRIVATE core)
add_test(NAME core.consumer.patterns COMMAND check_patterns)

# Counts all allocations that heartbeats make. Run by hand and without sanitizers, it measures a
# group of 10,000 members.
add_executable(measure_groups group/consumer/measure_groups.c)
target_link_libraries(measure_groups PRIVATE core core_allocations)
add_test(NAME core.consumer.heartbeats COMMAND measure_groups 300 3 200)
# All members expire at once: those of one tick, then as many as one record removes, and one more.
add_test(NAME core.consumer.removed COMMAND measure_groups 250 1 1)
add_test(NAME core.consumer.removed_next COMMAND measure_groups 251 1 1)
# [large groups settle] A group settles within ten heartbeats of a second each.
add_test(NAME core.consumer.settles COMMAND measure_groups 450 1 3000 9)

# For tests/integration/security/test_oracle.py.
add_executable(authorizer_oracle request/authorizer_oracle.c)
target_link_libraries(authorizer_oracle PRIVATE state_fixture core)
