// SPDX-License-Identifier: Apache-2.0
// Turns a reviewed change set into steps.
#include <algorithm>
#include <map>
#include <utility>

#include "store/base/check.h"
#include "store/changeset/change_set.h"
#include "store/changeset/diff.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/ha_config.h"

namespace cfsgate::store {
namespace {

int write_rank(const std::string& path) {
    if (classify_path(path) == PathClass::Credentials) return 0;
    if (parse_guest_path(path)) return 2;
    return path == pve::kHaResourcesFile ? 3 : 1;
}

class StepOrder {
public:
    explicit StepOrder(const ChangeSet& changes) : changes_(changes), tree_(changes.now) {
        for (const auto& target : changes.targets) waiting_.push_back(target.first);
        std::ranges::stable_sort(waiting_, {}, [&](const std::string& path) {
            return std::pair(!changes.companions.contains(path), write_rank(path));
        });
        find_moves();
    }

    std::vector<Step> run() {
        while (!waiting_.empty()) {
            const std::size_t known = steps_.size();
            while (write_what_fits()) {
            }
            for (const std::string& path : waiting_ | std::views::reverse) remove_if_free(path);
            std::erase_if(waiting_, [this](const std::string& path) { return is_done(path); });
            CFSGATE_CHECK(steps_.size() > known);
        }
        for (const auto& [path, time] : changes_.times) steps_.push_back({SetMtime{path, time}});
        return std::move(steps_);
    }

private:
    void find_moves() {
        std::map<std::uint32_t, std::string> guests;
        std::map<InodeNumber, std::string> files;
        for (const auto& [path, target] : changes_.targets) {
            const ListedEntry* const is = entry_at(tree_, path);
            if (is == nullptr || is->is_directory() || (target && !target->is_directory()))
                continue;
            if (const auto guest = parse_guest_path(path)) guests.emplace(guest->vmid, path);
            if (!target) files.emplace(is->inode.number, path);
        }
        for (const auto& [path, target] : changes_.targets) {
            const auto guest = parse_guest_path(path);
            const auto source = guest ? guests.find(guest->vmid) : guests.end();
            if (source != guests.end() && target && !target->is_directory())
                add_move(source->second, path);
        }
        for (const auto& [path, target] : changes_.targets) {
            const auto source = target ? files.find(target->inode.number) : files.end();
            if (source != files.end() && !tree_.contains(path) && file_above(tree_, path).empty() &&
                is_same_entry(&*target, entry_at(tree_, source->second))) {
                add_move(source->second, path);
            }
        }
    }

    void add_move(const std::string& from, const std::string& to) {
        if (!sources_.contains(to) && moving_.insert(from).second) sources_.emplace(to, from);
    }

    bool is_done(const std::string& path) const {
        return is_same_entry(entry_at(tree_, path), changes_.after(path));
    }

    /// Makes the missing directories above the path. False if a file is still in their way.
    bool make_way(const std::string& path) {
        if (!file_above(tree_, path).empty()) return false;
        for (auto slash = path.find('/'); slash != std::string::npos;
             slash = path.find('/', slash + 1)) {
            if (const std::string above = path.substr(0, slash); !tree_.contains(above))
                write(above, *changes_.after(above));
        }
        return true;
    }

    bool write_what_fits() {
        const std::size_t known = steps_.size();
        for (const std::string& path : waiting_) {
            const ListedEntry* const is = entry_at(tree_, path);
            const ListedEntry* const wanted = changes_.after(path);
            if (wanted == nullptr || is_done(path) ||
                (is != nullptr && is->inode.type != wanted->inode.type) || !make_way(path)) {
                continue;
            }
            const auto source = sources_.find(path);
            source == sources_.end() ? write(path, *wanted) : move(source->second, path, *wanted);
        }
        return steps_.size() > known;
    }

    void write(const std::string& path, const ListedEntry& wanted) {
        if (wanted.is_directory()) {
            steps_.push_back({MakeDirectory{path}});
        } else {
            steps_.push_back({WriteFile{path, std::string(wanted.content), 0, true},
                              fingerprint_of(entry_at(tree_, path))});
        }
        tree_.insert_or_assign(path, wanted);
    }

    /// The content changes first, because a repeated command may not cover the new path.
    void move(const std::string& from, const std::string& to, const ListedEntry& wanted) {
        if (!is_same_entry(entry_at(tree_, from), &wanted)) write(from, wanted);
        steps_.push_back({Rename{from, to}, fingerprint_of(&wanted)});
        tree_.erase(from);
        tree_.insert_or_assign(to, wanted);
        moving_.erase(from);
    }

    void remove_if_free(const std::string& path) {
        const ListedEntry* const is = entry_at(tree_, path);
        const ListedEntry* const wanted = changes_.after(path);
        if (is == nullptr || (wanted != nullptr && wanted->inode.type == is->inode.type) ||
            moving_.contains(path) || !below(tree_, path).empty()) {
            return;
        }
        steps_.push_back({Delete{path}, fingerprint_of(is)});
        tree_.erase(path);
    }

    const ChangeSet& changes_;
    PathListing tree_;  ///< as the steps so far leave it
    std::vector<std::string> waiting_;
    std::map<std::string, std::string> sources_;  ///< of renames, by target
    std::set<std::string> moving_;                ///< the sources that were not renamed yet
    std::vector<Step> steps_;
};

}  // namespace

std::vector<Step> order_changes(const ChangeSet& changes) { return StepOrder(changes).run(); }

}  // namespace cfsgate::store
