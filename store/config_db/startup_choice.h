// SPDX-License-Identifier: Apache-2.0
// The file `startup.choice`: the administrator's answer to a refused start.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::store {

enum class StartupChoice : std::uint8_t { None, Store, ConfigDb, Empty };

/// "store", "config.db" or "empty"; None for any other word.
StartupChoice parse_startup_choice(std::string_view word);

/// The caller holds the directory's lock. The choice lapses if config.db changes.
Status record_choice(const std::string& directory, StartupChoice choice);
Result<StartupChoice> read_recorded_choice(const std::string& directory);
/// Durable on return.
Status clear_recorded_choice(const std::string& directory);

}  // namespace cfsgate::store
