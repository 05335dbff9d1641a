// SPDX-License-Identifier: Apache-2.0
// Finds text in corosync.conf that a program would read differently than it was meant.
//
// Three parsers read the file: corosync's, line by line; Proxmox VE's, word by word; and a pattern
// search for config_version in pmxcfs and cfsgated. None of them reports what it ignores.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

struct Misreading {
    enum class Kind : std::uint8_t {
        Value,    ///< corosync or the daemon would use a value that was not intended
        Unknown,  ///< corosync ignores it, but a later version might not
        Proxmox,  ///< valid for corosync, but Proxmox VE cannot read it
    };
    Kind kind = Kind::Value;
    std::size_t line = 0;  ///< from 1
    std::string text;      ///< what would happen; never contains a line number
    std::string remedy;
};

/// In the order of their lines. Empty if corosync cannot parse the text: see parse_as_corosync().
std::vector<Misreading> find_misreadings(std::string_view text);
/// Those of `after` that `before` does not have. An old defect must not block an unrelated change.
std::vector<Misreading> new_misreadings(std::string_view before, std::string_view after);

/// "line 12: TEXT"
std::string located_text(const Misreading& misreading);

}  // namespace cfsgate::clients
