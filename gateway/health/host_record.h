// SPDX-License-Identifier: Apache-2.0
// The records in which the jobs of this host leave their findings: one file for each job, beside the
// control socket. They last until the host restarts.
//
// The daemon does not check the host itself, because that runs programs and uses paths that can hang.
// Each `status` replaces the record kHostJob, from which the daemon feeds the metric and the other
// nodes, and cfsgate-health.timer runs one regularly. Git exports, and checks that are too slow for every
// `status`, have records of their own.
//
// A record that cannot be read could hide any finding, so it is a problem itself. A job that is killed
// cannot write one, so backups and mirrors lock a file while they run, and `status` judges that.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "gateway/health/findings.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::health {

inline constexpr const char* kHostJob = "host";
/// Its context is kMailReady while `cfsgate notify` can mail. The daemon tells the other nodes so,
/// unless the record has missed its renewal.
inline constexpr const char* kMailJob = "mail";
inline constexpr const char* kMailReady = "ready";
inline constexpr std::int64_t kMailRenewalSeconds = 180;

/// Replaces the job's record. `control` is the path of the control socket.
Status record_findings(const std::string& control, const std::string& job, Findings findings,
                       std::string context = {});

/// A missing record is empty, and as old as the boot. An unreadable one reads as unreadable_record().
responses::FindingRecord read_record(const std::string& control, const std::string& job);
/// The records of the jobs whose names begin with `prefix`, by job.
std::map<std::string, responses::FindingRecord> read_records(const std::string& control,
                                                             const std::string& prefix);

/// Has no context, and one finding that names the file.
responses::FindingRecord unreadable_record(const std::string& path, const std::string& cause);

/// Creates the file if it is missing. The job counts as running while the descriptor is open.
/// Errors: TryAgain if a job runs and either of them is exclusive; system errors.
Result<UniqueFd> mark_running(const std::string& path, bool is_exclusive);
/// Errors: NotFound if the file is missing; system errors.
Result<bool> is_marked_running(const std::string& path);

/// The clock of FindingRecord::time.
std::int64_t seconds_since_boot();

}  // namespace cfsgate::health
