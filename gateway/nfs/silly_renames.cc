// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/silly_renames.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "store/base/numbers.h"
#include "store/model/path.h"

namespace cfsgate::gateway::nfs {
namespace {

/// A client that crashes never removes its silly names, so the oldest file makes room.
constexpr std::size_t kSillyFilesMax = 1024;
constexpr std::chrono::seconds kSaveTimeMax{60};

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
    return FileId(parse_number(name.substr(0, kIdDigits), 16).value_or(0));
}

Result<bool> SillyRenames::is_being_saved(const Caller& caller, const std::string& client,
                                          FileId directory, const std::string& name) const {
    bool found = false;
    CFSGATE_TRY(files_.readdir(caller, directory, 0, Listing::NamesOnly, [&](const auto& entry) {
        const std::string_view stem = entry.name.substr(0, entry.name.rfind(".tmp."));
        if (is_temporary_name(entry.name) ? stem != name : entry.name != name + ".new") return true;
        const RecentCreates::Create create = creates_.find(entry.id);
        found = create.address == client && files_.now() <= create.time + kSaveTimeMax.count();
        return !found;
    }));
    return found;
}

void SillyRenames::hold(Order order, const std::string& client, FileId directory,
                        const std::string& name, FileId id) {
    const auto granted = files_.granted(order.caller, id);
    if (!granted || (*granted & W_OK) == 0) {
        // Fails with the error that deleting the file has.
        return files_.remove(std::move(order), directory, name, FileKind::File, id);
    }
    const auto file = files_.open(order.caller, id, {.read = true});
    const auto is_saved = is_being_saved(order.caller, client, directory, name);
    if (!file || !is_saved)
        return order.done(tl::unexpected(file ? is_saved.error() : file.error()));
    {
        const MutexLock lock(mutex_);
        if (held_.size() >= kSillyFilesMax) {
            held_.erase(
                std::ranges::min_element(held_, {}, [](auto& one) { return one.second.since; }));
        }
        held_[id] = {*file, client, std::chrono::steady_clock::now()};
    }
    if (*is_saved) return order.done(ChangeEffect{});
    order.done = [this, id, done = std::move(order.done)](Result<ChangeEffect> effect) {
        if (!effect) {
            const MutexLock lock(mutex_);
            held_.erase(id);
        }
        done(std::move(effect));
    };
    files_.remove(std::move(order), directory, name, FileKind::File, id);
}

bool SillyRenames::release(const Caller& caller, FileId id) {
    if (!files_.may_change(caller)) return false;
    if (const MutexLock lock(mutex_); held_.erase(id) == 0) return false;
    if (const auto place = files_.place_of(caller, id)) {
        log_->warn(
            "kept an open file beside an unfinished save: {} (NFS client {}); if you deleted it, "
            "delete it again",
            place->name, caller.host);
    }
    return true;
}

std::optional<std::string> SillyRenames::holder_of(FileId id) const {
    const MutexLock lock(mutex_);
    const auto found = held_.find(id);
    return found == held_.end() ? std::nullopt : std::optional(found->second.client);
}

}  // namespace cfsgate::gateway::nfs
