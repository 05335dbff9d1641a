// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "tests/support/prng.h"

namespace cfsgate::sequences {

/// A fault that strikes at one I/O call of an action.
struct Fault {
    enum class Kind : std::uint8_t {
        Kill,           ///< SIGKILL before the call
        PowerCut,       ///< the same, and unflushed writes are lost
        Eio,            ///< this call fails
        Enospc,         ///< this call fails; a large write is short first
        LastingEio,     ///< this call and all later calls of the action fail
        LastingEnospc,  ///< the same, for calls that can need space
    };

    Kind kind = Kind::Kill;
    std::uint32_t at = 0;  ///< counts the calls that this kind can affect, from 1; 0: no fault

    bool kills() const { return kind == Kind::Kill || kind == Kind::PowerCut; }
    friend bool operator==(const Fault&, const Fault&) = default;
};

/// `calls`: about how many calls of the action change a file.
inline Fault choose_fault(test::Prng& prng, std::size_t calls) {
    constexpr std::size_t kKinds = 6;
    constexpr std::size_t kCallsPerChange = 3;
    Fault fault{.kind = prng.one_in(4) ? Fault::Kind::PowerCut
                                       : static_cast<Fault::Kind>(prng.below(kKinds))};
    if (fault.kind == Fault::Kind::Eio || fault.kind == Fault::Kind::LastingEio) {
        calls *= 1 + prng.below(kCallsPerChange);
    }
    fault.at = 1 + static_cast<std::uint32_t>(prng.below(calls));
    return fault;
}

}  // namespace cfsgate::sequences
