// SPDX-License-Identifier: Apache-2.0
// How a store comes to be, and how a state directory is left in order before anybody asks what is in it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "store/base/log.h"
#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::store {

/// The content of a new store; by default nothing.
struct StoreContent {
    TreeHead head;
    std::span<const Entry> entries;  ///< the root left out
    /// File-system ids whose handles stay good, newest first.
    std::vector<std::uint64_t> former_file_systems;
    /// Name and bytes of other files of the state directory that come and go with this store.
    std::vector<std::pair<std::string, std::string>> files;
    /// Other files that move aside in the same step as the store that is replaced.
    std::vector<std::string> also_aside = {};
    std::string lineage = {};  ///< of exactly this tree, if it is known (lineage_copy.h)
};

/// Makes a store in `options.directory`, whole or not at all (exchange.h). One that is there moves to the
/// folder `aside`; its name is returned, perhaps with a number behind it, and is empty where there was
/// none. Errors: Exists, where a store is there and `aside` is empty; NoSpace, and what the system says.
Result<std::string> create_store(const StoreOptions& options, const StoreContent& content,
                                 const std::string& aside = {});

/// Brings to its end what an earlier process has begun: an exchange of files, or an import by an earlier
/// version, whose files are moved to a folder. Sets aside the leftovers of an unpacked archive, unless the
/// administrator has to choose. For the holder of the lock, before Store::exists().
Status settle_directory(const std::string& directory, const Logger& log);
/// The same, but fails with leftover_refusal() if the administrator has to choose.
Status settle_for_start(const std::string& directory, const Logger& log);

}  // namespace cfsgate::store
