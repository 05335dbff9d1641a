// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "store/model/operation.h"

namespace cfsgate::store {

/// For lists: "write", "etc/x", what else there is to say.
struct OperationText {
    std::string what;
    std::string path;
    std::string detail;
};
OperationText describe(const Operation& operation);

}  // namespace cfsgate::store
