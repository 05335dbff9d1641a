# The daemon. Included from gateway/, so paths are relative to it.
add_library(cfsgate_daemon STATIC
  control/commands.cc
  control/commands/backup.cc
  control/commands/check.cc
  control/commands/clusterlog.cc
  control/commands/diff.cc
  control/commands/export.cc
  control/commands/force_quorum.cc
  control/commands/get.cc
  control/commands/history_purge.cc
  control/commands/log.cc
  control/commands/ls.cc
  control/commands/metrics.cc
  control/commands/mkdir.cc
  control/commands/mv.cc
  control/commands/nfs_clients.cc
  control/commands/put.cc
  control/commands/restore.cc
  control/commands/rm.cc
  control/commands/search.cc
  control/commands/show.cc
  control/commands/snapshot.cc
  control/commands/snapshot_create.cc
  control/commands/snapshot_delete.cc
  control/commands/snapshot_list.cc
  control/commands/status.cc
  control/commands/sync.cc
  control/commands/tree.cc
  control/commands/values.cc
  control/commands/verify.cc
  control/commands/watch.cc
  control/metrics_text.cc
  control/past.cc
  control/purge_worker.cc
  control/read_request.cc
  control/records.cc
  control/server.cc
  control/target_file.cc
  daemon/certificate_times.cc
  daemon/control_component.cc
  daemon/crash_guard.cc
  daemon/daemon.cc
  daemon/directories.cc
  daemon/exclusive_resources.cc
  daemon/file_system_component.cc
  daemon/front_end_components.cc
  daemon/handover/descriptor_store.cc
  daemon/handover/failed_starts.cc
  daemon/handover/handover.cc
  daemon/handover/kept_mount.cc
  daemon/handover/machine.cc
  daemon/handover/mount_point.cc
  daemon/handover/previous_program.cc
  daemon/handover/succession.cc
  daemon/host_check.cc
  daemon/instance.cc
  daemon/lock_keeper.cc
  daemon/logging.cc
  daemon/node.cc
  daemon/options.cc
  daemon/patient_log.cc
  daemon/probe.cc
  daemon/start_report.cc
  daemon/start_time.cc
  daemon/startup/apply_edits.cc
  daemon/startup/config_db_keeper.cc
  daemon/startup/database.cc
  daemon/startup/inspection.cc
  daemon/startup/open_store.cc
  daemon/startup/pending_edits.cc
  daemon/startup/plan_text.cc
  daemon/startup/replace_tree.cc
  daemon/startup/space_check.cc
  daemon/startup/start_check.cc
  daemon/startup/startup_plan.cc
  daemon/stop_signals.cc
  daemon/store_component.cc
  daemon/tree_report.cc
  daemon/watchdog.cc
  file_system/by_path.cc
  lifecycle/component_list.cc
  membership/cluster_id_maker.cc
  membership/cluster_report.cc
  membership/corosync_conf.cc
  membership/forced_quorum.cc
  membership/invite_listener.cc
  membership/link_watch.cc
  membership/membership.cc
  nfs/service.cc
  p9/service.cc)
target_link_libraries(cfsgate_daemon
  PUBLIC cfsgate_fuse cfsgate_http cfsgate_ipc cfsgate_rrd cfsgate_nfs cfsgate_p9 cfsgate_responses cfsgate_config_db nlohmann_json::nlohmann_json
  PRIVATE Boost::program_options PkgConfig::CRYPTO PkgConfig::SYSTEMD)

add_executable(cfsgated daemon/main.cc)
target_link_libraries(cfsgated PRIVATE cfsgate_daemon)
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  # tests/support/throw_shim.cc finds functions by their names.
  set_target_properties(cfsgated PROPERTIES ENABLE_EXPORTS ON)
endif()
