# The daemon. Included from gateway/, so paths are relative to it.
add_library(cfsgate_daemon STATIC
  changes/config_db_edits.cc
  changes/executor.cc
  changes/file_locks.cc
  changes/guest_activity.cc
  changes/guest_traces.cc
  changes/sources.cc
  changes/tree_writer.cc
  changes/trial.cc
  changes/trial_file.cc
  control/commands.cc
  control/commands/cluster.cc
  control/commands/copies.cc
  control/commands/diagnostics.cc
  control/commands/history_purge.cc
  control/commands/merge.cc
  control/commands/restore.cc
  control/commands/snapshots.cc
  control/commands/status.cc
  control/commands/trial.cc
  control/edit_boundaries.cc
  control/metrics_text.cc
  control/purge_worker.cc
  control/target_file.cc
  daemon/certificate_times.cc
  daemon/control_component.cc
  daemon/crash_count.cc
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
  daemon/handover/loopback_mount.cc
  daemon/handover/machine.cc
  daemon/handover/mount_point.cc
  daemon/handover/previous_program.cc
  daemon/handover/succession.cc
  daemon/host_check.cc
  daemon/instance.cc
  daemon/lock_keeper.cc
  daemon/logging.cc
  daemon/mass_deletions.cc
  daemon/nfs_port_lock.cc
  daemon/node.cc
  daemon/options.cc
  daemon/patient_log.cc
  daemon/probe.cc
  daemon/shadow_daemon.cc
  daemon/start_report.cc
  daemon/start_time.cc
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
  daemon/unsupported_features.cc
  daemon/watchdog.cc
  lifecycle/component_list.cc
  membership/cluster_id_maker.cc
  membership/corosync_conf.cc
  membership/displaced_guests.cc
  membership/forced_quorum.cc
  membership/fork_notices.cc
  membership/health_exchange.cc
  membership/invite_listener.cc
  membership/link_watch.cc
  membership/membership.cc
  membership/running_guests.cc
  membership/stray_guests.cc
  nfs/service.cc
  p9/service.cc)
target_link_libraries(cfsgate_daemon
  PUBLIC cfsgate_mount_options cfsgate_shadow cfsgate_fuse cfsgate_http cfsgate_ipc cfsgate_rrd cfsgate_nfs cfsgate_p9 cfsgate_health cfsgate_queries cfsgate_config_db nlohmann_json::nlohmann_json
  PRIVATE cfsgate_pve Boost::program_options PkgConfig::CRYPTO PkgConfig::SYSTEMD)

# Its sources that run for each change or query, and are therefore optimized.
add_library(cfsgate_daemon_hot STATIC
  changes/history_notes.cc
  changes/past_trees.cc
  control/change_reports.cc
  control/commands/files.cc
  control/commands/queries.cc
  control/commands/saves.cc
  control/commands/search.cc
  control/commands/watch.cc
  control/server.cc
  daemon/audit/audit_log.cc
  daemon/audit/entries.cc
  file_system/by_path.cc)
target_link_libraries(cfsgate_daemon_hot PRIVATE cfsgate_daemon)
target_link_libraries(cfsgate_daemon PRIVATE cfsgate_daemon_hot)

add_executable(cfsgated daemon/main.cc)
target_link_libraries(cfsgated PRIVATE cfsgate_daemon)
cfsgate_cold_code(cfsgate_daemon cfsgate_shadow cfsgate_http cfsgated)
cfsgate_link_first(cfsgated cfsgate_fuse cfsgate_nfs cfsgate_ipc cfsgate_gateway cfsgate_replication
  cfsgate_store cfsgate_queries cfsgate_daemon_hot cfsgate_config_db cfsgate_model cfsgate_base)
