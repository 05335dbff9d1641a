// SPDX-License-Identifier: Apache-2.0
#include "gateway/rrd/installed_release.h"

#include <sstream>
#include <system_error>
#include <utility>

#include "store/base/process.h"

namespace cfsgate::gateway::rrd {
namespace {

constexpr std::chrono::seconds kQueryTimeout{5};
constexpr std::chrono::seconds kQueryRetry{60};

Result<std::optional<unsigned>> query_major_version(const std::string& database) {
    constexpr int kUnknownPackage = 1;
    const ProgramOutput done = CFSGATE_TRY(
        read_program({"dpkg-query", "--admindir=" + database, "--show",
                      "--showformat=${db:Status-Status} ${Version}", "pve-manager"},
                     kQueryTimeout, {}, {.reset_signals = true, .close_descriptors = true}));
    if (done.code == kUnknownPackage) return std::optional<unsigned>();
    if (done.code != 0) return fail(Errno::InputOutput, done.errors);
    std::istringstream words(done.output);
    std::string status;
    std::string version;
    words >> status >> version;
    if (status == "not-installed" || status == "config-files") return std::optional<unsigned>();
    // A Debian version can start with an epoch, as in 1:9.0.3.
    std::istringstream upstream(version.substr(version.find(':') + 1));
    unsigned number = 0;
    if (!(upstream >> number)) return fail(Errno::Invalid, "invalid version '" + version + "'");
    return std::optional(number);
}

}  // namespace

InstalledRelease::InstalledRelease(std::string database, Logger log)
    : database_(std::move(database)), log_(std::move(log)) {}

std::optional<unsigned> InstalledRelease::major_version() {
    std::error_code no_database;
    const auto changed = std::filesystem::last_write_time(database_ + "/status", no_database);
    const auto now = std::chrono::steady_clock::now();
    if (no_database || changed == queried_ || now < next_attempt_) return version_;
    const auto found = query_major_version(database_);
    if (found) {
        version_ = *found;
        queried_ = changed;
    } else {
        next_attempt_ = now + kQueryRetry;
        log_->warn("cannot determine the release of Proxmox VE for the RRD format: {}",
                   found.error().detail);
    }
    return version_;
}

}  // namespace cfsgate::gateway::rrd
