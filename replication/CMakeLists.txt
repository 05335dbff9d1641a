# The protocol. Links nothing but model: no corosync, no threads, no store.
add_library(cfsgate_replication_core STATIC
  core/claim.cc
  core/epoch_protocol.cc
  core/epoch_steps.cc
  core/foreign_states.cc
  core/group_machine.cc
  core/legacy_claim.cc
  core/lineage.cc
  core/message.cc
  core/operation_codec.cc
  core/packing.cc
  core/patience.cc
  core/purge_message.cc
  core/reconciliation.cc
  core/state_steps.cc
  core/state_sync.cc
  core/verify_steps.cc
  core/winner.cc)
target_link_libraries(cfsgate_replication_core PUBLIC cfsgate_model PRIVATE PkgConfig::ZSTD)

# The values of nodes and the cluster log: what programs tell each other. No thread, no socket.
add_library(cfsgate_values STATIC
  values/log.cc
  values/log_ring.cc
  values/metric_file.cc
  values/state_items.cc
  values/text.cc
  values/values.cc)
target_link_libraries(cfsgate_values PUBLIC cfsgate_replication_core)

# Owners of corosync's handles. The only <corosync/*>.
add_library(cfsgate_corosync STATIC
  corosync/corosync_error.cc
  corosync/cpg_group.cc
  corosync/link_states.cc
  corosync/node_list.cc
  corosync/quorum_source.cc)
target_link_libraries(cfsgate_corosync PUBLIC cfsgate_base PRIVATE PkgConfig::COROSYNC)

# The order of changes: this node's own in local mode, the group's in a cluster.
add_library(cfsgate_replication STATIC
  apply/applier.cc
  apply/applier_thread.cc
  apply/prepare.cc
  apply/tree_applier.cc
  cluster_sequencer.cc
  cluster_status.cc
  lineage/ancestor.cc
  lineage/checked_file.cc
  lineage/configuration_change.cc
  lineage/fork_file.cc
  lineage/fork_finder.cc
  lineage/lineage_file.cc
  lineage/lineage_keeper.cc
  local_sequencer.cc
  node/absences.cc
  node/activity_file.cc
  node/activity_record.cc
  node/change_queue.cc
  node/cluster_node.cc
  node/daemon_wait.cc
  node/group_link.cc
  node/majority_answers.cc
  node/majority_gate.cc
  node/own_cluster.cc
  node/quorum.cc
  node/rotation_gate.cc
  node/run_file.cc
  node/values_group.cc
  node/wait_file.cc)
target_link_libraries(cfsgate_replication 
  PUBLIC cfsgate_store cfsgate_replication_core cfsgate_values
  PRIVATE cfsgate_corosync)
