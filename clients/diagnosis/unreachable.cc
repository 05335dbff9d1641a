// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/unreachable.h"

#include <unistd.h>

#include "clients/host/systemd.h"
#include "clients/instance/shadow.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr health::Kind kDaemonUnreachable = health::problem("daemon-unreachable", "daemon");

/// A daemon that exits by itself logs the cause last.
std::string cause_of_failure(const Systemd::Unit& unit) {
    if (unit["Result"] != "exit-code") return unit["Result"];
    const auto logged = read_program({"journalctl", "--quiet", "--boot", "--lines=1",
                                      "--output=cat", "_PID=" + unit["ExecMainPID"]},
                                     kAnswerTimeout);
    return logged && !logged->output.empty() ? std::string(trim(logged->output))
                                             : "exit code " + unit["ExecMainStatus"];
}

Result<Systemd::Unit> find_unit() {
    constexpr const char* kProperties =
        "Id,ActiveState,Result,ExecMainPID,ExecMainStatus,Wants,UnitFileState";
    Systemd systemd = Systemd::local();
    const std::string alias =
        is_shadow_enabled() ? kShadowUnit : CFSGATE_TRY(systemd.daemon_unit());
    auto unit = CFSGATE_TRY(systemd.show(alias.empty() ? "cfsgated" : alias, kProperties));
    // The alias leads to this placeholder while pve-cluster is masked.
    if (unit["Id"] == "cfsgate-parked.service") return systemd.show("pve-cluster", kProperties);
    return unit;
}

Result<health::Finding> diagnose_unit() {
    const auto unit = CFSGATE_TRY(find_unit());
    const std::string name = unit["Id"];
    const std::string prefix = "cannot connect to the daemon: ";
    if (unit["LoadState"] == "masked") {
        const std::string scope = unit["UnitFileState"] == "masked-runtime" ? "--runtime " : "";
        return make_finding(kDaemonUnreachable, prefix + name + " is masked",
                            "To start it: `systemctl unmask " + scope + name +
                                " && systemctl restart " + name + "`");
    }
    if (unit["LoadState"] != "loaded")
        return fail(Errno::NotFound,
                    "systemd cannot load " + name + " (" + unit["LoadState"] + ")");
    // Each of cfsgate's units wants the timer.
    if (name == "pve-cluster.service" && !has_word(unit["Wants"], "cfsgate-health.timer")) {
        return make_finding(kDaemonUnreachable, prefix + name + " runs pmxcfs",
                            "To record its history: `cfsgate shadow enable`");
    }
    std::string summary = prefix + name + " is " + unit["ActiveState"];
    if (unit["Result"] != "success")
        summary = prefix + name + " has failed (" + cause_of_failure(unit) + ")";
    const bool is_active = unit["ActiveState"] == "active";
    return make_finding(kDaemonUnreachable, summary,
                        "See `journalctl -e -u " + name + "`. " +
                            (is_active ? "To recreate its socket: `systemctl restart "
                                       : "To start it: `systemctl start ") +
                            name + "`");
}

}  // namespace

health::Finding diagnose_unreachable(const std::string& control, const AskError& error,
                                     const std::string& fallback_remedy) {
    std::string summary = error.text;
    if (control == default_paths::kControl && ::geteuid() == 0 && error.code == kNotReachable &&
        error.name != kSilent) {
        const auto diagnosed = diagnose_unit();
        if (diagnosed) return *diagnosed;
        if (diagnosed.error().code != Errno::NotSupported)
            summary += "; " + diagnosed.error().detail;
    }
    return make_finding(kDaemonUnreachable, summary, error.name == kSilent ? "" : fallback_remedy);
}

}  // namespace cfsgate::clients
