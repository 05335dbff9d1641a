// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/silly_renames.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "gateway/nfs/silly_callers.h"
#include "store/model/path.h"

namespace cfsgate::gateway::nfs {
namespace {

/// A client that crashes never removes its silly names, so the oldest file makes room.
constexpr std::size_t kSillyFilesMax = 1024;
constexpr std::chrono::seconds kReplacementTimeout{2};

}  // namespace

std::optional<FileId> file_of_silly_name(std::string_view name) {
    constexpr std::string_view kPrefix = ".nfs";
    constexpr std::size_t kIdDigits = 16;
    constexpr std::size_t kCounterDigits = 8;
    if (!name.starts_with(kPrefix)) return {};
    name.remove_prefix(kPrefix.size());
    if (name.size() != kIdDigits + kCounterDigits ||
        name.find_first_not_of("0123456789abcdef") != std::string_view::npos) {
        return {};
    }
    std::uint64_t id = 0;
    name.remove_suffix(kCounterDigits);
    std::from_chars(name.data(), name.data() + name.size(), id, 16);
    return FileId(id);
}

bool SillyRenames::is_being_saved(const Caller& caller, FileId directory,
                                  const std::string& name) const {
    const std::string prefix = name + ".tmp.";
    bool found = false;
    const Status listed =
        files_.readdir(caller, directory, 0, Listing::NamesOnly, [&](const auto& entry) {
            found = entry.name.starts_with(prefix) && is_temporary_name(entry.name);
            return !found;
        });
    return listed && found;
}

Result<SillyRenames::Intent> SillyRenames::find_intent(const Caller& caller, FileId directory,
                                                       const std::string& name) const {
    const SillyCallers callers = caller.is_local() ? find_silly_callers() : SillyCallers();
    if (callers.is_complete && callers.unlinks != callers.renames)
        return callers.unlinks ? Intent::Delete : Intent::Replace;
    if (callers.renames) return Intent::Unknown;
    const bool is_saved = is_being_saved(caller, directory, name);
    if (!callers.is_complete) return is_saved ? Intent::Unknown : Intent::Delete;
    // No thread waits, so the caller was killed or its mount was aborted. Both results keep the
    // file, but a save must not fail if the search has missed its thread.
    if (is_saved) return Intent::Replace;
    return fail(Errno::InputOutput);
}

void SillyRenames::hold(Order order, const ServedAsPtr& as, const std::string& client,
                        FileId directory, const std::string& name, FileId id) {
    const auto granted = files_.granted(order.caller, id);
    if (!granted || (*granted & W_OK) == 0) {
        // Fails with the error that deleting the file has.
        return files_.remove(std::move(order), directory, name, FileKind::File, id);
    }
    const auto file = files_.open(order.caller, id, {.read = true});
    if (!file) return order.done(tl::unexpected(file.error()));
    const auto intent = find_intent(order.caller, directory, name);
    if (!intent) return order.done(tl::unexpected(intent.error()));
    const Time now = std::chrono::steady_clock::now();
    {
        const MutexLock lock(mutex_);
        if (held_.size() >= kSillyFilesMax) {
            held_.erase(std::min_element(held_.begin(), held_.end(), [](auto& one, auto& other) {
                return one.second.since < other.second.since;
            }));
        }
        held_[id] = {*file, client, now};
        if (*intent == Intent::Unknown) {
            last_deferral_ = now;
            deferred_[id] = {as, directory, name, (*file)->opened_version(),
                             now + kReplacementTimeout};
        }
    }
    if (*intent != Intent::Delete) return order.done(ChangeEffect{});
    order.done = [this, id, done = std::move(order.done)](Result<ChangeEffect> effect) {
        if (!effect) {
            const MutexLock lock(mutex_);
            held_.erase(id);
        }
        done(std::move(effect));
    };
    files_.remove(std::move(order), directory, name, FileKind::File, id);
}

bool SillyRenames::release(const Order& order, FileId id) {
    if (!files_.may_change(order.caller)) return false;
    std::optional<Deletion> deletion;
    {
        const MutexLock lock(mutex_);
        if (held_.erase(id) == 0) return false;
        const auto found = deferred_.find(id);
        if (found != deferred_.end() &&
            std::exchange(found->second.due, Time::max()) != Time::max())
            deletion = found->second;
    }
    if (deletion) {
        delete_unless_changed(order, id, *deletion);
    } else {
        order.done(ChangeEffect{});
    }
    return true;
}

bool SillyRenames::holds(FileId id) const {
    const MutexLock lock(mutex_);
    return held_.contains(id);
}

bool SillyRenames::holds_for(std::string_view client, FileId id) const {
    const MutexLock lock(mutex_);
    const auto found = held_.find(id);
    return found != held_.end() && found->second.client == client;
}

void SillyRenames::cancel_deletion(FileId directory, std::string_view name) {
    const MutexLock lock(mutex_);
    std::erase_if(deferred_, [&](const auto& entry) {
        return entry.second.directory == directory && entry.second.name == name;
    });
    decided_.notify_all();
}

void SillyRenames::await_decisions() {
    const MutexLock lock(mutex_);
    const Time deadline = last_deferral_ + 2 * kReplacementTimeout;
    while (!deferred_.empty()) {
        if (!decided_.wait_until(mutex_, deadline)) return;
    }
}

bool SillyRenames::has_deferred_deletions() const {
    const MutexLock lock(mutex_);
    return !deferred_.empty();
}

bool SillyRenames::is_undecided(FileId directory, std::optional<std::string_view> name) const {
    const MutexLock lock(mutex_);
    return std::ranges::any_of(deferred_, [&](const auto& entry) {
        return entry.second.directory == directory && (!name || entry.second.name == *name);
    });
}

bool SillyRenames::is_undecided(FileId id) const {
    const MutexLock lock(mutex_);
    return deferred_.contains(id);
}

void SillyRenames::delete_overdue(Time now, const Logger& log,
                                  const std::function<void()>& decided) {
    std::map<FileId, Deletion> overdue;
    {
        const MutexLock lock(mutex_);
        for (auto& [id, deletion] : deferred_) {
            if (deletion.due > now) continue;
            deletion.due = Time::max();
            overdue.emplace(id, deletion);
        }
    }
    for (const auto& [id, deletion] : overdue) {
        Order order;
        order.caller = deletion.as->caller();
        // The client has had its reply. The copy of `deletion` keeps the caller valid.
        order.done = [deletion = deletion, log, decided](const Result<ChangeEffect>& effect) {
            if (!effect && effect.error().code != Errno::NotFound) {
                log->error("cannot complete the deletion of an open file: {}: {}; delete it again",
                           deletion.name, to_string(effect.error().code));
            }
            decided();
        };
        delete_unless_changed(std::move(order), id, deletion);
    }
}

void SillyRenames::delete_unless_changed(Order order, FileId id, const Deletion& deletion) {
    order.done = [this, id, done = std::move(order.done)](Result<ChangeEffect> effect) {
        {
            const MutexLock lock(mutex_);
            deferred_.erase(id);
            decided_.notify_all();
        }
        done(std::move(effect));
    };
    const auto current = files_.lookup(order.caller, deletion.directory, deletion.name);
    if (!current || current->id != id || current->version != deletion.version) {
        return order.done(ChangeEffect{});
    }
    files_.remove(std::move(order), deletion.directory, deletion.name, FileKind::File, id);
}

}  // namespace cfsgate::gateway::nfs
