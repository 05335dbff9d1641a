// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <map>

#include "store/store.h"
#include "tests/support/store_directory.h"

namespace cfsgate::test {

/// As the messages of the group tell it: what differs, in no order that helps.
inline store::Takeover takeover_of(const store::Store& leader, const store::Store& ours) {
    store::Takeover takeover;
    takeover.from = "node 2";
    takeover.index = take(leader.encoded_index());
    const Index theirs = take(leader.index());
    std::map<InodeNumber, Digest> own;
    for (const IndexEntry& known : take(ours.index()).entries) own[known.inode] = known.digest;
    const auto view = take(leader.read());
    for (const IndexEntry& wanted : theirs.entries) {
        const auto known = own.find(wanted.inode);
        if (known == own.end() || known->second != wanted.digest) {
            takeover.entries.push_back(take(store::entry_as_stored(*view, wanted.inode)));
        }
        if (known != own.end()) own.erase(known);
    }
    for (const auto& gone : own) takeover.removed.push_back(gone.first);
    std::reverse(takeover.entries.begin(), takeover.entries.end());
    return takeover;
}

}  // namespace cfsgate::test
