# What every layer stands on: errors, identifiers, bytes, logging.
add_library(cfsgate_base STATIC
  base/base64.cc
  base/check.cc
  base/chores.cc
  base/config_file.cc
  base/contain.cc
  base/crc32c.cc
  base/directories.cc
  base/display.cc
  base/errno.cc
  base/files.cc
  base/json.cc
  base/json_bytes.cc
  base/list_files.cc
  base/log.cc
  base/mailbox.cc
  base/memory.cc
  base/mount_table.cc
  base/process.cc
  base/quoting.cc
  base/reading.cc
  base/result.cc
  base/task_thread.cc
  base/temporary_file.cc
  base/text.cc
  base/worker.cc)
target_link_libraries(cfsgate_base
  PUBLIC cfsgate_options spdlog::spdlog Threads::Threads PRIVATE PkgConfig::ISAL)

# The version of this build, in a library of its own: a new commit only relinks the programs.
set(version_files ${PROJECT_BINARY_DIR}/build_version)
add_custom_target(build_version
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DRELEASE=${PROJECT_VERSION}
    -DOUTPUT=${version_files} -P ${PROJECT_SOURCE_DIR}/cmake/build_version.cmake
  BYPRODUCTS ${version_files}.cc ${version_files}.cmake
  COMMENT "Determining the build version" VERBATIM)
add_library(cfsgate_version STATIC ${version_files}.cc)
add_dependencies(cfsgate_version build_version)
set_target_properties(cfsgate_version PROPERTIES UNITY_BUILD OFF)
target_link_libraries(cfsgate_version PRIVATE cfsgate_options)

# Plain values: paths, entries, operations, digests; the interface of a tree. No I/O.
add_library(cfsgate_model STATIC
  model/cluster_id.cc
  model/conf_mismatch.cc
  model/corosync_conf.cc
  model/digest.cc
  model/entry_codec.cc
  model/index.cc
  model/name.cc
  model/operation_text.cc
  model/origin.cc
  model/path.cc
  model/path_rules.cc
  model/tree_shape.cc
  tree/read_view.cc)
target_link_libraries(cfsgate_model PUBLIC cfsgate_base PRIVATE PkgConfig::CRYPTO)

# The old database; the only user of SQLite.
add_library(cfsgate_config_db STATIC
  config_db/copied_rows.cc
  config_db/copy.cc
  config_db/copy_writer.cc
  config_db/deleted_wal.cc
  config_db/edits.cc
  config_db/export.cc
  config_db/generation.cc
  config_db/import.cc
  config_db/known_config_db.cc
  config_db/leftover_files.cc
  config_db/live_database.cc
  config_db/new_database.cc
  config_db/private_copy.cc
  config_db/record.cc
  config_db/startup_choice.cc
  config_db/shared_index.cc
  config_db/wal.cc)
target_link_libraries(cfsgate_config_db PUBLIC cfsgate_model PRIVATE PkgConfig::SQLITE3)

# The tree in LMDB, the journal and the snapshots.
add_library(cfsgate_store STATIC
  change/apply.cc
  change/record.cc
  change/replay.cc
  change/take_over.cc
  change/whole_tree.cc
  changeset/diff.cc
  changeset/effects.cc
  changeset/entries.cc
  changeset/listing.cc
  changeset/merge.cc
  changeset/order.cc
  changeset/plan.cc
  changeset/review.cc
  changeset/undo.cc
  files/catalog.cc
  files/directory_lock.cc
  files/disk_space.cc
  files/file_io.cc
  files/file_sum.cc
  files/journal.cc
  files/journal_index.cc
  files/journal_reader.cc
  files/journal_tail.cc
  files/layout.cc
  files/lineage_copy.cc
  files/segment.cc
  files/snapshot.cc
  files/snapshot_list.cc
  files/state_file.cc
  history/age_limit.cc
  history/change_feed.cc
  history/history.cc
  history/notes.cc
  history/past_state.cc
  history/past_tree.cc
  history/removal_guard.cc
  history/replaced_file.cc
  history/saves/condense.cc
  history/saves/digested_save.cc
  history/saves/edit_follower.cc
  history/saves/edit_search.cc
  history/saves/edits.cc
  history/saves/group_reader.cc
  history/saves/grouping.cc
  history/saves/neighbors.cc
  history/saves/purge_saves.cc
  history/saves/related_saves.cc
  history/saves/save.cc
  history/saves/save_cursor.cc
  history/saves/save_log.cc
  history/saves/save_tracker.cc
  history/saves/saves_file.cc
  history/segment_summary.cc
  history/snapshots.cc
  history/time_lookup.cc
  history/time_search.cc
  live/checkpoints.cc
  live/live_saves.cc
  live/live_state.cc
  live/live_tree.cc
  live/past.cc
  live/recovery.cc
  live/start.cc
  live/tree_watch.cc
  lmdb/environment.cc
  lmdb/memory_layers.cc
  lmdb/memtable.cc
  lmdb/open_file.cc
  lmdb/readers.cc
  lmdb/scrub.cc
  lmdb/transaction.cc
  recovery/journal_survey.cc
  recovery/rebuild.cc
  rescue/checker.cc
  store.cc
  tree/change_counters.cc
  tree/digest_cache.cc
  tree/file_text.cc
  tree/guests.cc
  tree/lock_leases.cc
  tree/memory_tree.cc
  tree/scan.cc
  tree/tables.cc)
target_link_libraries(cfsgate_store
  PUBLIC cfsgate_model cfsgate_version PRIVATE cfsgate_pve PkgConfig::LMDB PkgConfig::ZSTD)

# Its sources that run rarely, and wait for the disk.
add_library(cfsgate_store_cold STATIC
  files/exchange.cc
  files/new_store.cc
  files/notices.cc
  files/orphaned_lock.cc
  files/own_files.cc
  files/space_probe.cc
  history/purge.cc
  history/purged.cc
  history/undo_command.cc
  live/copy_store.cc
  live/create.cc
  live/small_disk.cc
  recovery/deletion.cc
  recovery/leftover_plan.cc
  recovery/leftovers.cc
  recovery/plan.cc
  recovery/survey.cc
  recovery/unpack_survey.cc
  rescue/backup.cc
  rescue/ha_locks.cc
  rescue/mending.cc
  rescue/recover.cc
  rescue/repair.cc
  rescue/salvage.cc
  rescue/tree_file_probe.cc)
target_link_libraries(cfsgate_store_cold PRIVATE cfsgate_store PkgConfig::LMDB PkgConfig::ZSTD)
target_link_libraries(cfsgate_store PRIVATE cfsgate_store_cold)

# Proxmox VE's file formats, guests and storages. No I/O.
add_library(cfsgate_pve STATIC
  pve/export_filter.cc
  pve/file_table.cc
  pve/guest_comparison.cc
  pve/guest_config.cc
  pve/guest_progress.cc
  pve/guest_resources.cc
  pve/ha_config.cc
  pve/property_string.cc
  pve/section_config.cc
  pve/text.cc)
target_link_libraries(cfsgate_pve PUBLIC cfsgate_model PRIVATE nlohmann_json::nlohmann_json)

# Its sources that do not run for each save or guest.
add_library(cfsgate_pve_cold STATIC
  pve/ceph_config.cc
  pve/datacenter.cc
  pve/firewall.cc
  pve/guest_import.cc
  pve/guest_recovery.cc
  pve/hosts_file.cc
  pve/json_references.cc
  pve/node_removal.cc
  pve/references.cc
  pve/second_factors.cc
  pve/storage_config.cc
  pve/used_guest_ids.cc
  pve/user_config.cc
  pve/vzdump_cron.cc)
target_link_libraries(cfsgate_pve_cold PRIVATE cfsgate_pve nlohmann_json::nlohmann_json)
target_link_libraries(cfsgate_pve PRIVATE cfsgate_pve_cold)
cfsgate_cold_code(cfsgate_store_cold cfsgate_pve_cold)
