// SPDX-License-Identifier: Apache-2.0
// What administrators and failures do to a cluster, in the language of tests/model/stories.py.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/vote_quorum.h"
#include "tests/support/prng.h"

namespace cfsgate::simulation {

/// tests/model/steps.py explains them. Here Seal, Tail and Torn end with an outage of all nodes.
enum class Verb : std::uint8_t {
    Net,
    Torn,  ///< as Net, but the state sync is cut short
    Save,
    Voters,
    Lock,
    Idle,
    Beat,
    Seal,
    Tail,
    Force,
    Reboot,
    Stop,
    Start,
    Local,
    Empty,
    Forget,
    Restore,
    Choose,
    Shutdown,
};

struct StoryStep {
    Verb verb = Verb::Net;
    std::optional<std::size_t> node = {};  ///< for Net and Torn: whose ring a QDevice votes for
    Rings rings = {};
    std::string digits = {};  ///< a count, or the votes of each node

    std::size_t count() const { return std::stoul(digits); }
};

struct Story {
    std::size_t nodes = 0;
    QuorumMode mode = QuorumMode::Plain;
    std::vector<StoryStep> steps = {};
};

/// For example "3 plain: 12|3, save 1, 123". None if the text is invalid.
std::optional<Story> parse_story(const std::string& text);
std::string to_string(const Story& story);
std::string to_string(const StoryStep& step);

/// Some of its steps will be impossible when their turn comes.
Story random_story(test::Prng& prng, bool has_shutdowns);

}  // namespace cfsgate::simulation
