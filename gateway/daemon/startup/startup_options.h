// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "store/base/result.h"
#include "store/config_db/startup_choice.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The purpose of config.db in the state directory, once there is a store.
enum class ConfigDbUse : std::uint8_t {
    Import,  ///< none; if the file changes, the start is refused until the administrator chooses
    Keep,    ///< a copy of the tree while the daemon runs, and an input of every start
};

struct StartupOptions {
    store::StoreOptions store;
    ConfigDbUse use = ConfigDbUse::Import;
    /// Which side wins if a store and a changed config.db are found side by side.
    store::StartupChoice choice = store::StartupChoice::None;
    bool local = false;         ///< never run as a cluster member
    std::string corosync_conf;  ///< corosync's own file, outside the tree
    /// The mount of the previous process still exists: a restart or a crash, not a stop.
    bool inherits_mount = false;
    /// The error to return if this node must become a cluster member but has no usable address.
    Status member_address;
};

}  // namespace cfsgate::gateway::daemon
