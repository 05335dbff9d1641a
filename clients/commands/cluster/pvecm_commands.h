// SPDX-License-Identifier: Apache-2.0
// The commands and options of Proxmox VE's pvecm, and their help text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

struct PvecmOption {
    std::string name;
    std::string value;  ///< the placeholder in help; empty for a boolean
    std::string help;
};

struct PvecmCommand {
    /// What follows the operand.
    enum class More : std::uint8_t { None, Accepted, Documented };

    std::string name;     ///< such as "qdevice setup"
    std::string target;   ///< the cfsgate command that does the work; empty if pvecm answers itself
    std::string operand;  ///< the name of the required operand; empty if there is none
    std::string summary;
    std::vector<PvecmOption> options = {};
    More more = More::None;
    /// Not in Proxmox VE 9. It has no abbreviation, so that it makes no other one ambiguous.
    bool is_extension = false;
};

/// In the order of `pvecm help`.
const std::vector<PvecmCommand>& pvecm_commands();

/// Such as "pvecm add <hostname> [OPTIONS]".
std::string pvecm_synopsis(const PvecmCommand& command);
/// The synopsis, the summary and the options.
std::string pvecm_description(const PvecmCommand& command);
/// The synopsis or description of each command in `group`, such as "qdevice"; of all if it is empty.
std::string pvecm_usage(std::string_view group, bool verbose);

}  // namespace cfsgate::clients
