// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "store/base/result.h"

namespace cfsgate::store {

/// Copies a store with its history to a directory that has none, whole or not at all. The caller holds
/// the locks of both. Errors: Exists; NotFound if `from` has no store; system errors.
Status copy_store(const std::string& from, const std::string& to);

}  // namespace cfsgate::store
