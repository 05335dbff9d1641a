// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/tree_check.h"

#include <utility>

#include "store/base/quoting.h"
#include "store/model/tree_shape.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kListedMax = 20;
constexpr std::size_t kPrintedBytesMax = 80;

}  // namespace

std::string printable(std::string_view text) {
    std::string out = cfsgate::printable(text.substr(0, kPrintedBytesMax));
    if (text.size() > kPrintedBytesMax) out.append("...");
    return out;
}

void Problems::add(std::string_view row, std::string_view why) {
    if (++count_ > kListedMax) return;
    if (!listed_.empty()) listed_.append("; ");
    listed_.append(row).append(": ").append(why);
}

Status Problems::finish(const std::string& file) const {
    if (count_ == 0) return {};
    std::string detail = file + ": " + listed_;
    if (count_ > kListedMax) detail += "; and " + std::to_string(count_ - kListedMax) + " more";
    return fail(Errno::Corrupt, std::move(detail));
}

std::string row_name(InodeNumber inode, std::string_view name) {
    return "inode " + std::to_string(inode.value()) + " '" + printable(name) + "'";
}

void check_tree(const ConfigDb& tree, Version head, Problems& problems) {
    TreeShape shape;
    for (const Entry& entry : tree.entries) shape.add(entry.inode);
    for (const TreeFault& fault : shape.faults(head)) {
        // The reader has judged each row by itself already.
        if (fault.kind < TreeFault::Kind::Place && fault.kind != TreeFault::Kind::Number) continue;
        if (fault.is_inherited) continue;
        const Inode& inode = shape.inode(fault.entry);
        problems.add(row_name(inode.number, inode.name), fault.what);
    }
}

}  // namespace cfsgate::store
