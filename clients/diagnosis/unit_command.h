// SPDX-License-Identifier: Apache-2.0
// Determines the command that systemd would run for a service. It does not imitate systemd's parsers:
// whatever is not plain has no verdict.
#pragma once

#include <string>
#include <vector>

#include "clients/host/systemd.h"

namespace cfsgate::clients {

/// The error of a check that has no result. Any other error is a reason why a start would fail.
inline constexpr Errno kNoVerdict = Errno::TimedOut;

/// What the functions below need from Systemd::show().
inline constexpr const char* kCommandProperties =
    "Id,ExecStart,Environment,EnvironmentFiles,PassEnvironment,UnsetEnvironment,FragmentPath,"
    "DropInPaths";

/// The words to which systemd expands `$NAME`, if it is unset or a plain one-line assignment.
Result<std::vector<std::string>> expand_variable(const Systemd::Unit& unit,
                                                 const std::string& name);

/// The words of ExecStart=. systemctl prints no quotes, so an argument with a space is split. They
/// must run `program` itself: a wrapper could ignore the option that asks only for a check.
Result<std::vector<std::string>> read_start_command(const Systemd::Unit& unit, const char* program);

/// The hooks that others have added to the unit, each as "LINE in FILE". A hook is a command that
/// systemd runs at a start or stop besides ExecStart=. A file that cannot be read may have one.
std::vector<std::string> list_foreign_hooks(const Systemd::Unit& unit);

}  // namespace cfsgate::clients
