// SPDX-License-Identifier: Apache-2.0
// One of Proxmox VE's file formats, which the build selects with CFSGATE_PVE_FORMAT.
#include <cstdint>
#include <string>

#include "tests/fuzz/expect.h"
#include "tests/fuzz/pve_invariants.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string input(reinterpret_cast<const char*>(data), size);
    const std::string violated = cfsgate::fuzz::violated_pve_invariant(CFSGATE_PVE_FORMAT, input);
    cfsgate::fuzz::expect(violated.empty(), violated.c_str());
    return 0;
}
