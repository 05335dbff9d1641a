// SPDX-License-Identifier: Apache-2.0
// The commands under test, and the states that they must reach.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/cluster_simulation/session.h"
#include "tests/cluster_simulation/shapes.h"

namespace cfsgate::clients::simulation {

struct UseCase {
    std::string name;
    std::string line;  ///< the words after `cfsgate`
    /// Whether the requested state is reached. `before`: the world after `prepare`.
    std::function<bool(const World& before, const World& after)> is_done;
    /// A refusal is a violation, so that no command passes by refusing everything.
    bool must_work = false;
    std::size_t host = 0;  ///< on which it runs
    /// Returns false if the case does not apply.
    std::function<bool(Session&)> prepare = {};
    std::optional<std::size_t> departing = {};  ///< the host that leaves the cluster
    bool may_lose_quorum = false;
    /// The change does not work, so the command must roll it back instead of reaching `is_done`.
    bool is_harmful = false;
};

/// Those that apply to the shape.
std::vector<UseCase> use_cases(const Shape& shape);

/// The commands that run on n1 or on the second standalone host while another is in progress.
std::vector<UseCase> concurrent_cases(const Shape& shape);

/// The corosync.conf in the tree of n1.
const RingConfig& cluster_config(const World& world);

}  // namespace cfsgate::clients::simulation
