// SPDX-License-Identifier: Apache-2.0
// Faults that take members away while a command runs, and the repair that follows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/cluster_simulation/use_cases.h"

namespace cfsgate::clients::simulation {

struct Loss {
    enum class Kind : std::uint8_t {
        Off,   ///< the host loses power
        Cut,   ///< the hosts before it reach neither the other hosts nor the QNetd server
        Mute,  ///< the same partition for corosync alone; SSH and the QNetd server still work
    };
    Kind kind = Kind::Off;
    std::size_t host = 0;
    /// It follows the change, and the administrator interrupts the command. Otherwise it precedes
    /// the change, and the command has to notice it.
    bool interrupts = false;

    /// Such as "off-n2" or "cut-n3-interrupt".
    std::string name() const;
    void apply(World& world) const;
};

/// Those that apply. HA would fence the nodes that lose quorum, so a shape with HA has none.
std::vector<Loss> losses_of(const Shape& shape, const UseCase& use_case);

/// Starts every member that is off, as its units do at boot. No administrator helps. Returns them.
std::vector<std::size_t> boot_members(Session& session, const Shape& shape);

}  // namespace cfsgate::clients::simulation
