# The cluster simulation. See README.md.

# The clients and the oracle of both simulations. An object library, because they call functions
# that each simulation defines (clients/channel.h, runner/sim.h, workers/lossy_rpc.h).
add_library(sim_clients_oracle OBJECT EXCLUDE_FROM_ALL
    clients/classic.c
    clients/classic_leader.c
    clients/commit.c
    clients/partition_set.c
    clients/policy_admin.c
    clients/quirks.c
    clients/standalone.c
    clients/message.c
    clients/invalid_request.c
    clients/shard_admin.c
    clients/subscriber.c
    clients/subscriber_heartbeat.c
    clients/subscriber_work.c
    clients/classic_client.c
    runner/liveness.c
    runner/liveness_subscribers.c
    oracle/dict.c
    oracle/machine.c
    oracle/oracle_requests.c
    oracle/oracle_excuses.c
    oracle/oracle_groups.c
    oracle/oracle_mixed.c
    oracle/oracle_log.c
    oracle/oracle_offsets.c
    oracle/oracle_owners.c
    oracle/oracle_policy.c
    oracle/oracle_release.c
    oracle/oracle_removals.c
    oracle/oracle_reports.c
    oracle/oracle_seek.c
    oracle/oracle_shards.c
    oracle/oracle_start.c
    streams/stream.c
    streams/stream_oracle.c
    streams/stream_reader.c)
target_link_libraries(sim_clients_oracle PRIVATE core)

# The workloads that run on world/.
add_library(sim_workloads OBJECT EXCLUDE_FROM_ALL
    clients/leader_lookup.c
    clients/message_frame.c
    clients/tcp_client.c
    clients/fuzzer.c
    streams/workload_streams.c
    workers/lossy_rpc.c
    workers/worker.c
    workers/worker_oracle.c
    workers/worker_standby.c
    workers/worker_nemesis.c
    workers/workload_serving.c
    workers/workload_workers.c
    runner/reconfig.c
    runner/foreign_cluster.c runner/nemesis.c
    runner/options.c
    runner/workload_kafka.c
    runner/supervisor.c
    runner/time.c
    oracle/durability.c
    oracle/tap.c)
target_link_libraries(sim_workloads PUBLIC roster_options)
target_link_libraries(sim_workloads PRIVATE core PkgConfig::UV raft_library)

add_subdirectory(world)
target_sources(sim PRIVATE $<TARGET_OBJECTS:sim_workloads> $<TARGET_OBJECTS:sim_clients_oracle>)

# Sanitizers make a run five times slower. That build runs a few seeds; the other runs the rest.
add_test(NAME sim.one_seed COMMAND sim 1 1)
if(ROSTER_SANITIZE)
    add_test(NAME sim.kafka COMMAND sim 1 8)
else()
    add_test(NAME sim.kafka COMMAND sim 9 40)
endif()
add_test(NAME sim.workers COMMAND sim 1 3 --workload workers segment_kb=128)
add_test(NAME sim.serving COMMAND sim 1 3 --workload serving segment_kb=128)
add_test(NAME sim.streams COMMAND sim 1 2 --workload streams segment_kb=128)
add_test(NAME sim.repeatable COMMAND sim 31 1 --twice)
