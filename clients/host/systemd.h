// SPDX-License-Identifier: Apache-2.0
// The client's only view of systemd, on this host or on another one. It needs nothing but systemctl
// there, so it also works on nodes that run pmxcfs.
//
// A host without systemd has no active unit. A systemd that does not answer is an error, because
// nothing is known about its units then.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/process.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class Systemd {
public:
    /// Runs a program on the host. A nonzero exit code is not an error.
    using Runner = std::function<Result<ProgramOutput>(const std::vector<std::string>&)>;

    struct Unit {
        std::map<std::string, std::string> properties;

        /// Empty if it is unset. A property with several values has one line for each.
        std::string operator[](const std::string& name) const {
            return properties.contains(name) ? properties.at(name) : "";
        }
    };

    explicit Systemd(Runner run) : run_(std::move(run)) {}
    static Systemd local(std::chrono::seconds timeout = std::chrono::seconds(5));

    /// `properties` are separated by commas; LoadState is always included.
    /// Errors: NotSupported if the host has no systemd; any other if it does not answer.
    Result<Unit> show(const std::string& unit, const std::string& properties) const;
    Result<bool> is_active(const std::string& unit) const;
    /// The unit that serves /etc/pve, or would at the next boot; empty if there is none. The answer
    /// is remembered, so that a unit that was stopped is also the one that is started.
    Result<std::string> daemon_unit();

    /// `verb` is a command of systemctl with its options, such as "enable --now".
    Status perform(std::string_view verb, const std::string& unit) const;
    /// Also succeeds if the unit is not loaded.
    Status reset_failed(const std::string& unit) const;

    /// is_active() as part of a longer script, which saves an SSH login. The shell command prints
    /// one line: the unit's name, a space, and the answer for read_activity().
    static std::string activity_script(const std::string& unit);
    static Result<bool> read_activity(std::string_view answer);

private:
    Result<ProgramOutput> call(std::vector<std::string> words) const;

    Runner run_;
    std::string daemon_unit_;
};

}  // namespace cfsgate::clients
