# Each fuzzer, and the replay of its corpus as a test. See scripts/fuzz.
add_executable(replay replay_main.cc)
set_target_properties(replay PROPERTIES ENABLE_EXPORTS ON)
target_link_libraries(replay PRIVATE ${CMAKE_DL_LIBS})

cfsgate_fuzz(backup
  SOURCES backup.cc
  LIBRARIES cfsgate_store)
cfsgate_fuzz(config_db
  SOURCES config_db.cc
  LIBRARIES cfsgate_config_db cfsgate_store cfsgate_test_support)
cfsgate_fuzz(control
  SOURCES control.cc
  LIBRARIES cfsgate_daemon cfsgate_test_support)
cfsgate_fuzz(corosync_conf
  SOURCES corosync_conf.cc
  LIBRARIES cfsgate_clients)
cfsgate_fuzz(daemon_options
  SOURCES daemon_options.cc
  LIBRARIES cfsgate_daemon cfsgate_clients)
cfsgate_fuzz(export_rule
  SOURCES export_rule.cc
  LIBRARIES cfsgate_nfs_base)
cfsgate_fuzz(group_machine
  SOURCES group_machine.cc
  LIBRARIES cfsgate_replication_core)
cfsgate_fuzz(group_message
  SOURCES group_message.cc
  LIBRARIES cfsgate_replication_core)
cfsgate_fuzz(ipc_connection
  SOURCES ipc_connection.cc
  LIBRARIES cfsgate_ipc cfsgate_nfs cfsgate_test_support)
cfsgate_fuzz(ipc_request
  SOURCES ipc_request.cc
  LIBRARIES cfsgate_ipc cfsgate_nfs cfsgate_test_support)
cfsgate_fuzz(join_request
  SOURCES join_request.cc
  LIBRARIES cfsgate_clients)
cfsgate_fuzz(join_token
  SOURCES join_token.cc
  LIBRARIES cfsgate_clients)
cfsgate_fuzz(journal_record
  SOURCES journal_record.cc
  LIBRARIES cfsgate_store)
cfsgate_fuzz(journal_segment
  SOURCES journal_segment.cc
  LIBRARIES cfsgate_store cfsgate_test_support)
cfsgate_fuzz(nfs_call
  SOURCES nfs_call.cc
  LIBRARIES cfsgate_nfs cfsgate_test_support)
cfsgate_fuzz(nfs_lock
  SOURCES nfs_lock.cc
  LIBRARIES cfsgate_nfs cfsgate_test_support)
cfsgate_fuzz(nfs_record
  SOURCES nfs_record.cc
  LIBRARIES cfsgate_nfs)
cfsgate_fuzz(p9_session
  SOURCES p9_session.cc
  LIBRARIES cfsgate_nfs cfsgate_p9 cfsgate_test_support)
cfsgate_fuzz(reconciliation
  SOURCES reconciliation.cc
  LIBRARIES cfsgate_values)
cfsgate_fuzz(reply_note
  SOURCES reply_note.cc
  LIBRARIES cfsgate_nfs)
cfsgate_fuzz(snapshot
  SOURCES snapshot.cc
  LIBRARIES cfsgate_store)
cfsgate_fuzz(wal
  SOURCES wal.cc
  LIBRARIES cfsgate_config_db cfsgate_store)

# Proxmox VE's file formats. The seeded tests in pve_test check the same invariants.
foreach(format ceph_config datacenter firewall guest_config hosts json list node_lines
    property_string section_config user_config vzdump_cron)
  cfsgate_fuzz(pve_${format}
    SOURCES pve_format.cc
    LIBRARIES cfsgate_pve_invariants
    DEFINITIONS CFSGATE_PVE_FORMAT="${format}")
endforeach()
