// SPDX-License-Identifier: Apache-2.0
// One defect that a check or a survey has found.
#pragma once

#include <string>

#include "store/base/fields.h"

namespace cfsgate::store {

struct Finding {
    std::string where;  ///< a path, an inode, or a file of the state directory
    std::string what;

    CFSGATE_FIELDS(where, what);
};

}  // namespace cfsgate::store
