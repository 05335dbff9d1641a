// SPDX-License-Identifier: Apache-2.0
#include "store/change/whole_tree.h"

#include <utility>

#include "store/model/digest.h"
#include "store/model/index.h"

namespace cfsgate::store {

std::string encoded_index_of(const TreeHead& head, std::span<const Entry> entries) {
    Index index;
    index.head = head;
    index.entries.push_back({kRootInode, index_digest(root_with(head), {})});
    for (const Entry& entry : entries) {
        index.entries.push_back({entry.inode.number, index_digest(entry.inode, entry.content)});
    }
    index.last_inode = index.entries.back().inode;
    return encode_index(index);
}

Result<Takeover> takeover_of_whole_tree(const ReadView& present, const TreeHead& head,
                                        std::vector<Entry> entries) {
    Takeover takeover;
    takeover.index = encoded_index_of(head, entries);
    CFSGATE_TRY(present.for_each_header([&](const Inode& inode) -> Status {
        if (inode.number != kRootInode) takeover.removed.push_back(inode.number);
        return {};
    }));
    takeover.entries = std::move(entries);
    takeover.entries.push_back({root_with(head), {}});
    return takeover;
}

}  // namespace cfsgate::store
