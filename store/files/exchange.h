// SPDX-License-Identifier: Apache-2.0
// How a whole store comes into a state directory: an import, a recovery, a repair, a first start.
//
// It is made in the folder `new.store`, down to a state file that says "clean", and is on stable
// storage before anything of the directory is touched. Then the state file says "exchange out", which
// no reader takes for a store; the old files move to a folder of their own; it says "exchange in"; the
// new ones move to their places, the state file last. It can stop anywhere: whoever opens the directory
// next goes on with it, since the decision was made and all that it needs is there.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::store {

/// Removes what an earlier attempt has left in `new.store`, which nothing else uses, and makes the
/// folder anew. Returns its path. An exchange must not be under way.
Result<std::string> begin_new_store(const std::string& directory);
/// Takes it away again.
void drop_new_store(const std::string& directory);

/// Beside the new store's files: what goes into the folder of the old ones, such as a report.
std::string folder_for_old_files(const std::string& new_store);

struct Exchange {
    /// Names of files that move out, besides those that a new file takes the place of.
    std::vector<std::string> out;
    /// Name of the folder that they move to, or one with a number behind it where that is taken.
    std::string aside;
    /// Asked before each step that changes the directory; an error stops there, as a crash would.
    std::function<Status()> before_step;
    /// The folder also gets the old state file.
    bool keeps_old_state = true;
};

/// Puts what is in `new.store` in its place. Returns the name of the folder with the old files, empty
/// where there were none. Errors: what the system says; exchange_is_under_way() then tells whether it
/// was begun.
Result<std::string> exchange_files(const std::string& directory, const Exchange& exchange);

bool exchange_is_under_way(const std::string& directory);
/// Goes on with an exchange that has stopped. Returns the folder with the old files; nothing where
/// none was under way.
Result<std::optional<std::string>> finish_exchange(const std::string& directory,
                                                   const std::function<Status()>& before_step = {});

}  // namespace cfsgate::store
