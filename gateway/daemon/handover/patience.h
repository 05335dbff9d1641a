// SPDX-License-Identifier: Apache-2.0
// How long others wait for a start. The environment may name the seconds: so a test that is about something else does not
// depend on the machine's speed.
#pragma once

#include <chrono>
#include <cstdlib>

namespace cfsgate::gateway::daemon {

/// `variable`: its name in the environment.
inline std::chrono::seconds patience(const char* variable, std::chrono::seconds usual) {
    const char* const seconds = std::getenv(variable);
    return seconds == nullptr ? usual : std::chrono::seconds(std::atoi(seconds));
}

}  // namespace cfsgate::gateway::daemon
