// SPDX-License-Identifier: Apache-2.0
#include "store/tree/memory_tree.h"

#include <utility>

namespace cfsgate::store {

void MemoryTree::put(const Inode& inode, Content content) {
    if (inode.number == kRootInode) return;
    erase(inode.number);
    Directory& directory = directories_[inode.parent];
    directory.names.emplace(inode.name, inode.number);
    directory.children.insert(inode.number);
    content_bytes_ += inode.size;
    nodes_.emplace(inode.number, Node{inode, std::move(content)});
}

void MemoryTree::put(const Inode& inode, std::string content) {
    put(inode, std::make_shared<const std::string>(std::move(content)));
}

void MemoryTree::erase(InodeNumber number) {
    const auto node = nodes_.extract(number);
    if (!node) return;
    const Inode& inode = node.mapped().inode;
    Directory& directory = directories_.at(inode.parent);
    auto name = directory.names.lower_bound(inode.name);
    while (name->second != number) ++name;
    directory.names.erase(name);
    directory.children.erase(number);
    if (directory.children.empty()) directories_.erase(inode.parent);
    content_bytes_ -= inode.size;
}

const MemoryTree::Node* MemoryTree::find(std::string_view path) const {
    const auto found = nodes_.find(resolve(path).value_or(kRootInode));
    return found == nodes_.end() ? nullptr : &found->second;
}

Digest MemoryTree::checksum() const { return compute_checksum(*this).value(); }

Result<Inode> MemoryTree::inode(InodeNumber number) const {
    if (number == kRootInode) return root_with(head_);
    const auto found = nodes_.find(number);
    if (found == nodes_.end()) return fail(Errno::NotFound);
    return found->second.inode;
}

Result<std::string_view> MemoryTree::stored_content(const Inode& inode) const {
    if (inode.is_directory()) return std::string_view();
    const auto found = nodes_.find(inode.number);
    if (found == nodes_.end()) return fail(Errno::NotFound);
    return std::string_view(*found->second.content);
}

Result<InodeNumber> MemoryTree::lookup(InodeNumber parent, std::string_view name) const {
    const auto directory = directories_.find(parent);
    if (directory == directories_.end()) return fail(Errno::NotFound);
    const auto found = directory->second.names.find(name);
    if (found == directory->second.names.end()) return fail(Errno::NotFound);
    return found->second;
}

Status MemoryTree::children(InodeNumber directory, InodeNumber after,
                            const std::function<bool(const Child&)>& sink) const {
    return headers(directory, after, [&](const Inode& child) {
        return sink({child.number, child.type, child.name});
    });
}

Status MemoryTree::headers(InodeNumber directory, InodeNumber after,
                           const std::function<bool(const Inode&)>& sink) const {
    const auto found = directories_.find(directory);
    if (found == directories_.end()) return {};
    const std::set<InodeNumber>& numbers = found->second.children;
    auto child = numbers.upper_bound(after);
    while (child != numbers.end() && sink(nodes_.at(*child).inode)) ++child;
    return {};
}

Status MemoryTree::for_each(
    const std::function<Status(const Inode&, std::string_view content)>& sink) const {
    CFSGATE_TRY(sink(root_with(head_), {}));
    for (const auto& [number, node] : nodes_) CFSGATE_TRY(sink(node.inode, *node.content));
    return {};
}

Status MemoryTree::for_each_header(const std::function<Status(const Inode&)>& sink) const {
    return for_each([&](const Inode& entry, std::string_view) { return sink(entry); });
}

Status MemoryTree::take_out(const Inode& inode) {
    erase(inode.number);
    return {};
}

Status MemoryTree::put_in(const Inode& inode, std::string_view content) {
    put(inode, std::string(content));
    return {};
}

Status MemoryTree::move(const Inode& before, const Inode& after) {
    put(after, nodes_.at(before.number).content);
    return {};
}

}  // namespace cfsgate::store
