// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/copied_rows.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string_view>

#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

template <std::size_t kCount>
std::uint64_t hash_numbers(const std::array<std::uint64_t, kCount>& numbers) {
    return std::hash<std::string_view>()(
        {reinterpret_cast<const char*>(numbers.data()), sizeof numbers});
}

std::uint64_t hash_place(const Inode& inode) {
    return hash_numbers<3>({inode.parent.value(), static_cast<std::uint64_t>(inode.type),
                            std::hash<std::string>()(inode.name)});
}

std::uint64_t hash_header(const Inode& inode) {
    return hash_numbers<4>(
        {hash_place(inode), inode.version.value(), inode.writer.value(), inode.mtime});
}

}  // namespace

std::uint64_t CopyUpdate::bytes() const {
    std::uint64_t sum = 0;
    for (const Entry& entry : changed) sum += entry.inode.name.size() + entry.content.size();
    return sum;
}

CopiedRows::CopiedRows(const CopyContents& copy)
    : edited_(copy.edited),
      version_(copy.base_version),
      has_other_version_(copy.tree.head.version != copy.base_version) {
    rows_.reserve(copy.base.size());
    auto entry = copy.tree.entries.begin();
    for (const BaseRow& base : copy.base) {
        std::uint64_t header = hash_place(base.inode);
        if (!edited_.contains(base.inode.number)) {
            while (entry->inode.number != base.inode.number) ++entry;
            header = hash_header(entry->inode);
        }
        rows_.push_back({base.inode.number, header, base.digest,
                         classify_path(base.path) == PathClass::Runtime});
    }
}

Result<bool> CopiedRows::is_current(Row& row, const Inode& inode, const ReadView& tree) const {
    const bool is_edited = edited_.contains(row.inode);
    if (row.header != (is_edited ? hash_place(inode) : hash_header(inode))) return false;
    if (!is_edited && !compares_contents_) return true;
    if (row.digest == short_digest(CFSGATE_TRY(tree.content(inode)))) return true;
    if (!is_edited) row.header = ~row.header;  // stays different until it is written
    return false;
}

Result<CopyUpdate> CopiedRows::diff(const ReadView& tree) {
    CopyUpdate update;
    update.head = tree.head();
    auto row = rows_.begin();
    const auto remove_row = [&] {
        update.removed.push_back(row->inode);
        update.has_configuration |= !row->is_runtime;
        ++row;
    };
    CFSGATE_TRY(tree.for_each_header([&](const Inode& inode) -> Status {
        if (inode.number == kRootInode) return {};
        while (row != rows_.end() && row->inode < inode.number) remove_row();
        if (row != rows_.end() && row->inode == inode.number) {
            Row& same = *row++;
            if (CFSGATE_TRY(is_current(same, inode, tree))) return {};
            update.has_configuration |= !same.is_runtime;
        }
        update.changed.push_back({inode, {}});
        return {};
    }));
    while (row != rows_.end()) remove_row();
    compares_contents_ = false;
    for (Entry& entry : update.changed) {
        entry.content = CFSGATE_TRY(tree.content(entry.inode));
        if (classify_path(CFSGATE_TRY(tree.path_of(entry.inode.number))) == PathClass::Runtime) {
            update.runtime.push_back(entry.inode.number);
        } else {
            update.has_configuration = true;
        }
    }
    update.is_empty =
        update.changed.empty() && update.removed.empty() && update.head.version == version_;
    return update;
}

bool CopiedRows::overlaps_edits(const CopyUpdate& update) const {
    const auto is_edited = [this](InodeNumber number) { return edited_.contains(number); };
    return std::ranges::any_of(update.removed, is_edited) ||
           std::ranges::any_of(update.changed, is_edited,
                               [](const Entry& entry) { return entry.inode.number; });
}

void CopiedRows::apply(const CopyUpdate& update) {
    std::vector<Row> written;
    written.reserve(update.changed.size());
    for (const auto& [inode, content] : update.changed) {
        written.push_back({inode.number, hash_header(inode), short_digest(content),
                           std::ranges::binary_search(update.runtime, inode.number)});
    }
    std::erase_if(rows_, [&](const Row& row) {
        return std::ranges::binary_search(update.removed, row.inode) ||
               std::ranges::binary_search(written, row.inode, {}, &Row::inode);
    });
    const auto added = rows_.insert(rows_.end(), written.begin(), written.end());
    std::ranges::inplace_merge(rows_, added, {}, &Row::inode);
    version_ = update.head.version;
    has_other_version_ = false;
}

}  // namespace cfsgate::store
