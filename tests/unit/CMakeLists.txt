cfsgate_test(store_base_test PROGRAM store
  SOURCES
    store/base/base64_test.cc
    store/base/bytes_test.cc
    store/base/config_file_test.cc
    store/base/process_test.cc
    store/base/contain_test.cc
    store/base/crc32c_test.cc
    store/base/directories_test.cc
    store/base/errno_test.cc
    store/base/files_test.cc
    store/base/histogram_test.cc
    store/base/mount_table_test.cc
    store/base/quoting_test.cc
    store/base/result_test.cc
    store/base/worker_test.cc
  LIBRARIES cfsgate_base)

cfsgate_test(store_model_test PROGRAM store
  SOURCES
    store/model/cluster_id_test.cc
    store/model/corosync_conf_test.cc
    store/model/digest_test.cc
    store/model/index_test.cc
    store/model/origin_test.cc
    store/model/path_rules_test.cc
    store/model/path_test.cc
    store/model/tree_shape_test.cc
  LIBRARIES cfsgate_model cfsgate_test_support)

cfsgate_test(store_config_db_test PROGRAM store
  SOURCES
    store/config_db/config_db_test.cc
  LIBRARIES cfsgate_config_db cfsgate_test_support PkgConfig::SQLITE3)

cfsgate_test(console_test PROGRAM clients
  SOURCES
    clients/console/calls_test.cc
    clients/console/entrance_test.cc
    clients/console/tasks_test.cc
  LIBRARIES cfsgate_console_parts cfsgate_test_support)

cfsgate_test(gateway_daemon_test PROGRAM gateway
  SOURCES
    gateway/api/request_codec_test.cc
    gateway/api/responses_test.cc
    gateway/control/metrics_text_test.cc
    gateway/control/purge_worker_test.cc
    gateway/control/server_test.cc
    gateway/daemon/config_db_faults_test.cc
    gateway/daemon/config_db_keeper_test.cc
    gateway/daemon/crash_guard_test.cc
    gateway/daemon/directories_test.cc
    gateway/daemon/handover/failed_starts_test.cc
    gateway/daemon/handover/machine_orders_test.cc
    gateway/daemon/handover/machine_test.cc
    gateway/daemon/open_store_test.cc
    gateway/daemon/options_test.cc
    gateway/daemon/patient_log_test.cc
    gateway/daemon/start_report_test.cc
    gateway/daemon/startup_plan_test.cc
    gateway/daemon/stop_signals_test.cc
    gateway/http/server_test.cc
    gateway/lifecycle/component_list_test.cc
    gateway/membership/cluster_id_maker_test.cc
    gateway/membership/corosync_conf_test.cc
    gateway/membership/forced_quorum_test.cc
    gateway/membership/invite_listener_test.cc
    gateway/membership/stray_guests_test.cc
    gateway/rrd/metric_files_test.cc
  LIBRARIES cfsgate_daemon cfsgate_test_support PkgConfig::SQLITE3)

cfsgate_test(nfs_test PROGRAM gateway
  SOURCES
    gateway/net/caller_test.cc
    gateway/net/export_rules_test.cc
    gateway/net/loop_seat_test.cc
    gateway/net/socket_address_test.cc
    gateway/net/socket_owner_test.cc
    gateway/net/user_groups_test.cc
    gateway/nfs/file_handle_test.cc
    gateway/nfs/libnfs_codec.cc
    gateway/nfs/nfs_client.cc
    gateway/nfs/record_reader_test.cc
    gateway/nfs/record_writer_test.cc
    gateway/nfs/reply_cache_test.cc
    gateway/nfs/restriction_test.cc
    gateway/nfs/rpc_test.cc
    gateway/nfs/server_changes_test.cc
    gateway/nfs/server_listing_test.cc
    gateway/nfs/server_locks_test.cc
    gateway/nfs/server_mount_test.cc
    gateway/nfs/server_reading_test.cc
    gateway/nfs/server_repeats_test.cc
    gateway/nfs/silly_renames_test.cc
    gateway/nfs/translate_test.cc
    gateway/nfs/xdr_test.cc
  LIBRARIES cfsgate_nfs cfsgate_test_support PkgConfig::LIBNFS)

cfsgate_test(p9_test PROGRAM gateway
  SOURCES
    gateway/p9/message_test.cc
    gateway/p9/server_test.cc
    gateway/p9/session_changes_test.cc
    gateway/p9/session_test.cc
  LIBRARIES cfsgate_p9 cfsgate_test_support)

cfsgate_test(store_apply_test PROGRAM store
  SOURCES
    store/change/apply_guests_test.cc
    store/change/apply_test.cc
    store/change/apply_vectors_test.cc
  LIBRARIES cfsgate_store cfsgate_test_support)

cfsgate_test(store_rescue_test PROGRAM store
  SOURCES
    store/rescue/backup_test.cc
    store/rescue/repair_test.cc
    store/rescue/mending_test.cc
  LIBRARIES cfsgate_store cfsgate_test_support)

# failing_disk.cc replaces I/O functions of the C library, and with them their checks in ASan.
cfsgate_test(store_test PROGRAM store_faults
  SOURCES
    store/change/take_over_test.cc
    store/files/catalog_test.cc
    store/files/directory_lock_test.cc
    store/files/journal_reader_test.cc
    store/files/journal_test.cc
    store/files/snapshot_test.cc
    ${PROJECT_SOURCE_DIR}/tests/support/failing_disk.cc
    store/live/damaged_tree_test.cc
    store/live/next_start_test.cc
    store/live/recovery_test.cc
    store/live/start_test.cc
    store/lmdb/checkpoint_test.cc
    store/lmdb/environment_test.cc
    store/lmdb/memtable_test.cc
    store/model_of_store_test.cc
    store/rescue/checker_test.cc
    store/store_test.cc
    store/tree/change_counters_test.cc
    store/tree/digest_cache_test.cc
    store/tree/lock_leases_test.cc
  LIBRARIES cfsgate_store cfsgate_test_support)

cfsgate_test(store_recovery_test PROGRAM store
  SOURCES
    store/live/small_writes_test.cc
    store/recovery/deletion_test.cc
    store/recovery/leftovers_test.cc
    store/recovery/plan_test.cc
  LIBRARIES cfsgate_store cfsgate_test_support)

cfsgate_test(store_history_test PROGRAM store_faults
  SOURCES
    store/changeset/credentials_test.cc
    store/changeset/effects_test.cc
    store/changeset/interruption_test.cc
    store/changeset/restore_test.cc
    store/history/age_limit_test.cc
    store/history/aged_journal_test.cc
    store/history/change_feed_test.cc
    store/history/edit_follower_test.cc
    store/history/edit_search_test.cc
    store/history/edits_test.cc
    store/history/history_test.cc
    store/history/purge_test.cc
    store/history/removal_guard_test.cc
    store/history/saves_test.cc
    store/history/snapshots_test.cc
    store/history/time_lookup_test.cc
  LIBRARIES cfsgate_store cfsgate_test_support)

cfsgate_test(replication_core_test PROGRAM replication
  SOURCES
    replication/core/claim_test.cc
    replication/core/epoch_protocol_test.cc
    replication/core/group_machine_silence_test.cc
    replication/core/group_machine_test.cc
    replication/core/group_machine_values_test.cc
    replication/core/group_machine_verification_test.cc
    replication/core/group_machine_vectors_test.cc
    replication/core/hung_member_test.cc
    replication/core/lineage_test.cc
    replication/core/message_test.cc
    replication/core/operation_codec_test.cc
    replication/core/packing_test.cc
    replication/core/reconciliation_test.cc
    replication/core/seal_request_test.cc
    replication/core/state_steps_test.cc
    replication/core/state_sync_test.cc
    replication/core/winner_test.cc
  LIBRARIES cfsgate_replication_core cfsgate_store cfsgate_test_support)

cfsgate_test(released_formats_test PROGRAM clients
  SOURCES
    released_formats_test.cc
  LIBRARIES cfsgate_clients cfsgate_fuse)

cfsgate_test(values_test PROGRAM replication
  SOURCES
    replication/values/log_test.cc
    replication/values/metric_file_test.cc
    replication/values/state_items_test.cc
    replication/values/text_test.cc
    replication/values/values_test.cc
  LIBRARIES cfsgate_values cfsgate_test_support)

cfsgate_test(replication_test PROGRAM replication THREADS
  SOURCES
    replication/apply/applier_test.cc
    replication/apply/prepare_test.cc
    replication/apply/tree_applier_test.cc
    replication/cluster_status_test.cc
    replication/core/purge_message_test.cc
    replication/lineage/fork_finder_test.cc
    replication/lineage/later_changes_test.cc
    replication/lineage/lineage_file_test.cc
    replication/lineage/net_effect_test.cc
    replication/local_sequencer_test.cc
    replication/node/absences_test.cc
    replication/node/cluster_node_test.cc
    replication/node/daemon_wait_test.cc
    replication/node/majority_gate_test.cc
    replication/node/own_cluster_test.cc
    replication/node/rotation_gate_test.cc
    replication/node/activity_record_test.cc
  LIBRARIES cfsgate_replication cfsgate_test_support)

# corosync's libraries are played by an object file, which the linker takes before them.
cfsgate_test(cluster_sequencer_test PROGRAM replication
  SOURCES
    ${PROJECT_SOURCE_DIR}/tests/support/fake_corosync.cc
    replication/cluster_sequencer_test.cc
    replication/corosync/handle_tables_test.cc
    replication/corosync/link_states_test.cc
    replication/corosync/node_list_test.cc
  LIBRARIES cfsgate_replication cfsgate_test_support PkgConfig::COROSYNC)

cfsgate_test(gateway_test PROGRAM gateway THREADS
  SOURCES
    gateway/file_system/access_test.cc
    gateway/file_system/await_test.cc
    gateway/file_system/change_workers_test.cc
    gateway/file_system/deadlines_test.cc
    gateway/file_system/file_system_by_number_test.cc
    gateway/file_system/file_system_content_test.cc
    gateway/file_system/file_system_names_test.cc
    gateway/file_system/file_system_test.cc
    gateway/file_system/kept_texts_test.cc
    gateway/file_system/listings_test.cc
    gateway/file_system/lock_table_test.cc
    gateway/file_system/open_files_test.cc
    gateway/file_system/operation_marks_test.cc
    gateway/file_system/origins_test.cc
    gateway/file_system/reused_numbers_test.cc
    gateway/file_system/virtual_files_test.cc
    gateway/fuse/connection_test.cc
    gateway/fuse/held_truncations_test.cc
    gateway/fuse/operations_test.cc
    gateway/fuse/pending_signals_test.cc
    gateway/fuse/request_loop_test.cc
    gateway/fuse/targets_test.cc
  LIBRARIES cfsgate_fuse cfsgate_gateway cfsgate_net cfsgate_test_support)

cfsgate_test(ipc_test PROGRAM gateway
  SOURCES
    gateway/ipc/conversation_test.cc
    gateway/ipc/guest_properties_test.cc
    gateway/ipc/lane_test.cc
    gateway/ipc/requests_test.cc
    gateway/ipc/server_test.cc
  LIBRARIES cfsgate_ipc cfsgate_test_support PkgConfig::QB)

cfsgate_test(pve_test PROGRAM store
  SOURCES
    store/pve/formats_test.cc
    store/pve/guest_import_test.cc
    store/pve/guest_recovery_test.cc
    store/pve/properties_test.cc
    store/pve/references_test.cc
  LIBRARIES cfsgate_pve_invariants cfsgate_test_support)
target_compile_definitions(pve_test PRIVATE CFSGATE_CORPUS="${PROJECT_SOURCE_DIR}/tests/fuzz/corpus")

cfsgate_test(clients_test PROGRAM clients
  SOURCES
    clients/cli/arguments_test.cc
    clients/cluster/certificates_test.cc
    clients/cluster/changes_test.cc
    clients/cluster/configuration_test.cc
    clients/cluster/corosync_lint_test.cc
    clients/cluster/invitation_test.cc
    clients/cluster/high_availability_test.cc
    clients/cluster/guest_safety_test.cc
    clients/cluster/options_test.cc
    clients/cluster/operation_record_test.cc
    clients/cluster/plans_test.cc
    clients/cluster/link_probe_test.cc
    clients/cluster/program_messages_test.cc
    clients/cluster/validator_rollback_test.cc
    clients/cluster/pvecm_arguments_test.cc
    clients/cluster/qdevice_rules_test.cc
    clients/cluster/qdevice_suspension_test.cc
    clients/cluster/ssh_test.cc
    clients/cluster/preflight_test.cc
    clients/cluster/without_quorum_test.cc
    clients/cluster/web_texts_test.cc
    clients/cluster/join_routes_test.cc
    clients/cluster/node_setup_test.cc
    clients/cluster/ssh_keys_test.cc
    clients/cluster/survey_test.cc
    clients/cluster/token_join_endpoint_test.cc
    clients/cluster/rename_node_test.cc
    clients/cluster/witness_test.cc
    clients/host/corosync_settings_test.cc
    clients/diagnosis/doctor_checks_test.cc
    clients/diagnosis/findings_test.cc
    clients/diagnosis/mail_policy_test.cc
    clients/diagnosis/port_conflict_test.cc
    clients/diagnosis/unit_command_test.cc
    clients/host/host_names_test.cc
    clients/nfs/mount_options_test.cc
    clients/nfs/path_test.cc
    clients/terminal/pasted_token_test.cc
    clients/instance/tree_path_test.cc
    clients/terminal/cluster_problems_test.cc
    clients/terminal/cluster_test.cc
    clients/terminal/diff_test.cc
    clients/terminal/moment_test.cc
    clients/terminal/output_test.cc
    clients/terminal/status_notices_test.cc
    clients/terminal/status_test.cc
  LIBRARIES cfsgate_clients cfsgate_console_parts cfsgate_daemon cfsgate_test_support PkgConfig::CRYPTO)

# The headers of libnfs and of the system's RPC library cannot be read together.
set_source_files_properties(gateway/nfs/libnfs_codec.cc gateway/nfs/nfs_client.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
