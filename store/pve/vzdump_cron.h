// SPDX-License-Identifier: Apache-2.0
// vzdump.cron: backup jobs from before Proxmox VE 7.1, as lines of a crontab.
#pragma once

#include <string_view>
#include <vector>

namespace cfsgate::pve {

inline constexpr const char* kCronFile = "vzdump.cron";

struct CronJob {
    struct Argument {
        std::string_view option;  ///< without dashes; "vmid" for an operand
        std::string_view value;   ///< without enclosing quotes
        std::string_view text;    ///< option and value, with the whitespace before them
    };

    std::string_view line;
    std::string_view command;  ///< the word that ends with "vzdump"
    std::vector<Argument> arguments;
};

struct CronFile {
    std::vector<CronJob> jobs;  ///< including disabled ones
    /// Lines that are not backup jobs, comments or the PATH.
    std::vector<std::string_view> ignored;
};

CronFile parse_vzdump_cron(std::string_view text);

}  // namespace cfsgate::pve
