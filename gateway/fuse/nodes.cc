// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/nodes.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "store/base/check.h"

namespace cfsgate::gateway::fuse {
namespace {

/// From the look-up on. Longer than the kernel caches a name, as the answer and the next request take time.
constexpr std::chrono::seconds kNameIsBelieved{1};
/// Ends a cycle, which inherited names of directories can form.
constexpr std::size_t kNodeDepthMax = 4096;
constexpr std::uint64_t kFurtherNodesMax = 1ULL << (63 - kFileIdBits);

bool is_further(KernelNode node) { return (node.value() & kFurtherNode) != 0; }

}  // namespace

Nodes::Nodes(const FileSystem& files, NameTable& table) : files_(files), table_(table) {
    const MutexLock lock(mutex_);
    for (NameSlot* const slot : table_.in_use()) {
        if ((slot->flags & NameSlot::kRetry) != 0) continue;
        Node& node = add(KernelNode(slot->number));
        node.name.parent = KernelNode(slot->parent);
        node.hash = slot->name_hash;
        node.references = slot->references;
        node.flags = slot->flags;
        node.named_until = Clock::now() + kNameIsBelieved;
        node.slot = slot;
    }
}

void Nodes::Node::keep() const {
    if (slot == nullptr) return;
    slot->parent = name.parent.value();
    slot->name_hash = hash;
    slot->references = static_cast<std::uint32_t>(std::min<std::uint64_t>(references, UINT32_MAX));
    slot->flags = flags;
}

Nodes::Node& Nodes::add(KernelNode number) {
    const auto [found, is_new] = nodes_.try_emplace(number);
    if (is_new && is_further(number)) further_.emplace(file_of(number), number);
    return found->second;
}

bool Nodes::is_reused(KernelNode number, const Node& node) const {
    return node.has(NameSlot::kReused) || files_.numbers().is_reused(file_of(number), node.as_of);
}

std::vector<KernelNode> Nodes::known_nodes(FileId id) const {
    std::vector<KernelNode> found;
    if (nodes_.contains(KernelNode(id.value()))) found.emplace_back(id.value());
    for (auto [at, last] = further_.equal_range(id); at != last; ++at) found.push_back(at->second);
    return found;
}

std::vector<KernelNode> Nodes::of(FileId id) const {
    const MutexLock lock(mutex_);
    return known_nodes(id);
}

/// The node of this entry under this name, or else a free one.
KernelNode Nodes::choose(const Attributes& entry, KernelNode parent, std::uint64_t hash) const {
    const std::uint64_t id = entry.id.value();
    if (id >> kFileIdBits != 0) return KernelNode(id);
    for (const KernelNode number : known_nodes(entry.id)) {
        const Node& node = nodes_.at(number);
        if (node.name.parent == parent && node.hash == hash && !is_reused(number, node) &&
            node.has(NameSlot::kFile) == (entry.kind == FileKind::File)) {
            return number;
        }
    }
    KernelNode number(id);
    for (std::uint64_t count = 1; nodes_.contains(number); ++count) {
        // The kernel forgets a node when its name is gone, unless a descriptor or a mount holds it.
        if (count == kFurtherNodesMax) throw std::length_error("too many nodes of one file");
        number = KernelNode(kFurtherNode | count << kFileIdBits | id);
    }
    return number;
}

Nodes::Introduction Nodes::introduce(const Attributes& entry, const NodeName& name, Sequence as_of,
                                     bool is_uncached) {
    // Virtual entries and the root never change their names.
    if (to_virtual(entry.id) || entry.id == kRootId) return {KernelNode(entry.id.value())};
    const std::uint64_t hash = hash_name(name.name);
    const MutexLock lock(mutex_);
    const KernelNode number = choose(entry, name.parent, hash);
    CFSGATE_CHECK(file_of(number) == entry.id);
    Node& node = add(number);
    if (node.references == 0) node.as_of = as_of;
    ++node.references;
    node.name = name;
    node.hash = hash;
    if (entry.kind == FileKind::File) node.flags |= NameSlot::kFile;
    node.is_aside = false;
    node.is_uncached = is_uncached;
    node.named_until = Clock::now() + kNameIsBelieved;
    node.told = entry.id;
    if (node.slot == nullptr) node.slot = table_.take();
    node.keep();
    if (node.slot != nullptr) node.slot->number = number.value();
    // The kernel abandons an inode whose generation changes, so an inherited one stays.
    return {number, 1 + node.flags / NameSlot::kGeneration};
}

bool Nodes::forget(KernelNode number, std::uint64_t count) {
    const MutexLock lock(mutex_);
    const auto found = nodes_.find(number);
    if (found == nodes_.end()) return true;
    Node& node = found->second;
    node.references -= std::min(node.references, count);
    node.keep();
    if (node.references > 0) return false;
    table_.give_back(node.slot);
    nodes_.erase(found);
    if (!is_further(number)) return true;
    const auto [first, last] = further_.equal_range(file_of(number));
    const auto listed =
        std::find_if(first, last, [&](const auto& one) { return one.second == number; });
    CFSGATE_CHECK(listed != last);
    further_.erase(listed);
    return true;
}

void Nodes::renamed_here(FileId id, const NodeName& from, const NodeName& to) {
    const MutexLock lock(mutex_);
    for (const KernelNode number : known_nodes(id)) {
        Node& node = nodes_.at(number);
        const bool has_name = node.name.parent == from.parent && node.hash == hash_name(from.name);
        if ((!has_name && !node.is_aside) || is_reused(number, node)) continue;
        // An editor moves the old file aside like this. A bind mount must stay with the path.
        node.is_aside =
            node.has(NameSlot::kFile) && from.parent == to.parent && to.name == from.name + "~";
        if (node.is_aside) continue;
        ++renames_;
        node.name = to;
        node.hash = hash_name(to.name);
        node.keep();
    }
}

void Nodes::deleted_here(FileId id) {
    const MutexLock lock(mutex_);
    for (const KernelNode number : known_nodes(id)) {
        Node& node = nodes_.at(number);
        node.flags |= NameSlot::kDeletedHere;
        node.keep();
    }
}

void Nodes::note_transfer() {
    const MutexLock lock(mutex_);
    for (auto& [number, node] : nodes_) {
        if (!is_reused(number, node)) continue;
        node.flags |= NameSlot::kReused;
        node.keep();
    }
}

void Nodes::told(KernelNode node, FileId id) {
    const MutexLock lock(mutex_);
    const auto found = nodes_.find(node);
    if (found != nodes_.end()) found->second.told = id;
}

void Nodes::share(KernelNode node) {
    const MutexLock lock(mutex_);
    const auto found = nodes_.find(node);
    if (found == nodes_.end()) return;
    found->second.flags |= NameSlot::kFollowed;
    found->second.keep();
}

Nodes::State Nodes::state(KernelNode number) const {
    const MutexLock lock(mutex_);
    const auto found = nodes_.find(number);
    static const Node unknown;
    const Node& node = found == nodes_.end() ? unknown : found->second;
    return {.is_file = node.has(NameSlot::kFile),
            .is_shared = node.has(NameSlot::kFollowed),
            .is_deleted_here = node.has(NameSlot::kDeletedHere),
            .is_aside = node.is_aside,
            .is_uncached = node.is_uncached,
            .is_named = Clock::now() < node.named_until,
            .own = is_reused(number, node) ? std::nullopt : std::optional(file_of(number)),
            .told = node.told};
}

/// Also learns the name, so that the next request needs no listing.
Result<FileId> Nodes::find_by_hash(FileId directory, const Step& step) {
    std::optional<FileId> found;
    std::string name;
    const auto is_other = [&](const DirectoryEntry& entry) {
        if (hash_name(entry.name) != step.hash) return true;
        found = entry.id;
        name = entry.name;
        return false;
    };
    CFSGATE_TRY(files_.readdir({}, directory, 0, Listing::NamesOnly, is_other));
    if (!found) return fail(Errno::NotFound);
    const MutexLock lock(mutex_);
    const auto known = nodes_.find(step.node);
    if (known != nodes_.end() && known->second.hash == step.hash)
        known->second.name.name = std::move(name);
    return *found;
}

Result<FileId> Nodes::find_by_path(KernelNode node) {
    std::vector<Step> steps;
    std::string path;
    bool has_names = true;
    KernelNode top = node;
    {
        const MutexLock lock(mutex_);
        for (auto at = nodes_.find(top); at != nodes_.end(); at = nodes_.find(top)) {
            if (steps.size() == kNodeDepthMax) return fail(Errno::NotFound);
            const NodeName& name = at->second.name;
            path.insert(0, "/").insert(1, name.name);
            has_names = has_names && !name.name.empty();
            steps.push_back({top, at->second.hash});
            top = name.parent;
        }
    }
    FileId found = file_of(top);
    if (found == kRootId && has_names && !steps.empty()) return files_.resolve(path);
    // A node from a release that kept no names has only its number.
    if (files_.numbers().is_reused(found, Sequence())) return fail(Errno::NotFound);
    for (; !steps.empty(); steps.pop_back()) found = CFSGATE_TRY(find_by_hash(found, steps.back()));
    return found;
}

Result<FileId> Nodes::occupant(KernelNode node) {
    if (file_of(node) == kRootId || to_virtual(file_of(node))) return file_of(node);
    const auto publications = files_.publications();
    if (!publications) return resolve(node);
    Moment now{*publications};
    {
        const MutexLock lock(mutex_);
        now.renames = renames_;
        const auto known = nodes_.find(node);
        if (known != nodes_.end() && known->second.resolved == now) return known->second.occupant;
    }
    const FileId found = CFSGATE_TRY(resolve(node));
    const MutexLock lock(mutex_);
    if (const auto known = nodes_.find(node); known != nodes_.end()) {
        known->second.occupant = found;
        known->second.resolved = now;
    }
    return found;
}

Result<FileId> Nodes::resolve(KernelNode node) {
    auto found = find_by_path(node);
    if (!found) {
        const Errno code = found.error().code;
        const bool is_missing = code == Errno::NotDirectory || code == Errno::StaleHandle;
        return is_missing ? fail(Errno::NotFound) : found;
    }
    if (*found == file_of(node) && !files_.numbers().is_reused(*found, Sequence())) return found;
    const auto other = files_.attributes(*found);
    if (other && (other->kind == FileKind::File) != state(node).is_file)
        return fail(Errno::StaleHandle);
    return found;
}

}  // namespace cfsgate::gateway::fuse
