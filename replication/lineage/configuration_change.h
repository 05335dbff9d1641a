// SPDX-License-Identifier: Apache-2.0
// Tells the changes that an administrator would miss from those that services make by themselves.
#pragma once

#include <cstdint>
#include <string>

#include "store/model/operation.h"
#include "store/tree/read_view.h"

namespace cfsgate::replication {

enum class ChangeClass : std::uint8_t {
    Routine,  ///< also a save that leaves the content unchanged; each boot makes some
    HaLock,   ///< an HA service takes or renews its lock
    Configuration,
    GuestMove,  ///< a configuration change that takes a guest from its node
};
/// Whether it takes or renews a lock of the HA services.
bool writes_ha_lock(const Operation& operation);
/// What the operation is if it succeeds on this tree.
ChangeClass classify_change(const store::ReadView& tree, const Operation& operation);

/// Of the paths and contents that only a configuration change can alter.
Result<std::uint64_t> configuration_digest(const store::ReadView& tree);

}  // namespace cfsgate::replication
