// SPDX-License-Identifier: Apache-2.0
// The record is the file's first line: FORMAT FILE-SYSTEM HIGHEST [FIRST LAST]...
#include "gateway/file_system/reused_numbers.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <system_error>
#include <utility>

#include "store/base/files.h"

namespace cfsgate::gateway {
namespace {

constexpr int kGenerationsFormat = 1;

bool can_be_reused(FileId id) { return id != kRootId && id.value() < kVirtualIdBase; }

}  // namespace

bool ReusedNumbers::Reuse::contains(std::uint64_t number) const {
    const auto range = std::ranges::lower_bound(ranges, number, {}, &Range::last);
    return range != ranges.end() && range->first <= number;
}

ReusedNumbers::ReusedNumbers(const store::Store& store, std::string path, Logger log)
    : store_(store),
      path_(std::move(path)),
      file_system_(store.file_system_id()),
      log_(std::move(log)) {
    if (path_.empty()) return;
    const auto view = store_.read();
    const MutexLock lock(mutex_);
    load(view ? (*view)->head().version : Version());
}

Sequence ReusedNumbers::now() const {
    if (last_reuse_ == 0) return {};
    const auto view = store_.read();
    return view ? (*view)->journal() : Sequence();
}

bool ReusedNumbers::is_reused(FileId id, Sequence as_of, Sequence upto) const {
    if (last_reuse_ <= as_of.value()) return false;
    const MutexLock lock(mutex_);
    return is_reused_locked(id, as_of, upto);
}

bool ReusedNumbers::is_reused_locked(FileId id, Sequence as_of, Sequence upto) const {
    return id != kRootId && !to_virtual(id) && std::ranges::any_of(reuses_, [&](const Reuse& one) {
               return as_of < one.at && one.at <= upto && one.contains(to_inode(id).value());
           });
}

std::uint64_t ReusedNumbers::generation_of(FileId id) const {
    const MutexLock lock(mutex_);
    return generation_locked(id);
}

std::uint64_t ReusedNumbers::generation_locked(FileId id) const {
    if (!can_be_reused(id)) return 0;
    return static_cast<std::uint64_t>(std::ranges::count_if(reuses_, [id](const Reuse& one) {
        return id.value() <= one.issued && one.contains(id.value());
    }));
}

std::optional<std::uint64_t> ReusedNumbers::issue(FileId id, Sequence as_of) {
    const MutexLock lock(mutex_);
    if (is_reused_locked(id, as_of, Sequence(UINT64_MAX))) return {};
    if (can_be_reused(id) && id.value() > highest_issued_) {
        highest_issued_ = id.value();
        save();
    }
    return generation_locked(id);
}

void ReusedNumbers::record(const store::ImminentTakeover& takeover) {
    using Kind = store::Change::Kind;
    std::vector<Range> found;
    if (takeover.theirs < takeover.ours)
        found.push_back({takeover.theirs.value() + 1, takeover.ours.value()});
    for (const store::Change& change : takeover.changes) {
        const std::uint64_t number = change.inode.value();
        if ((change.kind == Kind::Created && number <= takeover.ours.value()) ||
            (change.kind == Kind::Moved && change.is_displaced)) {
            found.push_back({number, number});
        }
    }
    if (found.empty()) return;
    std::ranges::sort(found, {}, &Range::first);
    std::vector<Range> ranges;
    for (const Range& range : found) {
        if (ranges.empty() || range.first > ranges.back().last + 1) ranges.push_back(range);
        ranges.back().last = std::max(ranges.back().last, range.last);
    }
    const MutexLock lock(mutex_);
    reuses_.push_back({takeover.sequence, highest_issued_, std::move(ranges)});
    last_reuse_ = std::max(last_reuse_.load(), takeover.sequence.value());
    if (reuses_.back().ranges.front().first <= highest_issued_) save();
}

void ReusedNumbers::load(Version version) {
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
    if (!store_.is_own_file_system_id(file_system)) return;
    for (Range range; line >> range.first >> range.last;) {
        if (range.last < range.first) continue;
        if (reuses_.empty() || range.first <= reuses_.back().ranges.back().last)
            reuses_.push_back({Sequence(), UINT64_MAX, {}});
        reuses_.back().ranges.push_back(range);
    }
    highest_issued_ = std::min(highest, version.value());
    if (highest == highest_issued_) return;
    log_->info("store rolled back: NFS handles of files created after version {} are stale",
               highest_issued_);
    reuses_.push_back({Sequence(), UINT64_MAX, {{highest_issued_ + 1, highest}}});
    save();
}

void ReusedNumbers::save() {
    if (path_.empty()) return;
    std::ostringstream line;
    line << kGenerationsFormat << ' ' << file_system_ << ' ' << highest_issued_;
    for (const Reuse& reuse : reuses_) {
        for (const Range& range : reuse.ranges) {
            if (range.first > reuse.issued) break;
            line << ' ' << range.first << ' ' << std::min(range.last, reuse.issued);
        }
    }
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

}  // namespace cfsgate::gateway
