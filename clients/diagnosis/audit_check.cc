// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/audit_check.h"

#include <chrono>
#include <string>
#include <vector>

#include "store/base/process.h"

namespace cfsgate::clients {
namespace {

/// Whether it prints anything.
Result<bool> run_journalctl(std::vector<std::string> words) {
    words.insert(words.begin(), {"journalctl", "--quiet", "--output=cat"});
    const auto done = CFSGATE_TRY(read_program(words, std::chrono::seconds(10)));
    if (done.code == 0) return !done.output.empty();
    return fail(Errno::InputOutput, "journalctl failed: " + done.errors);
}

Result<health::Finding> find_audit_entry(const std::string& version, const std::string& time) {
    CFSGATE_TRY(run_journalctl({"--sync"}));
    if (CFSGATE_TRY(
            run_journalctl({"--lines=1", "CFSGATE_VERSION=" + version, "CFSGATE_TIME=" + time})))
        return health::passed("audit log", "the systemd journal has edit " + version);
    // An empty journal has not rotated: it stores nothing.
    if (!CFSGATE_TRY(run_journalctl({"--lines=1", "--until=@" + time + ".999"})) &&
        CFSGATE_TRY(run_journalctl({"--lines=1"})))
        return fail(Errno::NotFound, "the systemd journal does not reach back to edit " + version);
    return make_finding(health::warning("audit-log-discarded", "audit log"),
                        "journald has discarded the entry of edit " + version,
                        "Check MaxLevelStore and Storage with `systemd-analyze cat-config "
                        "systemd/journald.conf`. The next stored entry clears this");
}

}  // namespace

health::Finding read_back_audit_log(const responses::AuditLog& audit) {
    if (!audit.last_version || !audit.last_time)
        return health::passed("audit log", "no entry to read back since the daemon started");
    const auto found =
        find_audit_entry(std::to_string(*audit.last_version), std::to_string(*audit.last_time));
    return found ? *found : health::not_checked("audit log", found.error().detail);
}

}  // namespace cfsgate::clients
