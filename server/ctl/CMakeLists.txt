# rosterctl, the operator's tool, and a worker.
add_subdirectory(work)
add_executable(rosterctl
    ../config/cluster_id.c
    ../config/endpoint.c
    ../config/roles.c
    ../system/backup_file.c
    acls.c
    backup.c
    certificate.c
    client.c
    cluster.c
    cluster_change.c
    cluster_files.c
    cluster_init.c
    commands.c
    completion.c
    cron_status.c
    gateway.c
    group_describe.c
    group_doctor.c
    group_export.c
    group_history.c
    group_import.c
    group_members.c
    group_pause.c
    group_placement.c
    group_plan.c
    group_remove_member.c
    group_rows.c
    group_seek.c
    groups.c
    help.c
    line.c
    list.c
    main.c
    named_shards.c
    output.c
    password.c
    plan.c
    preview.c
    quota.c
    recover.c
    restore.c
    seek_report.c
    suggestion.c
    table.c
    topic_describe.c
    topic_holders.c
    topic_import.c
    topic_lineage.c
    topics.c
    upgrade.c
    user.c)
target_link_libraries(rosterctl PRIVATE ctlwork rpc roster_options PkgConfig::CURL PkgConfig::JANSSON
    PkgConfig::CRYPTO)
set_target_properties(rosterctl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/server)
install(TARGETS rosterctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES ${PROJECT_SOURCE_DIR}/docs/rosterctl.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)

# Installs a shell's completion script, and embeds it for `rosterctl completion`.
function(completion_script shell file folder)
    install(FILES shells/${file} DESTINATION ${CMAKE_INSTALL_DATADIR}/${folder})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS shells/${file})
    file(READ shells/${file} bytes HEX)
    string(REGEX REPLACE "(..)" "\\\\x\\1" bytes ${bytes})
    set(scripts "${scripts}{\"${shell}\", \"${bytes}\"},\n" PARENT_SCOPE)
endfunction()
completion_script(bash rosterctl bash-completion/completions)
completion_script(zsh _rosterctl zsh/site-functions)
completion_script(fish rosterctl.fish fish/vendor_completions.d)
file(GENERATE OUTPUT completion_scripts.inc CONTENT "${scripts}")
set_source_files_properties(completion.c PROPERTIES INCLUDE_DIRECTORIES ${PROJECT_BINARY_DIR})
