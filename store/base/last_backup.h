// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace cfsgate {

/// In the state directory: its time is that of the last backup that `cfsgate backup-job` has brought to its
/// place. The daemon tells it, so that somebody hears of backups that have stopped.
inline constexpr const char* kLastBackupFile = "last-backup";

/// Also there, and empty. A job locks it while it runs, and deletes it once the backup is complete. An
/// unlocked one therefore means a failure, also after a kill or a reboot.
inline constexpr const char* kBackupMarkerFile = "backup-unfinished";

}  // namespace cfsgate
