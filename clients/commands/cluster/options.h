// SPDX-License-Identifier: Apache-2.0
// The options that commands of `cfsgate cluster ...` share.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/cluster/formats/configuration.h"
#include "store/base/result.h"

namespace cfsgate::clients {

inline constexpr Option kAllow{.name = "allow",
                               .value = "CHECK",
                               .help = "override the failed preflight check with this name",
                               .repeats = true};
inline constexpr Option kNodeId{.name = "nodeid",
                                .value = "NUMBER",
                                .help = "node ID (default: the lowest unused ID)",
                                .max = std::numeric_limits<std::uint32_t>::max()};
inline constexpr Option kVotes{.name = "votes",
                               .value = "NUMBER",
                               .help = "number of votes for the node",
                               .initial = "1",
                               .min = 0,
                               .max = 255};

inline constexpr Option kRestHa{
    .name = "stop-ha",
    .help = "stop the HA services during the change and restart them afterwards",
    .alias = "rest-ha"};

/// Options of each command that changes something: --allow, --dry-run and --corosync-conf. `own`, here and below:
/// the command's own options, which come first.
std::vector<Option> change_options(std::vector<Option> own = {});
/// The same and --stop-ha, for commands that may keep a node from quorum or its tree for a minute.
std::vector<Option> restart_options(std::vector<Option> own = {});
/// Options of a command that brings a new member: links, id and votes, and those of every change.
std::vector<Option> member_options(std::vector<Option> own = {});

/// The name by which --allow overrides a problem. JSON output keeps `Problem::name`.
std::string allow_name(const std::string& problem);
/// The values of --allow as in `Problem::name`, which is also accepted.
std::vector<std::string> allowed_problems(const Arguments& arguments);

/// --link0 to --link7, as read_links() reads them. Errors: those of read_links().
Result<Links> links_of(const Arguments& arguments);

/// The checks of `command` that kAllow can override.
HelpList preflight_help(const Command& command);

}  // namespace cfsgate::clients
