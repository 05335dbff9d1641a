// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "store/live/create.h"

namespace cfsgate::test {

/// Makes a store of these entries in a directory without one. Errors: those of create_store().
inline Status create_filled_store(const store::StoreOptions& options, const TreeHead& head,
                                  const std::vector<Entry>& entries) {
    CFSGATE_TRY(store::settle_directory(options.directory, null_logger()));
    store::StoreContent content;
    content.head = head;
    content.entries = entries;
    CFSGATE_TRY(store::create_store(options, content));
    return {};
}

}  // namespace cfsgate::test
