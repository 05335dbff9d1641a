// SPDX-License-Identifier: Apache-2.0
// All commands. Each is defined in the file of its name: here, and those of `cluster` and `guests` in cluster/.
// command_table.cc must list each of them.
#pragma once

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

extern const Command kStatusCommand;
extern const Command kTopCommand;
extern const Command kMetricsCommand;
extern const Command kDoctorCommand;
extern const Command kWebCommand;
extern const Command kSyncCommand;
extern const Command kVerifyCommand;
extern const Command kValuesCommand;
extern const Command kClusterLogCommand;
extern const Command kLsCommand;
extern const Command kCatCommand;
extern const Command kGetCommand;
extern const Command kPutCommand;
extern const Command kRmCommand;
extern const Command kMvCommand;
extern const Command kMkdirCommand;
extern const Command kCheckCommand;
extern const Command kSearchCommand;
extern const Command kHistoryCommand;
extern const Command kUndoCommand;
extern const Command kCheckoutCommand;
extern const Command kGitExportCommand;
extern const Command kTryCommand;
extern const Command kConfirmCommand;
extern const Command kLogCommand;
extern const Command kWatchCommand;
extern const Command kShowCommand;
extern const Command kDiffCommand;
extern const Command kRestoreCommand;
extern const Command kSnapshotCommand;
extern const Command kSnapshotCreateCommand;
extern const Command kSnapshotListCommand;
extern const Command kSnapshotDeleteCommand;
extern const Command kHistoryPurgeCommand;
extern const Command kRepairCommand;
extern const Command kBackupCommand;
extern const Command kBackupJobCommand;
extern const Command kRecoverCommand;
extern const Command kImportCommand;
extern const Command kExportCommand;
extern const Command kAbortCommand;
extern const Command kChooseCommand;
extern const Command kMergeCommand;
extern const Command kAcknowledgeCommand;
extern const Command kShadowEnableCommand;
extern const Command kShadowStatusCommand;
extern const Command kShadowDisableCommand;
extern const Command kShadowAdoptCommand;
extern const Command kMirrorCommand;
extern const Command kMountNfsCommand;
extern const Command kMount9pCommand;
extern const Command kNfsLsCommand;
extern const Command kNfsCatCommand;
extern const Command kNfsPutCommand;
extern const Command kNfsRmCommand;
extern const Command kNfsMvCommand;
extern const Command kNfsStatCommand;
extern const Command kNfsClientsCommand;
extern const Command kClusterCreateCommand;
extern const Command kClusterJoinCommand;
extern const Command kClusterJoinInfoCommand;
extern const Command kClusterInviteCommand;
extern const Command kClusterInvitationsCommand;
extern const Command kClusterNodesCommand;
extern const Command kClusterNetworksCommand;
extern const Command kClusterStatusCommand;
extern const Command kClusterVotesCommand;
extern const Command kClusterCatchUpCommand;
extern const Command kClusterExpectedCommand;
extern const Command kClusterForceQuorumCommand;
extern const Command kClusterAddNodeCommand;
extern const Command kClusterDelNodeCommand;
extern const Command kClusterRemoveCommand;
extern const Command kClusterRenameNodeCommand;
extern const Command kClusterLeaveCommand;
extern const Command kClusterCleanCommand;
extern const Command kClusterRekeyCommand;
extern const Command kClusterRotateCaCommand;
extern const Command kClusterLinkAddCommand;
extern const Command kClusterLinkRemoveCommand;
extern const Command kClusterLinkPriorityCommand;
extern const Command kClusterLinkAddressCommand;
extern const Command kClusterEditCommand;
extern const Command kClusterQdeviceSetupCommand;
extern const Command kClusterQdeviceRemoveCommand;
extern const Command kClusterQdeviceStatusCommand;
extern const Command kClusterWitnessCommand;
extern const Command kClusterKeygenCommand;
extern const Command kClusterMtunnelCommand;
extern const Command kClusterProbeCommand;
extern const Command kClusterUpdateCertsCommand;
extern const Command kGuestsTakeCommand;
extern const Command kGuestsNextIdCommand;

}  // namespace cfsgate::clients
