// SPDX-License-Identifier: Apache-2.0
// The clusters on which commands run.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/cluster_simulation/world.h"

namespace cfsgate::clients::simulation {

enum class Arbiter : std::uint8_t { None, TwoNode, QDevice, DeadQDevice };
enum class Outage : std::uint8_t {
    None,
    NoSsh,     ///< the last node is online, but refuses SSH
    OneNode,   ///< the last node is powered off
    NoQuorum,  ///< so many of the last nodes are powered off that the others have no quorum
    Forced,    ///< the same with forced quorum
};
enum class HaMode : std::uint8_t { None, Armed, StopHa };
/// The node that has more votes than all other nodes together.
enum class Heavy : std::uint8_t { None, First, Second };

struct Shape {
    std::size_t nodes = 1;
    Arbiter arbiter = Arbiter::None;  ///< a QDevice uses lms if the node count is odd
    Outage outage = Outage::None;
    HaMode ha = HaMode::None;
    Heavy heavy = Heavy::None;

    /// Such as "2-qdevice-offline".
    std::string name() const;
    /// The first nodes are the ones that are powered on.
    std::size_t online() const;
    std::uint64_t votes_of(std::size_t index) const;
    bool has_qdevice() const { return arbiter >= Arbiter::QDevice; }
};

std::vector<Shape> all_shapes();

/// Its hosts are the members n1, n2 and so on, two standalone hosts, and the QNetd server. Host N
/// has the addresses 10.0.0.N, 10.1.0.N and 10.2.0.N.
World make_world(const Shape& shape);

/// "n1" for index 0.
std::string node_name(std::size_t index);
/// "10.1.0.1" for network 1 and index 0.
std::string node_address(unsigned network, std::size_t index);

}  // namespace cfsgate::clients::simulation
