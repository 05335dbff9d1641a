// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/kernel_cache.h"

#define FUSE_USE_VERSION 312
#include <pthread.h>

#include <algorithm>

#include <fuse3/fuse_lowlevel.h>

namespace cfsgate::gateway::fuse {
namespace {

/// Files are cached when nobody seems to be working on them: the kernel reads through its pages
/// request by request, and no further than the size that it was told.
constexpr std::chrono::seconds kQuietBeforeCaching{1};
/// A change made elsewhere shows to stat within half a second.
constexpr double kNameSeconds = 0.4;
/// From the look-up on. The answer may take a while to the kernel, and an open from there.
constexpr std::chrono::seconds kNameIsBelieved{1};
/// "Lately", and "after a refusal": far longer than an open takes between its two tries.
constexpr std::chrono::seconds kLately{5};
constexpr std::size_t kArrivalsMax = 8192;  ///< of one shard
constexpr std::uint64_t kFurtherNodesMax = 1ULL << (63 - kFileIdBits);

/// False if it was there already.
bool add_thread(std::vector<pid_t>& threads, pid_t thread) {
    if (std::find(threads.begin(), threads.end(), thread) != threads.end()) return false;
    threads.push_back(thread);
    return true;
}

void keep_references(NameSlot* slot, std::uint64_t references) {
    if (slot == nullptr) return;
    slot->references = static_cast<std::uint32_t>(std::min<std::uint64_t>(references, UINT32_MAX));
}

/// For a node that the kernel is about to get.
std::uint64_t take_generation(NameSlot* slot) {
    if (slot == nullptr) return 1;
    if ((slot->flags & NameSlot::kDisplaced) != 0)
        slot->flags = (slot->flags & ~NameSlot::kDisplaced) + NameSlot::kReuse;
    return 1 + slot->flags / NameSlot::kReuse;
}

}  // namespace

void KernelCache::start(fuse_session* session) {
    session_ = session;
    thread_ = std::thread([this] { run(); });
    ::pthread_setname_np(thread_.native_handle(), "fuse-notify");
}

void KernelCache::resume() { resuming_until_ = now_() + kLately; }

KernelCache::Node& KernelCache::restore_node(Shard& at, KernelNode number) {
    const auto [known, is_new] = at.nodes.try_emplace(number);
    if (is_new && (number.value() & kFurtherNode) != 0) {
        Nodes& nodes = at.files[file_of(number)];
        nodes.further.push_back(number);
        nodes.last = std::max(nodes.last, (number.value() & ~kFurtherNode) >> kFileIdBits);
        nodes.current = nodes.before_the_move = std::max(nodes.current, number);
    }
    return known->second;
}

void KernelCache::keep_names_in(NodeNames& names) {
    names_ = &names;
    for (NameSlot* const slot : names.in_use()) {
        const KernelNode number(slot->number);
        Shard& at = shard(number);
        MutexLock lock(at.mutex);
        Node& node = restore_node(at, number);
        node.references = slot->references;
        node.slot = slot;
        node.unverified = true;
    }
}

void KernelCache::restore(KernelNode number, bool writer, bool cached) {
    {
        Shard& at = shard(number);
        MutexLock lock(at.mutex);
        Node& node = restore_node(at, number);
        if (node.references == 0) node.references = 1;  // it will be forgotten with all that it had
        if (writer) ++node.writers;
        // Any version: its pages are to go at the next change.
        if (cached) node.cached = Version(1);
    }
    notify(number);
}

void KernelCache::stop() {
    {
        MutexLock lock(mutex_);
        stopping_ = true;
        wanted_.notify_one();
    }
    if (thread_.joinable()) thread_.join();
}

// --- Names ---

KernelNode KernelCache::current_node(const Shard& at, FileId id) {
    const auto found = at.files.find(id);
    return found == at.files.end() ? KernelNode(id.value()) : found->second.current;
}

KernelNode KernelCache::further_node(Shard& at, FileId id) {
    const KernelNode first(id.value());
    if (id.value() >> kFileIdBits != 0) return first;
    const auto [found, is_new] = at.files.try_emplace(id);
    Nodes& nodes = found->second;
    if (is_new) nodes.before_the_move = first;
    do {
        nodes.last = (nodes.last + 1) % kFurtherNodesMax;
        nodes.current = KernelNode(kFurtherNode | nodes.last << kFileIdBits | id.value());
    } while (at.nodes.contains(nodes.current));
    nodes.further.push_back(nodes.current);
    return nodes.current;
}

template <class Visit>
void KernelCache::for_each_node(Shard& at, FileId id, const Visit& visit) {
    const KernelNode first(id.value());
    const auto known = at.nodes.find(first);
    if (known != at.nodes.end()) visit(first, known->second);
    const auto found = at.files.find(id);
    if (found == at.files.end()) return;
    for (const KernelNode node : found->second.further) visit(node, at.nodes.at(node));
}

void KernelCache::drop_if_unknown(Shard& at, KernelNode node) {
    const auto known = at.nodes.find(node);
    if (known == at.nodes.end() || !known->second.is_unknown()) return;
    if (known->second.slot != nullptr) names_->remove(known->second.slot);
    at.nodes.erase(known);
    const auto found = at.files.find(file_of(node));
    if (found == at.files.end()) return;
    Nodes& nodes = found->second;
    std::erase(nodes.further, node);
    const KernelNode first(file_of(node).value());
    if (nodes.current == node) nodes.current = first;
    if (nodes.before_the_move == node) nodes.before_the_move = first;
    if (nodes.further.empty()) at.files.erase(found);
}

void KernelCache::keep_name(KernelNode number, Node& node, NodeName name, FileKind kind) {
    if (names_ == nullptr || !name.is_known()) return;
    if (node.slot == nullptr) node.slot = names_->add(number.value(), name, kind);
    if (node.slot == nullptr) return;
    name.store_in(*node.slot);
    keep_references(node.slot, node.references);
    node.unverified = false;
}

Introduction KernelCache::introduce(const Attributes& attributes, const Naming& naming) {
    const Time now = now_();
    Shard& at = shard(attributes.id);
    MutexLock lock(at.mutex);
    const auto arrival = at.arrivals.find(attributes.id);
    const bool is_file = attributes.kind == FileKind::File;
    const bool came_lately =
        is_file && arrival != at.arrivals.end() && now - arrival->second.at < kLately;
    const bool contested = came_lately && now.time_since_epoch().count() < contested_until_.load();
    KernelNode number = current_node(at, attributes.id);
    const auto known = at.nodes.find(number);
    if (is_file && known != at.nodes.end()) {
        const Node& old = known->second;
        const bool has_other_name =
            old.slot != nullptr && naming.name.is_known() && NodeName::in(*old.slot) != naming.name;
        if (has_other_name || (now < old.named_until && (contested || old.left_at))) {
            number = further_node(at, attributes.id);
        }
    }
    Node& node = at.nodes[number];
    ++node.references;
    if (!to_virtual(attributes.id)) keep_name(number, node, naming.name, attributes.kind);
    node.told = std::max(node.told, attributes.version);
    if (now >= node.named_until) {
        node.left_at.reset();
        node.refused.clear();
        node.removed = false;  // another tree that was taken over may have the number again
    }
    // Moved or removed while the answer was made.
    if (came_lately && arrival->second.version > attributes.version) node.left_at = now;
    if (!contested) {
        node.named_until = now + kNameIsBelieved;
        return {number, kNameSeconds, take_generation(node.slot)};
    }
    if (naming.looked_up_by) {
        if (now >= node.looked_up_until) node.looked_up_by.clear();
        add_thread(node.looked_up_by, *naming.looked_up_by);
        node.looked_up_until = now + kNameIsBelieved;
    }
    return {number, 0.0, take_generation(node.slot)};
}

void KernelCache::forgotten(KernelNode node, std::uint64_t count) {
    Shard& at = shard(node);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(node);
    if (found == at.nodes.end()) return;
    found->second.references -= std::min(found->second.references, count);
    keep_references(found->second.slot, found->second.references);
    drop_if_unknown(at, node);
}

void KernelCache::renamed_here(FileId id, Version version, NodeName from, NodeName to) {
    Shard& at = shard(id);
    MutexLock lock(at.mutex);
    for_each_node(at, id, [&](KernelNode, Node& node) {
        if (node.slot != nullptr && NodeName::in(*node.slot) == from) to.store_in(*node.slot);
    });
    const auto arrival = at.arrivals.find(id);
    // Others have moved or removed it since.
    if (arrival == at.arrivals.end() || arrival->second.version != version) return;
    for_each_node(at, id, [](KernelNode, Node& node) { node.left_at = node.left_before; });
    const auto found = at.files.find(id);
    if (found != at.files.end()) found->second.current = found->second.before_the_move;
}

void KernelCache::refused() { contested_until_ = (now_() + kLately).time_since_epoch().count(); }

bool KernelCache::refuses_open(KernelNode node, pid_t thread) {
    {
        Shard& at = shard(node);
        MutexLock lock(at.mutex);
        const auto found = at.nodes.find(node);
        if (found == at.nodes.end()) return false;
        Node& known = found->second;
        // A name that was no longer believed, or never, led to a look-up.
        if (!known.left_at || known.named_until <= *known.left_at) return false;
        const bool can_follow = known.slot != nullptr;
        if ((!known.removed || can_follow) && now_() >= known.named_until) return false;
        if (can_follow && now_() < resuming_until_) return false;
        if (can_follow && thread != 0 && !add_thread(known.refused, thread)) return false;
    }
    refused();
    return true;
}

std::optional<Departure> KernelCache::departure(KernelNode number, pid_t thread) const {
    const Shard& at = shard(number);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(number);
    if (found == at.nodes.end()) return {};
    const Node& node = found->second;
    if (node.slot == nullptr || (node.slot->flags & NameSlot::kFile) == 0) return {};
    if (!node.left_at && !node.unverified && !node.was_followed()) return {};
    const Time now = now_();
    const auto& threads = node.looked_up_by;
    return Departure{
        .was_looked_up = now < node.looked_up_until &&
                         std::find(threads.begin(), threads.end(), thread) != threads.end(),
        .is_name_cached = now < node.named_until,
        .may_have_other_name = now < node.named_until && !node.removed,
        .was_followed = node.was_followed()};
}

NodeName KernelCache::name_of(KernelNode node) const {
    const Shard& at = shard(node);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(node);
    if (found == at.nodes.end() || found->second.slot == nullptr) return {};
    return NodeName::in(*found->second.slot);
}

void KernelCache::verified(KernelNode node) {
    Shard& at = shard(node);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(node);
    if (found != at.nodes.end()) found->second.unverified = false;
}

bool KernelCache::is_displaced(KernelNode directory) const {
    const Shard& at = shard(directory);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(directory);
    return found != at.nodes.end() && found->second.slot != nullptr &&
           (found->second.slot->flags & NameSlot::kDisplaced) != 0;
}

void KernelCache::followed(KernelNode node) {
    {
        Shard& at = shard(node);
        MutexLock lock(at.mutex);
        const auto found = at.nodes.find(node);
        if (found == at.nodes.end() || found->second.slot == nullptr) return;
        found->second.slot->flags |= NameSlot::kFollowed;
    }
    // The cached attributes are another file's. ENOENT cannot occur while the open waits.
    static_cast<void>(fuse_lowlevel_notify_inval_inode(session_, node.value(), -1, 0));
}

// --- Content ---

CacheDecision KernelCache::open_for_reading(KernelNode node, const OpenFile& file) {
    bool may_have_old_size = false;
    const CacheDecision decision = decide(node, file, may_have_old_size);
    // Through the page cache the kernel reads no further than the size that it was told, and that
    // may be half a second old. Without attributes it asks for them first. This takes none of its
    // locks, so it may be said from within a request.
    if (may_have_old_size) {
        static_cast<void>(fuse_lowlevel_notify_inval_inode(session_, node.value(), -1, 0));
    }
    return decision;
}

CacheDecision KernelCache::decide(KernelNode number, const OpenFile& file,
                                  bool& may_have_old_size) {
    CacheDecision decision;
    if (file.is_virtual() || file.must_bypass_cache()) return decision;
    Shard& at = shard(number);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(number);
    if (found == at.nodes.end()) return decision;
    Node& node = found->second;
    const bool quiet = node.writers == 0 && now_() - node.changed >= kQuietBeforeCaching;
    if (!quiet || node.was_followed()) return decision;
    may_have_old_size = node.told != file.opened_version();
    decision.direct_io = false;
    decision.keep_cache = node.cached == file.opened_version();
    node.cached = file.opened_version();
    return decision;
}

bool KernelCache::told(KernelNode node, const Attributes& attributes) {
    if (attributes.id != file_of(node)) return false;
    Shard& at = shard(node);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(node);
    if (found == at.nodes.end()) return true;
    found->second.told = std::max(found->second.told, attributes.version);
    return !found->second.was_followed();
}

bool KernelCache::has_size_of(KernelNode node, const OpenFile& file) const {
    const Shard& at = shard(node);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(node);
    return found != at.nodes.end() && found->second.writers == 0 &&
           found->second.told == file.opened_version();
}

void KernelCache::writer_opened(KernelNode node) {
    Shard& at = shard(node);
    MutexLock lock(at.mutex);
    ++at.nodes[node].writers;
}

void KernelCache::writer_released(KernelNode node) {
    Shard& at = shard(node);
    MutexLock lock(at.mutex);
    const auto found = at.nodes.find(node);
    if (found == at.nodes.end()) return;
    found->second.told = {};  // the kernel counts by itself what goes through it
    --found->second.writers;
    drop_if_unknown(at, node);
}

void KernelCache::write_begins(KernelNode node) {
    Shard& at = shard(node);
    MutexLock lock(at.mutex);
    ++at.nodes[node].writes;
}

void KernelCache::write_ended(KernelNode number, bool written) {
    bool others_changed_it = false;
    {
        Shard& at = shard(number);
        MutexLock lock(at.mutex);
        const auto found = at.nodes.find(number);
        if (found == at.nodes.end()) return;
        Node& node = found->second;
        if (written && node.untold > 0) --node.untold;
        if (--node.writes > 0) return;
        others_changed_it = node.untold > 0;
        node.untold = 0;
        drop_if_unknown(at, number);
    }
    if (others_changed_it) notify(number);
}

// --- Changes ---

void KernelCache::note_arrival(Shard& at, const store::Change& change, Time now) {
    if (at.arrivals.size() >= kArrivalsMax) {
        std::erase_if(at.arrivals,
                      [now](const auto& entry) { return now - entry.second.at >= kLately; });
        // An open of one of these may fail at this moment; without that the table would have no limit.
        if (at.arrivals.size() > kArrivalsMax / 2) at.arrivals.clear();
    }
    at.arrivals[to_file_id(change.inode)] = {now, change.version};
}

/// True if the kernel may hold something of the old state, and is to be told now.
bool KernelCache::note_change(Node& node, const store::Change& change, Time now) {
    using Kind = store::Change::Kind;
    node.changed = now;
    if (change.is_displaced && node.slot != nullptr && (node.slot->flags & NameSlot::kFile) == 0)
        node.slot->flags |= NameSlot::kDisplaced;
    if (change.kind != Kind::Modified) {
        node.left_before = node.left_at;
        if (!node.left_at) node.left_at = now;
    }
    // A removed file's pages serve the handles that still have it open.
    if (change.kind == Kind::Removed) {
        node.removed = true;
        return false;
    }
    if (change.kind != Kind::Modified || node.writes == 0) return true;
    // Pages of a reader cannot wait for the end of the writes.
    if (node.cached != Version()) return true;
    ++node.untold;
    return false;
}

void KernelCache::changed(const std::vector<store::Change>& changes) {
    using Kind = store::Change::Kind;
    const Time now = now_();
    for (const store::Change& change : changes) {
        const FileId id = to_file_id(change.inode);
        Shard& at = shard(id);
        MutexLock lock(at.mutex);
        if (change.kind != Kind::Modified) note_arrival(at, change, now);
        if (change.kind == Kind::Created) continue;
        const auto nodes = at.files.find(id);
        if (nodes != at.files.end() && change.kind == Kind::Moved) {
            nodes->second.before_the_move = nodes->second.current;
        }
        for_each_node(at, id, [&](KernelNode number, Node& node) {
            if (note_change(node, change, now)) notify(number);
        });
    }
}

void KernelCache::notify(KernelNode node) {
    {
        MutexLock lock(mutex_);
        if (!queued_.insert(node).second) return;
        queue_.push_back(node);
    }
    wanted_.notify_one();
}

/// Invalidating an inode takes none of the kernel's directory locks, so an operation under way
/// cannot block it, and it leaves names (and what is mounted on them) alone.
void KernelCache::run() {
    for (;;) {
        KernelNode node;
        {
            MutexLock lock(mutex_);
            while (queue_.empty() && !stopping_) wanted_.wait(mutex_);
            if (stopping_) return;
            node = queue_.front();
            queue_.pop_front();
            queued_.erase(node);
        }
        sent_.fetch_add(1, std::memory_order_relaxed);
        // ENOENT: the kernel has forgotten it meanwhile.
        static_cast<void>(fuse_lowlevel_notify_inval_inode(session_, node.value(), 0, 0));
    }
}

}  // namespace cfsgate::gateway::fuse
