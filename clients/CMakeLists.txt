# The command `cfsgate`: the control socket, the store where no daemon uses it, and NFS.
add_library(cfsgate_clients STATIC
  arguments.cc
  backup_file.cc
  cluster/addnode.cc
  cluster/catch_up.cc
  cluster/certificates.cc
  cluster/configuration.cc
  cluster/create.cc
  cluster/datacenter.cc
  cluster/delnode.cc
  cluster/edit.cc
  cluster/expected.cc
  cluster/force_quorum.cc
  cluster/guests.cc
  cluster/guests_take.cc
  cluster/high_availability.cc
  cluster/invitation.cc
  cluster/invitation_files.cc
  cluster/invitations.cc
  cluster/invite.cc
  cluster/inviting_cluster.cc
  cluster/join.cc
  cluster/join_info.cc
  cluster/join_text.cc
  cluster/keep_guests.cc
  cluster/keygen.cc
  cluster/leave.cc
  cluster/link_changes.cc
  cluster/links.cc
  cluster/lock.cc
  cluster/machine.cc
  cluster/member_ssh.cc
  cluster/mend.cc
  cluster/mtunnel.cc
  cluster/network_probe.cc
  cluster/networks.cc
  cluster/next_id.cc
  cluster/node_names.cc
  cluster/nodes.cc
  cluster/options.cc
  cluster/plan.cc
  cluster/preflight.cc
  cluster/probe.cc
  cluster/problems.cc
  cluster/pvecm.cc
  cluster/qdevice.cc
  cluster/qdevice_rules.cc
  cluster/qdevice_status.cc
  cluster/rekey.cc
  cluster/reload_check.cc
  cluster/reload_rules.cc
  cluster/remote_hosts.cc
  cluster/remove.cc
  cluster/rename_node.cc
  cluster/rotate_ca.cc
  cluster/run.cc
  cluster/section_text.cc
  cluster/separate_tree.cc
  cluster/ssh.cc
  cluster/status.cc
  cluster/store_swap.cc
  cluster/tree_actions.cc
  cluster/tree_files.cc
  cluster/tree_keys.cc
  cluster/updatecerts.cc
  cluster/votes.cc
  cluster/web_member.cc
  cluster/web_texts.cc
  cluster/witness.cc
  command_process.cc
  command_table.cc
  commands/abort.cc
  commands/backup.cc
  commands/backup_job.cc
  commands/cat.cc
  commands/check.cc
  commands/clusterlog.cc
  commands/diff.cc
  commands/doctor.cc
  commands/export.cc
  commands/history_purge.cc
  commands/import.cc
  commands/log.cc
  commands/ls.cc
  commands/metrics.cc
  commands/mkdir.cc
  commands/mount_9p.cc
  commands/mount_nfs.cc
  commands/mv.cc
  commands/nfs_cat.cc
  commands/nfs_clients.cc
  commands/nfs_ls.cc
  commands/nfs_mv.cc
  commands/nfs_put.cc
  commands/nfs_rm.cc
  commands/nfs_stat.cc
  commands/put.cc
  commands/recover.cc
  commands/repair.cc
  commands/restore.cc
  commands/rm.cc
  commands/search.cc
  commands/show.cc
  commands/snapshot.cc
  commands/snapshot_create.cc
  commands/snapshot_delete.cc
  commands/snapshot_list.cc
  commands/status.cc
  commands/sync.cc
  commands/top.cc
  commands/values.cc
  commands/verify.cc
  commands/watch.cc
  commands/web.cc
  control_client.cc
  corosync_settings.cc
  curl.cc
  doctor_checks.cc
  encryption.cc
  help.cc
  host_names.cc
  known_path.cc
  mount_place.cc
  nfs/commands.cc
  nfs/connection.cc
  nfs/mount_options.cc
  nfs/path.cc
  nfs/rpc_session.cc
  offline_store.cc
  openssl_objects.cc
  pasted_token.cc
  question.cc
  read_input.cc
  status_client.cc
  text/change.cc
  text/cluster.cc
  text/diff.cc
  text/json_fields.cc
  text/listing.cc
  text/moment.cc
  text/output.cc
  text/progress.cc
  text/status.cc
  text/table.cc
  text/top.cc
  tree_path.cc
  who.cc)
target_link_libraries(cfsgate_clients
  PUBLIC cfsgate_store cfsgate_config_db cfsgate_responses nlohmann_json::nlohmann_json
  PRIVATE Boost::program_options PkgConfig::CRYPTO PkgConfig::LIBNFS)

add_executable(cfsgate main.cc)
target_link_libraries(cfsgate PRIVATE cfsgate_clients)

# Beside the daemon, which runs it.
add_executable(cfsgate-invite cluster/invite_main.cc)
set_target_properties(cfsgate-invite PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/gateway)
target_link_libraries(cfsgate-invite PRIVATE cfsgate_clients cfsgate_http)

# The console: its page is put into the program.
set(console_pages
  alerts.js
  api.js
  cluster.js
  compare.js
  dom.js
  guests.js
  icon.svg
  index.html
  list.js
  live.js
  main.js
  members.js
  past.js
  steps.js
  style.css
  texts.js
  texts_en.js
  texts_ko.js
  tree.js)
list(JOIN console_pages "," page_names)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/console_pages.cc)
list(TRANSFORM console_pages PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/console/pages/ OUTPUT_VARIABLE page_files)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR}/console/pages -DFILES=${page_names}
    -DOUTPUT=${embedded} -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  DEPENDS ${page_files} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM)
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_library(cfsgate_console_parts STATIC
  console/calls.cc
  console/entrance.cc
  console/tasks.cc)
target_link_libraries(cfsgate_console_parts PUBLIC cfsgate_clients cfsgate_http PRIVATE PkgConfig::CRYPTO)
add_executable(cfsgate-console console/main.cc ${embedded})
target_link_libraries(cfsgate-console PRIVATE cfsgate_console_parts)
