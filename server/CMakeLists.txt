# The Kafka APIs that any node serves from its own state.
add_library(kafka_local STATIC
    kafka/api_versions.c
    kafka/describe_acls.c
    kafka/describe_client_quotas.c
    kafka/describe_cluster.c
    kafka/describe_configs.c
    kafka/describe_users.c
    kafka/fetch.c
    kafka/find_coordinator.c
    kafka/init_producer_id.c
    kafka/latest_offset.c
    kafka/list_offsets.c
    kafka/local.c
    kafka/local_handler.c
    kafka/metadata.c
    kafka/offset_for_leader_epoch.c
    kafka/produce.c
    kafka/sasl.c
    kafka/txn_offset_commit.c)
target_link_libraries(kafka_local PUBLIC core rpc roster_options)

# The node's own threads. Simulated nodes start none.
find_package(Threads REQUIRED GLOBAL)
add_library(threads STATIC
    system/log/async_writer.c
    system/tasks/thread_pool.c
    system/tasks/wakeup.c)
target_link_libraries(threads PUBLIC rpc roster_options PkgConfig::UV Threads::Threads)

# Configuration, logging and operating system services.
add_library(server_base STATIC
    config/cluster_id.c
    config/config.c
    config/config_access.c
    config/config_addresses.c
    config/config_check.c
    config/config_gateway.c
    config/config_groups.c
    config/config_help.c
    config/config_listeners.c
    config/config_load.c
    config/config_peers.c
    config/config_reload.c
    config/config_sasl.c
    config/config_secrets.c
    config/config_security.c
    config/endpoint.c
    config/grant.c
    config/roles.c
    system/alarm.c
    system/crash.c
    system/datadir.c
    system/entropy.c
    system/exit_now.c
    system/exposition.c
    system/ip_text.c
    system/signals.c
    system/log/audit_dedup.c
    system/log/audit_log.c
    system/log/log.c
    system/log/log_hint.c
    system/log/log_json.c
    system/log/ocsf.c
    system/log/rejections.c
    system/log/warnings.c
    system/tasks/fair_queue.c
    system/tasks/lazy_free.c
    system/tasks/scheduler.c
    system/tasks/stack_pool.c)
if(ROSTER_SANITIZE_THREADS)
    target_sources(server_base PRIVATE ${PROJECT_SOURCE_DIR}/tests/threads/coroutine.c)
else()
    target_sources(server_base PRIVATE system/tasks/coroutine.c)
endif()
target_link_libraries(server_base PUBLIC threads core raftlog)

# A library of its own, so that rosterctl and its fuzzer need no node.
add_library(http_request_parser STATIC system/http_parser.c)
target_link_libraries(http_request_parser PUBLIC roster_options)

# Debian 12 has llhttp only as C sources, in node-llhttp.
pkg_check_modules(LLHTTP IMPORTED_TARGET GLOBAL libllhttp>=8.1)
if(LLHTTP_FOUND)
    target_link_libraries(http_request_parser PUBLIC PkgConfig::LLHTTP)
else()
    find_path(LLHTTP_SOURCE_DIR llhttp.c PATHS /usr/share/llhttp)
    find_path(LLHTTP_HEADER_DIR llhttp.h PATHS /usr/share/include/llhttp)
    if(NOT LLHTTP_SOURCE_DIR OR NOT LLHTTP_HEADER_DIR)
        message(FATAL_ERROR "llhttp was not found. Install libllhttp-dev, or node-llhttp on Debian 12.")
    endif()
    add_library(llhttp STATIC
        ${LLHTTP_SOURCE_DIR}/api.c ${LLHTTP_SOURCE_DIR}/http.c ${LLHTTP_SOURCE_DIR}/llhttp.c)
    target_include_directories(llhttp SYSTEM PUBLIC ${LLHTTP_HEADER_DIR})
    target_compile_definitions(llhttp PRIVATE LLHTTP_STRICT_MODE=1)
    # It gets Roster's hardening and sanitizers, but not its warnings.
    target_link_libraries(llhttp PRIVATE roster_options)
    target_compile_options(llhttp PRIVATE -w $<$<BOOL:${ROSTER_FUZZ}>:-fsanitize=fuzzer-no-link>)
    target_link_options(llhttp INTERFACE $<$<BOOL:${ROSTER_FUZZ}>:-fsanitize=fuzzer-no-link>)
    target_link_libraries(http_request_parser PUBLIC llhttp)
endif()

# TLS. Simulated nodes do not use it.
pkg_check_modules(SSL REQUIRED IMPORTED_TARGET GLOBAL libssl>=3.0)
add_library(tls STATIC
    net/tls/tls_context.c
    net/tls/tls_handshake.c
    net/tls/tls_listeners.c
    net/tls/tls_mapping.c
    net/tls/tls_peers.c
    net/tls/tls_policy.c
    net/tls/tls_session.c
    net/tls/tls_store.c
    net/tls/tls_subject.c)
target_link_libraries(tls PUBLIC server_base system_cas PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::PCRE2)

# The daemon: sockets, dispatch, and the driver that connects the log and the coordinator.
add_library(server STATIC
    descriptors.c
    registration.c
    server.c
    shutdown.c
    signal_handlers.c
    driver/audit_response.c
    driver/compute.c
    driver/denial_log.c
    driver/driver.c
    driver/driver_log.c
    driver/effect_log.c
    driver/leader_call.c
    driver/member_rejection.c
    driver/pattern.c
    driver/pattern_syntax.c
    driver/quota_meter.c
    kafka/cut_off.c
    kafka/dispatch.c
    kafka/hidden_join.c
    kafka/request_library.c
    net/addresses.c
    net/conn.c
    net/conn_input.c
    net/conn_memory.c
    net/conn_pending.c
    net/conn_pipeline.c
    net/conn_queue.c
    net/conn_response.c
    net/conn_request.c
    net/conn_tls.c
    net/conn_unauth.c
    net/conn_user.c
    net/conns.c
    net/conns_reaper.c
    net/inbox.c
    net/listener.c
    net/loop_budget.c
    net/outbox.c
    net/read_poller.c
    net/sources.c
    system/listen_socket.c)
target_link_libraries(server PUBLIC tls server_base kafka_local PkgConfig::PCRE2)

# The machine's CAs, for OpenSSL and libcurl in both programs.
add_library(system_cas STATIC system/system_cas.c)
target_include_directories(system_cas SYSTEM PUBLIC ${CURL_INCLUDE_DIRS})
target_link_libraries(system_cas PUBLIC roster_options)

# Whole files and HTTP transfers, for rosterctl and the node's threads. Simulated nodes have none.
add_library(blocking_io STATIC
    system/atomic_file.c
    system/aws_environment.c
    system/libcurl.c
    system/s3.c
    system/s3_request.c)
target_include_directories(blocking_io SYSTEM PUBLIC ${CURL_INCLUDE_DIRS})
target_link_libraries(blocking_io PUBLIC system_cas rpc roster_options PkgConfig::CRYPTO ${CMAKE_DL_LIBS})

# Backups and restores. Simulated nodes have none.
add_library(backup STATIC
    backup/backup_dir.c
    backup/backup_encode.c
    backup/backup_job.c
    backup/backup_schedule.c
    backup/offline.c
    backup/restore.c
    system/backup_file.c)
target_link_libraries(backup PUBLIC blocking_io server PkgConfig::JANSSON PRIVATE PkgConfig::CRYPTO)

add_subdirectory(auth)
add_subdirectory(http)
add_subdirectory(gateway)
add_subdirectory(admin)
add_subdirectory(workers)
add_subdirectory(ctl)
add_executable(rosterd main.c service/systemd_notify.c service/peer_security.c service/service.c service/throwaway.c)
target_link_libraries(rosterd PRIVATE workers admin gateway server PkgConfig::JANSSON)
target_compile_definitions(rosterd PRIVATE IS_TEST_BUILD=$<BOOL:${ROSTER_TESTS}>)
install(TARGETS rosterd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES ${PROJECT_SOURCE_DIR}/docs/rosterd.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
