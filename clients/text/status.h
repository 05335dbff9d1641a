// SPDX-License-Identifier: Apache-2.0
// `cfsgate status` for people: first whether all is well, and if not, what is wrong and what to do.
#pragma once

#include <string>
#include <vector>

#include "gateway/control/responses.h"

namespace cfsgate::clients {

struct Trouble {
    std::string what;    ///< a sentence without its full stop
    std::string advice;  ///< what to do, or what happens by itself
};

/// Problems that an administrator should know now, the worst first.
std::vector<Trouble> find_trouble(const responses::Status& status);

/// The whole text: a few lines each on cluster, tree, store and doors.
std::vector<std::string> status_lines(const responses::Status& status);

}  // namespace cfsgate::clients
