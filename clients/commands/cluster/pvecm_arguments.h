// SPDX-License-Identifier: Apache-2.0
// Parses a pvecm command line by the rules of PVE::CLIHandler and Getopt::Long. No I/O.
//
// Commands and options may be abbreviated. Options ignore case, take one or two dashes, and have
// their value in the next word or after "=". The value of a boolean is optional. If an option is
// repeated, the last value is used. The options of the corresponding cfsgate command and those of
// Proxmox VE 5 are accepted too, but only by their full names.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/commands/cluster/pvecm_commands.h"
#include "store/base/result.h"

namespace cfsgate::clients {

struct PvecmCall {
    const PvecmCommand* command = nullptr;  ///< never null in a parsed call
    std::vector<std::string> operands;
    std::map<std::string, std::string> options;  ///< by full name; a boolean is "0" or "1"
    std::vector<std::string> cfsgate_options;    ///< such as "--json" or "--allow=loss"

    bool is_set(const std::string& boolean) const;
    /// Whether a switch such as "--json" is among `cfsgate_options`.
    bool has_cfsgate_switch(const std::string& word) const;
};

/// Errors: Invalid, with the complete text for standard error.
Result<PvecmCall> parse_pvecm(const std::vector<std::string>& words);

/// The output of `pvecm help`. Errors: as parse_pvecm().
Result<std::string> pvecm_help(const PvecmCall& call);

/// The words of the equivalent `cfsgate` command. Requires a command with a target.
std::vector<std::string> to_cfsgate_words(const PvecmCall& call);

}  // namespace cfsgate::clients
