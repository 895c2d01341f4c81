# Request and response rewriting. A separate library, so that the fuzzers can instrument it.
add_library(rewrite STATIC
    rewrite/acl_probe.c
    rewrite/broker_map.c
    rewrite/group_configs.c
    rewrite/metadata_wire.c
    rewrite/request_codec.c
    rewrite/rewrite.c
    rewrite/rewrite_alter.c
    rewrite/rewrite_cluster.c
    rewrite/rewrite_configs.c
    rewrite/rewrite_coordinator.c
    rewrite/rewrite_decline.c
    rewrite/rewrite_groups.c
    rewrite/rewrite_heartbeat.c
    rewrite/rewrite_message.c
    rewrite/rewrite_metadata.c
    rewrite/rewrite_redirect.c
    rewrite/rewrite_resources.c
    rewrite/rewrite_topics.c
    rewrite/rewrite_versions.c
    rewrite/routes.c
    rewrite/share_streams_wire.c
    rewrite/wire.c
)
target_link_libraries(rewrite PUBLIC kafka_local)

# The gateway in front of Kafka. Simulated nodes have none.
add_library(gateway STATIC
    gateway.c

    # The per-broker proxy
    proxy/broker_listener.c
    proxy/downstream.c
    proxy/downstream_intercept.c
    proxy/mailbox.c
    proxy/pipe_pool.c
    proxy/proxy.c
    proxy/proxy_session.c
    proxy/proxy_socket.c
    proxy/proxy_thread.c
    proxy/request_path.c
    proxy/response_path.c

    # The node's listener
    listener/frontend.c
    listener/intercept.c
    listener/kafka_authz.c
    listener/listener_session.c
    listener/sasl_relay.c
    listener/topic_wait.c
    listener/txn_authz.c
    listener/unknown_topic.c
    listener/upstream_conn.c

    # Offset import and mirroring
    offsets/activity.c
    offsets/conflict_check.c
    offsets/denial.c
    offsets/expected_offsets.c
    offsets/foreign_changes.c
    offsets/group_scan.c
    offsets/group_sync.c
    offsets/import.c
    offsets/kafka_group.c
    offsets/ledger.c
    offsets/mirror.c
    offsets/move.c
    offsets/move_check.c
    offsets/move_handover.c
    offsets/move_hold.c
    offsets/move_recovery.c
    offsets/move_result.c
    offsets/move_starts.c
    offsets/offset_batch.c
    offsets/offset_sync.c
    offsets/start_offsets.c
    offsets/sync_task.c
    offsets/txn_commit.c
    offsets/txn_outcome.c

    # Kafka metadata replication
    metadata/broker_slots.c
    metadata/common_versions.c
    metadata/deletion_check.c
    metadata/fan_out.c
    metadata/hidden_topics.c
    metadata/log_ends.c
    metadata/metadata_sync.c
    metadata/offset_query.c
    metadata/publisher.c
    metadata/reachability.c
    metadata/refresh_backoff.c
    metadata/refresher.c
    metadata/topic_diff.c

    # The gateway's Kafka client
    client/broker_conn.c
    client/broker_conn_io.c
    client/broker_pool.c
    client/broker_session.c
    client/dns_lookup.c
    client/kafka_client.c
    client/kafka_request.c
    client/sasl_client.c
    client/upstream_error.c
)
target_link_libraries(gateway PUBLIC rewrite gateway_parsers auth http tls server)

# Parsers of untrusted frames. A separate library, so that the fuzzers can instrument it.
add_library(gateway_parsers STATIC
    client/response_errors.c
    client/scram_client.c
    listener/sasl_observer.c
    proxy/request_head.c
    proxy/response_tail.c
)
target_link_libraries(gateway_parsers PUBLIC rewrite auth_parsers server)
