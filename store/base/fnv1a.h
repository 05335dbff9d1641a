// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace cfsgate {

/// FNV-1a with 64 bits. The cluster log and the reconciliation send its results to other nodes.
constexpr std::uint64_t fnv1a(std::string_view bytes) {
    std::uint64_t digest = 0xcbf29ce484222325;
    for (const char byte : bytes) {
        digest = (digest ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
    }
    return digest;
}

}  // namespace cfsgate
