// SPDX-License-Identifier: Apache-2.0
// HA resources and where the HA manager has placed them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::pve {

inline constexpr const char* kHaResourcesFile = "ha/resources.cfg";
inline constexpr const char* kHaManagerFile = "ha/manager_status";
inline constexpr const char* kHaManagerLock = "priv/lock/ha_manager_lock";

/// The lock that a node's local resource manager holds while its watchdog is armed.
inline std::string ha_agent_lock(const std::string& node) {
    return "priv/lock/ha_agent_" + node + "_lock";
}

/// The HA resource ID of a guest, such as "vm:100". Empty if it has none or its state is `ignored`.
std::string ha_resource_of(std::string_view vmid, std::string_view resources);

struct HaState {
    bool is_started = true;
    std::map<std::string, std::string> settings;  ///< without the state and the comment

    friend bool operator==(const HaState&, const HaState&) = default;
};
/// The guests that ha/resources.cfg manages.
std::map<std::uint32_t, HaState> ha_states(std::string_view resources);

inline constexpr std::array kHaPlacementFiles{"ha/rules.cfg", "ha/groups.cfg"};
/// The guests whose rule or group differs between two versions of one of these files.
std::set<std::uint32_t> guests_with_other_placement(std::string_view one, std::string_view other,
                                                    std::string_view resources);

/// The resource IDs that ha/manager_status places on the node or is migrating to it.
/// Errors: Invalid, if the text is neither empty nor a JSON object.
Result<std::vector<std::string>> ha_services_on(std::string_view node,
                                                std::string_view manager_status);

}  // namespace cfsgate::pve
