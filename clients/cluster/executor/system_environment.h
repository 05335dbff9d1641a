// SPDX-License-Identifier: Apache-2.0
// The Environment of a real host.
#pragma once

#include <cstdint>
#include <memory>

#include "clients/cli/arguments.h"
#include "clients/cluster/executor/environment.h"

namespace cfsgate::clients {

/// Where the members' SSH host keys are read from; see member_ssh.h.
enum class HostKeySource : std::uint8_t { Daemon, AtBoot };

/// Borrows `arguments`. With --json, it reports only warnings, on stderr.
std::unique_ptr<Environment> make_system_environment(const Arguments& arguments,
                                                     HostKeySource source = HostKeySource::Daemon);

}  // namespace cfsgate::clients
