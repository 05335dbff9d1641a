// SPDX-License-Identifier: Apache-2.0
// The daemon without its mount: the store, the local sequencer, the façade and the control socket, put
// together as gateway/daemon/daemon.cc does it. A mount's changes come by requests of our own.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "store/store.h"

namespace cfsgate::sequences {

/// Everything of one sequence lies below `root`.
struct Places {
    std::string root;
    std::string state;    ///< the state directory
    std::string out;      ///< backups and exports
    std::string control;  ///< the control socket
    std::string log;      ///< what processes have to say
};

/// In memory that a daemon shares with its sequence.
struct Clock {
    std::atomic<std::uint32_t> now{0};
};

store::StoreOptions store_options(const Places& places, const Clock& clock);

struct ServiceOptions {
    bool tree_is_kept = false;  ///< as if systemd had held tree.mdb open since the previous daemon
    bool writes_tree_at_once = false;  ///< no checkpoints
    bool keeps_config_db = false;
};

/// Starts, writes "ready" or the reason for a refusal to `report`, serves until `orders` is closed,
/// and stops. Returns the exit code.
int serve(const Places& places, const Clock& clock, const ServiceOptions& options, int report,
          int orders);

}  // namespace cfsgate::sequences
