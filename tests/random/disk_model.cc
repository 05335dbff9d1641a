// SPDX-License-Identifier: Apache-2.0
#include "tests/random/disk_model.h"

#include <algorithm>
#include <array>

namespace cfsgate::sequences {
namespace {

constexpr std::size_t kSectorBytes = 512;
constexpr std::size_t kCachePageBytes = 4096;
constexpr std::array<std::size_t, 4> kSurvivalPercents{0, 50, 90, 100};

}  // namespace

DiskModel::DiskModel(const DiskImage& base, std::uint64_t seed) : prng_(seed) {
    for (const auto& [path, entry] : base) {
        NodeId id = find(entry.inode);
        if (id == kNone) id = add(entry.inode, entry.directory);
        files_[id].cached = files_[id].stored = entry.content;
        files_[id].stored_size = entry.content.size();
        if (path.empty()) continue;
        const std::size_t slash = path.rfind('/');
        slots_[{find(base.at(path.substr(0, slash)).inode), path.substr(slash + 1)}] = id;
    }
    base_slots_ = slots_;
}

DiskModel::NodeId DiskModel::add(std::uint64_t inode, bool directory) {
    files_.push_back({.inode = inode, .directory = directory});
    return by_inode_[inode] = files_.size() - 1;
}

DiskModel::NodeId DiskModel::find(std::uint64_t inode) const {
    const auto found = by_inode_.find(inode);
    return found == by_inode_.end() ? kNone : found->second;
}

void DiskModel::apply(const IoEvent& event) {
    using Type = IoEvent::Type;
    const NodeId id = find(event.inode);
    if (event.type == Type::NewFile || event.type == Type::NewDirectory) {
        add(event.inode, event.type == Type::NewDirectory);
    } else if (!event.name.empty()) {
        change_directory(event);
    } else if (id != kNone && !files_[id].directory) {
        change_file(files_[id], event);
    } else if (id != kNone && event.type == Type::Flush) {
        for (DirectoryOperation& operation : operations_) {
            for (const auto& [slot, target] : operation.assignments) {
                operation.durable = operation.durable || slot.first == id;
            }
        }
    }
}

void DiskModel::change_directory(const IoEvent& event) {
    const Slot slot{find(event.directory), event.name};
    const auto present = slots_.find(slot);
    const NodeId id = event.type == IoEvent::Type::Link ? find(event.inode)
                      : present != slots_.end()         ? present->second
                                                        : kNone;
    if (id == kNone) return;
    DirectoryOperation& operation = operations_.emplace_back();
    if (event.type == IoEvent::Type::Link) {
        operation.assignments = {{slot, id}};
        if (files_[id].directory) operation.created_directory = id;
    } else if (event.type == IoEvent::Type::Rename) {
        operation.assignments = {{slot, kNone}, {Slot{find(event.new_directory), event.data}, id}};
    } else {
        operation.assignments = {{slot, kNone}};
        if (files_[id].directory) operation.removed_directory = id;
    }
    for (const auto& [changed, target] : operation.assignments) slots_[changed] = target;
}

void DiskModel::change_file(File& file, const IoEvent& event) {
    const auto mark_dirty = [&](std::size_t begin, std::size_t end) {
        for (std::size_t page = begin / kCachePageBytes; page * kCachePageBytes < end; ++page) {
            file.dirty_pages.insert(page);
        }
    };
    if (event.type == IoEvent::Type::Write) {
        const std::size_t end = event.offset + event.data.size();
        file.cached.resize(std::max(file.cached.size(), end));
        file.cached.replace(event.offset, event.data.size(), event.data);
        mark_dirty(event.offset, end);
        if (prng_.one_in(16)) write_back(file, 50);
    } else if (event.type == IoEvent::Type::Resize) {
        if (event.offset < file.cached.size()) mark_dirty(event.offset, file.cached.size());
        file.cached.resize(event.offset);
    } else if (event.type == IoEvent::Type::Flush) {
        write_back(file, 100);
        file.dirty_pages.clear();
        file.stored_size = file.cached.size();
        file.stored.resize(file.stored_size);
    } else {
        write_back(file, prng_.pick(kSurvivalPercents));
        file.dirty_pages.clear();
    }
}

void DiskModel::write_back(File& file, std::size_t percent) {
    file.stored.resize(std::max(file.stored.size(), file.cached.size()));
    for (const std::size_t page : file.dirty_pages) {
        const std::size_t end = std::min((page + 1) * kCachePageBytes, file.cached.size());
        const std::size_t step = percent == 100 ? kCachePageBytes : kSectorBytes;
        for (std::size_t at = page * kCachePageBytes; at < end; at += step) {
            if (prng_.below(100) < percent) file.cached.copy(&file.stored[at], step, at);
        }
    }
}

/// A surviving operation keeps the earlier ones without which the file system would be inconsistent.
std::vector<bool> DiskModel::choose_surviving_operations() {
    const std::size_t percent = prng_.pick(kSurvivalPercents);
    std::vector<bool> survives(operations_.size());
    std::set<Slot> changed_slots;
    std::set<NodeId> changed_directories;
    std::set<NodeId> removed_directories;
    for (std::size_t i = operations_.size(); i-- > 0;) {
        const DirectoryOperation& operation = operations_[i];
        const auto is_needed = [&](const auto& assignment) {
            return changed_slots.contains(assignment.first) ||
                   removed_directories.contains(assignment.first.first);
        };
        survives[i] =
            operation.durable || changed_directories.contains(operation.created_directory) ||
            std::any_of(operation.assignments.begin(), operation.assignments.end(), is_needed) ||
            prng_.below(100) < percent;
        if (!survives[i]) continue;
        removed_directories.insert(operation.removed_directory);
        for (const auto& [slot, target] : operation.assignments) {
            changed_slots.insert(slot);
            changed_directories.insert(slot.first);
        }
    }
    return survives;
}

DiskImage DiskModel::image_of(const Slots& slots, std::string File::* content) const {
    DiskImage image;
    std::vector<std::pair<std::string, NodeId>> pending{{"", 0}};
    while (!pending.empty()) {
        const auto [path, id] = pending.back();
        pending.pop_back();
        const File& file = files_[id];
        image[path] = {.inode = file.inode, .directory = file.directory, .content = file.*content};
        for (auto at = slots.lower_bound({id, ""}); at != slots.end() && at->first.first == id;
             ++at) {
            if (at->second != kNone)
                pending.emplace_back(path + "/" + at->first.second, at->second);
        }
    }
    return image;
}

DiskImage DiskModel::cached() const { return image_of(slots_, &File::cached); }

DiskImage DiskModel::after_power_cut() {
    for (File& file : files_) {
        const std::size_t percent = prng_.pick(kSurvivalPercents);
        write_back(file, percent);
        file.stored.resize(prng_.one_in(2) ? file.stored_size : file.cached.size());
    }
    Slots slots = base_slots_;
    const std::vector<bool> survives = choose_surviving_operations();
    for (std::size_t i = 0; i < operations_.size(); ++i) {
        if (!survives[i]) continue;
        for (const auto& [slot, target] : operations_[i].assignments) slots[slot] = target;
    }
    return image_of(slots, &File::stored);
}

}  // namespace cfsgate::sequences
