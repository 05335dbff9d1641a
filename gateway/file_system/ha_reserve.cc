// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/ha_reserve.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway {
namespace {

constexpr std::uint64_t kReserveBytes = 8ULL << 20;
constexpr std::uint64_t kReserveEntries = 1024;

bool may_use_reserve(std::string_view path) {
    if (path == kLockDirectory || is_lock_path(path)) return true;
    if (is_temporary_name(split_path(path).name)) path = path.substr(0, path.rfind(".tmp."));
    return has_trait(path, PathTrait::HaStatus);
}

/// A missing directory has no entries.
Status for_each_entry_in(const store::ReadView& view, const std::string& directory,
                         const std::function<void(const std::string&, const Inode&)>& visit) {
    const auto number = view.resolve(directory);
    if (!number)
        return number.error().code == Errno::NotFound ? Status() : tl::unexpected(number.error());
    return view.headers(*number, InodeNumber(), [&](const Inode& entry) {
        visit(join_path(directory, entry.name), entry);
        return true;
    });
}

}  // namespace

Result<bool> fits_ha_reserve(const store::ReadView& view, std::string_view path,
                             store::Usage more) {
    if (!may_use_reserve(path)) return false;
    std::vector<std::string> directories{kLockDirectory, "ha"};
    const auto add_node = [&](const std::string& node, const Inode& entry) {
        if (entry.is_directory()) directories.push_back(node);
    };
    CFSGATE_TRY(for_each_entry_in(view, "nodes", add_node));
    store::Usage total = more;
    const auto count = [&](const std::string& other, const Inode& entry) {
        if (!may_use_reserve(other)) return;
        total.entries += 1;
        total.content_bytes += entry.size;
    };
    for (const std::string& directory : directories)
        CFSGATE_TRY(for_each_entry_in(view, directory, count));
    return (more.entries == 0 || total.entries <= kReserveEntries) &&
           (more.content_bytes == 0 || total.content_bytes <= kReserveBytes);
}

}  // namespace cfsgate::gateway
