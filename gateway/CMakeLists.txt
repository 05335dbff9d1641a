# The façade: access, virtual names, limits.
add_library(cfsgate_gateway STATIC
  file_system/access.cc
  file_system/continuation.cc
  file_system/deadlines.cc
  file_system/entries.cc
  file_system/file_system.cc
  file_system/file_system_content.cc
  file_system/file_system_names.cc
  file_system/file_system_open.cc
  file_system/ha_reserve.cc
  file_system/kept_texts.cc
  file_system/listings.cc
  file_system/lock_table.cc
  file_system/open_files.cc
  file_system/open_quota.cc
  file_system/operation_marks.cc
  file_system/orders.cc
  file_system/origins.cc
  file_system/process_texts.cc
  file_system/removed_files.cc
  file_system/reused_numbers.cc
  file_system/stored_files.cc
  file_system/submissions.cc
  file_system/virtual_files.cc)
target_link_libraries(cfsgate_gateway PUBLIC cfsgate_replication)

# The FUSE adapter.
add_library(cfsgate_fuse STATIC
  fuse/adapter.cc
  fuse/cached_content.cc
  fuse/connection.cc
  fuse/early_readers.cc
  fuse/file_locks.cc
  fuse/file_operations.cc
  fuse/held_truncations.cc
  fuse/locks.cc
  fuse/mount.cc
  fuse/mount_memory.cc
  fuse/nodes.cc
  fuse/open_retries.cc
  fuse/operations.cc
  fuse/pending_signals.cc
  fuse/repeats.cc
  fuse/reply.cc
  fuse/request_loop.cc
  fuse/targets.cc
  fuse/translate.cc)
target_link_libraries(cfsgate_fuse PUBLIC cfsgate_gateway PRIVATE PkgConfig::FUSE3)

# The IPC service for stock clients of libqb.
add_library(cfsgate_ipc STATIC
  ipc/conversation.cc
  ipc/guest_properties.cc
  ipc/lane.cc
  ipc/listener.cc
  ipc/requests.cc
  ipc/server.cc
  ipc/shared_file.cc)
target_link_libraries(cfsgate_ipc PUBLIC cfsgate_gateway)

# The 9P server.
add_library(cfsgate_p9 STATIC
  p9/changes.cc
  p9/locks.cc
  p9/message.cc
  p9/operations.cc
  p9/reading.cc
  p9/server.cc
  p9/session.cc
  p9/truncation.cc)
target_link_libraries(cfsgate_p9 PUBLIC cfsgate_net)

# The status response, shared by the daemon and its clients.
add_library(cfsgate_responses STATIC api/responses.cc api/responses_legacy.cc)
target_link_libraries(cfsgate_responses PUBLIC cfsgate_base nlohmann_json::nlohmann_json)

# The options of the mount units, for the daemon and the commands.
foreach(unit srv-pve srv-pve9p)
  set(file ${PROJECT_SOURCE_DIR}/etc/${unit}.mount.in)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(STRINGS ${file} line REGEX "^Options=")
  string(REPLACE "Options=" "" line "${line}")
  string(REPLACE "\${CFSGATE_NFS_PORT}" "\" + port + \"" ${unit}_options "${line}")
endforeach()
configure_file(api/mount_options.cc.in api/mount_options.cc @ONLY)
add_library(cfsgate_mount_options STATIC ${CMAKE_CURRENT_BINARY_DIR}/api/mount_options.cc)
set_target_properties(cfsgate_mount_options PROPERTIES UNITY_BUILD OFF)
target_link_libraries(cfsgate_mount_options PRIVATE cfsgate_options)

# The judgment of a status response.
add_library(cfsgate_health STATIC
  health/cluster_text.cc
  health/corosync_findings.cc
  health/divergence_findings.cc
  health/findings.cc
  health/host_record.cc
  health/membership_findings.cc
  health/node_findings.cc
  health/proxmox_features.cc)
target_link_libraries(cfsgate_health PUBLIC cfsgate_responses PRIVATE cfsgate_store)
cfsgate_cold_code(cfsgate_responses cfsgate_health)

# The queries about stored files and history, shared by the daemon and its clients.
add_library(cfsgate_queries STATIC queries/entries.cc queries/records.cc)
target_link_libraries(cfsgate_queries PUBLIC cfsgate_store cfsgate_pve cfsgate_responses)

# Follows a running pmxcfs.
add_library(cfsgate_shadow STATIC
  shadow/follower.cc
  shadow/mount_writer.cc
  shadow/replay.cc
  shadow/tally.cc
  shadow/view_check.cc)
target_link_libraries(cfsgate_shadow PUBLIC cfsgate_replication cfsgate_config_db cfsgate_responses)

# Answers by HTTP.
add_library(cfsgate_http STATIC http/server.cc)
target_link_libraries(cfsgate_http PUBLIC cfsgate_nfs_base PRIVATE PkgConfig::MICROHTTPD)

# Metrics into round-robin files.
add_library(cfsgate_rrd STATIC rrd/installed_release.cc rrd/metric_files.cc)
target_link_libraries(cfsgate_rrd PUBLIC cfsgate_values PRIVATE ${CMAKE_DL_LIBS})

include(nfs/CMakeLists.txt)
include(daemon/CMakeLists.txt)
