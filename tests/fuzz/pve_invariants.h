// SPDX-License-Identifier: Apache-2.0
// What must hold for any input to the parsers of Proxmox VE's formats. The fuzzers and the seeded
// tests share these checks.
#pragma once

#include <string>
#include <string_view>

namespace cfsgate::fuzz {

/// The first invariant that the input violates; empty if there is none. `format` is the name of a
/// corpus directory without the prefix "pve_".
std::string violated_pve_invariant(std::string_view format, const std::string& input);

}  // namespace cfsgate::fuzz
