// SPDX-License-Identifier: Apache-2.0
// The record is the file's first line: FORMAT FILE-SYSTEM HIGHEST [FIRST LAST]...
#include "gateway/nfs/handle_generations.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <system_error>

#include "store/base/files.h"

namespace cfsgate::gateway::nfs {
namespace {

constexpr int kGenerationsFormat = 1;

}  // namespace

HandleGenerations::HandleGenerations(std::string path, const FileSystem& files, Version version,
                                     Logger log)
    : path_(std::move(path)), file_system_(files.id()), log_(std::move(log)) {
    const auto text = read_small_file(path_);
    if (!text && text.error().code == Errno::NotFound) return;
    std::istringstream line(text ? text->substr(0, text->find('\n')) : "");
    int format = 0;
    std::uint64_t file_system = 0;
    std::uint64_t highest = 0;
    if (!(line >> format >> file_system >> highest) || format != kGenerationsFormat) {
        log_->warn("cannot read {}: if the store was rolled back, renew its NFS mounts", path_);
        return;
    }
    if (file_system != file_system_ && !files.was_id(file_system)) return;
    const MutexLock lock(mutex_);
    for (std::uint64_t first = 0, last = 0; line >> first >> last;)
        rollbacks_.emplace_back(first, last);
    highest_ = std::min(highest, version.value());
    if (highest == highest_) return;
    log_->info("store rolled back: NFS handles of files created after version {} are stale",
               highest_);
    rollbacks_.emplace_back(highest_ + 1, highest);
    save();
}

std::uint64_t HandleGenerations::generation_of(FileId id) const {
    const MutexLock lock(mutex_);
    return static_cast<std::uint64_t>(std::ranges::count_if(rollbacks_, [id](const auto& range) {
        return id != kRootId && range.first <= id.value() && id.value() <= range.second;
    }));
}

void HandleGenerations::record(FileId id) {
    if (id == kRootId || id.value() >= kVirtualIdBase) return;
    const MutexLock lock(mutex_);
    if (id.value() <= highest_) return;
    highest_ = id.value();
    save();
}

void HandleGenerations::changed(const std::vector<store::Change>& changes) {
    if (std::ranges::none_of(changes, &store::Change::is_displaced)) return;
    const MutexLock lock(mutex_);
    const std::size_t known = rollbacks_.size();
    for (const store::Change& change : changes) {
        const std::uint64_t id = to_file_id(change.inode).value();
        // A tree with a lower version has yet to assign the ID of a removed entry.
        const bool may_be_reused =
            change.kind == store::Change::Kind::Moved || id > change.version.value();
        if (change.is_displaced && may_be_reused && id <= highest_) rollbacks_.emplace_back(id, id);
    }
    if (rollbacks_.size() > known) save();
}

void HandleGenerations::save() {
    std::ostringstream line;
    line << kGenerationsFormat << ' ' << file_system_ << ' ' << highest_;
    for (const auto& [first, last] : rollbacks_) line << ' ' << first << ' ' << last;
    const std::string text = line.str() + "\n";
    if (!file_.valid())
        file_ = UniqueFd(::open(path_.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (file_.valid() && ::pwrite(file_.get(), text.data(), text.size(), 0) == std::ssize(text))
        return;
    if (!std::exchange(has_failed_, true)) {
        log_->warn("cannot write {}: {}; reboot after any rollback of the store", path_,
                   std::generic_category().message(errno));
    }
}

}  // namespace cfsgate::gateway::nfs
