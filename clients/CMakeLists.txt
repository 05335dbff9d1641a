# The command `cfsgate`. Each library uses only those before it; see scripts/check_layers.py.

# Output, this host, options, and the connection to the daemon.
add_library(cfsgate_client_base STATIC
  cli/arguments.cc
  cli/help.cc
  cli/settings.cc
  host/command_process.cc
  host/corosync_settings.cc
  host/encryption.cc
  host/host_files.cc
  host/host_install.cc
  host/host_names.cc
  host/https.cc
  host/openssl_objects.cc
  host/sendmail.cc
  host/systemd.cc
  instance/control_client.cc
  instance/known_path.cc
  instance/offline_store.cc
  instance/selection.cc
  instance/shadow.cc
  instance/status_client.cc
  instance/tree_path.cc
  terminal/change.cc
  terminal/cluster.cc
  terminal/diff.cc
  terminal/json_fields.cc
  terminal/listing.cc
  terminal/moment.cc
  terminal/output.cc
  terminal/progress.cc
  terminal/question.cc
  terminal/read_input.cc
  terminal/status.cc
  terminal/table.cc
  terminal/top.cc)
target_link_libraries(cfsgate_client_base PUBLIC cfsgate_store cfsgate_config_db cfsgate_pve cfsgate_health
  cfsgate_queries
  PRIVATE Boost::program_options PkgConfig::CRYPTO)
# https.cc loads libcurl at run time, so only its headers are needed.
target_include_directories(cfsgate_client_base SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})

# The cluster manager, without I/O.
add_library(cfsgate_cluster_plans STATIC
  cluster/formats/certificates.cc
  cluster/formats/cluster_facts.cc
  cluster/formats/cmap_dump.cc
  cluster/formats/configuration.cc
  cluster/formats/corosync_lint.cc
  cluster/formats/corosync_schema.cc
  cluster/formats/device_state.cc
  cluster/formats/guests.cc
  cluster/formats/invitation.cc
  cluster/formats/join_text.cc
  cluster/formats/links.cc
  cluster/formats/program_messages.cc
  cluster/formats/reload_rules.cc
  cluster/formats/saved_qdevice.cc
  cluster/formats/ssh_keys.cc
  cluster/formats/witness.cc
  cluster/model/action.cc
  cluster/model/cluster_state.cc
  cluster/model/effects.cc
  cluster/model/high_availability.cc
  cluster/model/operation_record.cc
  cluster/model/plan.cc
  cluster/model/preflight.cc
  cluster/model/qdevice_rules.cc
  cluster/model/quorum.cc
  cluster/model/rollback_rules.cc
  cluster/model/survey.cc
  cluster/model/validator.cc
  cluster/plans/catch_up.cc
  cluster/plans/checks.cc
  cluster/plans/create.cc
  cluster/plans/edit.cc
  cluster/plans/forced_quorum.cc
  cluster/plans/guests_take.cc
  cluster/plans/join.cc
  cluster/plans/keep_guests.cc
  cluster/plans/leave.cc
  cluster/plans/link_changes.cc
  cluster/plans/membership.cc
  cluster/plans/mentions.cc
  cluster/plans/node_setup.cc
  cluster/plans/qdevice.cc
  cluster/plans/qdevice_suspension.cc
  cluster/plans/reference_checks.cc
  cluster/plans/rekey.cc
  cluster/plans/remove.cc
  cluster/plans/rename_node.cc
  cluster/plans/repair_configuration.cc
  cluster/plans/rotate_ca.cc
  cluster/plans/separate_tree.cc
  cluster/plans/ssh_revocation.cc
  cluster/plans/steps.cc
  cluster/plans/updatecerts.cc)
target_link_libraries(cfsgate_cluster_plans PUBLIC cfsgate_client_base PRIVATE PkgConfig::CRYPTO)

# The cluster manager on real hosts.
add_library(cfsgate_cluster_manager STATIC
  cluster/executor/executor.cc
  cluster/executor/inspection.cc
  cluster/executor/member_survey.cc
  cluster/executor/operation_log.cc
  cluster/executor/procedures.cc
  cluster/executor/reconfiguration.cc
  cluster/executor/rollback.cc
  cluster/executor/system_environment.cc
  cluster/join_server/join_routes.cc
  cluster/join_server/legacy_requests.cc
  cluster/join_server/local_member.cc
  cluster/node/api_join_endpoint.cc
  cluster/node/command_join_endpoint.cc
  cluster/node/guest_files.cc
  cluster/node/host_operations.cc
  cluster/node/interruption.cc
  cluster/node/invitation_files.cc
  cluster/node/join_endpoint.cc
  cluster/node/join_protocol.cc
  cluster/node/link_probe.cc
  cluster/node/lock.cc
  cluster/node/member_ssh.cc
  cluster/node/network_probe.cc
  cluster/node/ssh.cc
  cluster/node/ssh_access.cc
  cluster/node/ssh_node.cc
  cluster/node/store_swap.cc
  cluster/node/system_node.cc
  cluster/node/token_join_endpoint.cc
  cluster/node/tree_actions.cc
  cluster/node/tree_files.cc
  cluster/node/web_texts.cc)
target_link_libraries(cfsgate_cluster_manager PUBLIC cfsgate_cluster_plans)

# What several commands share.
add_library(cfsgate_client_parts STATIC
  diagnosis/doctor_checks.cc
  diagnosis/host_findings.cc
  diagnosis/mail_policy.cc
  diagnosis/mail_state.cc
  diagnosis/next_start.cc
  diagnosis/probes.cc
  diagnosis/ssh_findings.cc
  diagnosis/unit_command.cc
  diagnosis/unreachable.cc
  git/outcomes.cc
  git/repository.cc
  git/update.cc
  history/edit_text.cc
  history/guest_locks.cc
  history/neighbor_text.cc
  history/pager.cc
  history/plain_files.cc
  history/position.cc
  history/review.cc
  history/who.cc
  mirror/declaration.cc
  mirror/follower.cc
  mirror/progress.cc
  mirror/selection.cc
  mirror/service.cc
  mirror/target.cc
  nfs/connection.cc
  nfs/mount_options.cc
  nfs/path.cc
  nfs/rpc_session.cc)
target_link_libraries(cfsgate_client_parts PUBLIC cfsgate_cluster_manager cfsgate_mount_options
  PRIVATE PkgConfig::LIBNFS)

# Options and output of each command.
add_library(cfsgate_commands STATIC
  commands/abort.cc
  commands/acknowledge.cc
  commands/backup.cc
  commands/backup_file.cc
  commands/backup_job.cc
  commands/backup_source.cc
  commands/check.cc
  commands/checkout.cc
  commands/choose.cc
  commands/cluster/addnode.cc
  commands/cluster/catch_up.cc
  commands/cluster/create.cc
  commands/cluster/delnode.cc
  commands/cluster/edit.cc
  commands/cluster/expected.cc
  commands/cluster/force_quorum.cc
  commands/cluster/guests_take.cc
  commands/cluster/invitations.cc
  commands/cluster/invite.cc
  commands/cluster/join.cc
  commands/cluster/join_info.cc
  commands/cluster/keygen.cc
  commands/cluster/leave.cc
  commands/cluster/link_changes.cc
  commands/cluster/mtunnel.cc
  commands/cluster/networks.cc
  commands/cluster/next_id.cc
  commands/cluster/nodes.cc
  commands/cluster/options.cc
  commands/cluster/probe.cc
  commands/cluster/pvecm.cc
  commands/cluster/pvecm_arguments.cc
  commands/cluster/pvecm_commands.cc
  commands/cluster/qdevice.cc
  commands/cluster/qdevice_status.cc
  commands/cluster/qdevice_token.cc
  commands/cluster/rekey.cc
  commands/cluster/remaining_mentions.cc
  commands/cluster/remove.cc
  commands/cluster/rename_node.cc
  commands/cluster/repair_configuration.cc
  commands/cluster/rotate_ca.cc
  commands/cluster/run.cc
  commands/cluster/status.cc
  commands/cluster/updatecerts.cc
  commands/cluster/votes.cc
  commands/clusterlog.cc
  commands/command_table.cc
  commands/config_db.cc
  commands/diff.cc
  commands/doctor.cc
  commands/files.cc
  commands/git_export.cc
  commands/history.cc
  commands/history_purge.cc
  commands/log.cc
  commands/merge.cc
  commands/metrics.cc
  commands/mirror.cc
  commands/mount.cc
  commands/nfs.cc
  commands/nfs_clients.cc
  commands/notify.cc
  commands/recover.cc
  commands/recover_ha_locks.cc
  commands/recover_host_files.cc
  commands/repair.cc
  commands/restore.cc
  commands/search.cc
  commands/shadow.cc
  commands/show.cc
  commands/snapshot.cc
  commands/status.cc
  commands/sync.cc
  commands/top.cc
  commands/trial.cc
  commands/undo.cc
  commands/values.cc
  commands/verify.cc
  commands/watch.cc
  commands/web.cc)
target_link_libraries(cfsgate_commands PUBLIC cfsgate_client_parts PRIVATE PkgConfig::LIBNFS)
# Nothing refers to a command's object, so the linker must keep them all.
add_library(cfsgate_clients INTERFACE)
target_link_libraries(cfsgate_clients INTERFACE "$<LINK_LIBRARY:WHOLE_ARCHIVE,cfsgate_commands>")

add_executable(cfsgate main.cc)
target_link_libraries(cfsgate PRIVATE cfsgate_clients)

# Beside the daemon, which runs it.
add_executable(cfsgate-invite cluster/join_server/invite_main.cc)
set_target_properties(cfsgate-invite PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/gateway)
target_link_libraries(cfsgate-invite PRIVATE cfsgate_cluster_manager cfsgate_http)

# The console: its page is put into the program.
set(console_pages
  api.js
  cluster.js
  compare.js
  dom.js
  edits.js
  guest_summary.js
  guests.js
  icon.svg
  index.html
  list.js
  live.js
  main.js
  members.js
  past.js
  restore.js
  steps.js
  style.css
  texts.js
  texts_en.js
  texts_ko.js
  tree.js)
find_file(JSDIFF index.mjs PATHS /usr/share/nodejs/diff/lib NO_DEFAULT_PATH REQUIRED
  DOC "The JavaScript module of jsdiff, from Debian's package node-diff")
configure_file(${JSDIFF} jsdiff.js COPYONLY)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/console_pages.cc)
list(TRANSFORM console_pages PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/console/pages/ OUTPUT_VARIABLE page_files)
list(APPEND page_files ${CMAKE_CURRENT_BINARY_DIR}/jsdiff.js)
list(JOIN page_files "," page_paths)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DFILES=${page_paths}
    -DOUTPUT=${embedded} -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  DEPENDS ${page_files} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM)
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_library(cfsgate_console_parts STATIC
  console/calls.cc
  console/entrance.cc
  console/tasks.cc)
target_link_libraries(cfsgate_console_parts PUBLIC cfsgate_client_parts cfsgate_http PRIVATE PkgConfig::CRYPTO)
add_executable(cfsgate-console console/main.cc ${embedded})
target_link_libraries(cfsgate-console PRIVATE cfsgate_console_parts)

cfsgate_cold_code(cfsgate_client_base cfsgate_cluster_plans cfsgate_cluster_manager cfsgate_client_parts
  cfsgate_commands cfsgate_console_parts cfsgate cfsgate-invite cfsgate-console)
