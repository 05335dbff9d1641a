// SPDX-License-Identifier: Apache-2.0
// Construction and reading. Open files: file_system_open.cc. Changes: file_system_names.cc, file_system_content.cc.
#include "gateway/file_system/file_system.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "gateway/file_system/access.h"
#include "gateway/file_system/change_signal.h"
#include "gateway/file_system/deadlines.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/lock_table.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/open_quota.h"
#include "gateway/file_system/operation_times.h"
#include "gateway/file_system/orders.h"
#include "gateway/file_system/origins.h"
#include "gateway/file_system/submissions.h"
#include "gateway/file_system/virtual_files.h"
#include "replication/values/values.h"
#include "store/model/limits.h"
#include "store/model/path.h"

namespace cfsgate::gateway {
namespace {

// Cookies tell where a listing goes on: "." 1, ".." 2, virtual entries from 3; listings.h has the rest.
constexpr std::uint64_t kDotCookie = 1;
constexpr std::uint64_t kDotDotCookie = 2;
constexpr std::uint64_t kVirtualCookie = 3;
static_assert(kVirtualCookie + kVirtualEntries <= kFirstInodePosition);

}  // namespace

FileSystem::FileSystem(store::Store& store, replication::Sequencer& sequencer,
                       FileSystemOptions options, Logger log)
    : store_(store),
      sequencer_(sequencer),
      options_(std::move(options)),
      log_(std::move(log)),
      access_(std::make_unique<AccessRules>(options_.www_data, sequencer, options_.chmod_policy)),
      numbers_(std::make_shared<ReusedNumbers>(store, options_.generations_file, log_)),
      open_files_(std::make_shared<OpenFiles>()),
      quota_(std::make_shared<OpenQuota>()),
      locks_(std::make_unique<LockTable>()),
      change_signal_(std::make_unique<ChangeSignal>()),
      edit_signal_(std::make_unique<ChangeSignal>()),
      own_values_(options_.values != nullptr ? nullptr
                                             : std::make_unique<replication::Values>(
                                                   options_.node_name, "", options_.clock)),
      virtual_files_(std::make_unique<VirtualFiles>(
          store, own_values_ ? *own_values_ : *options_.values, options_)),
      entries_(
          std::make_unique<Entries>(store, *access_, *virtual_files_, *open_files_, *numbers_)),
      submissions_(std::make_unique<Submissions>(store, sequencer, *access_, *entries_, options_)),
      deadlines_(std::make_unique<Deadlines>(options_.deadline)),
      origins_(std::make_unique<Origins>()),
      times_(std::make_shared<OperationTimes>()),
      orders_(std::make_unique<Orders>(store, sequencer, *entries_, *open_files_, *deadlines_,
                                       *origins_, *times_)) {
    store_.observe_removals([this](const Inode& inode, std::string_view content,
                                   store::RemovedBy by) {
        // The parent is still there as published, and so is the path.
        const auto published = store_.read();
        const auto path = published ? (*published)->path_of(inode.number) : fail(Errno::NotFound);
        open_files_->pin(inode.number, {entries_->last_attributes(inode, path ? *path : inode.name),
                                        std::string(content), path ? *path : "",
                                        by == store::RemovedBy::StateTransfer});
    });
    store_.observe_takeovers([this](const store::ImminentTakeover& takeover) {
        numbers_->record(takeover);
        const auto is_reused = [&](FileId id) {
            return numbers_->is_reused(id, Sequence(takeover.sequence.value() - 1));
        };
        open_files_->drop_removed(is_reused);
        locks_->release_files(is_reused);
        for (const auto& sink : transfer_sinks_) sink();
    });
    sequencer_.observe_changes([this](const std::vector<store::Change>& changes) {
        open_files_->settle();
        for (const store::Change& change : changes) {
            if (change.builds_on_content) open_files_->count_edit(change.inode);
            if (change.kind != store::Change::Kind::Removed) continue;
            locks_->release_network(to_file_id(change.inode));
        }
        for (const InvalidationSink& sink : sinks_) sink(changes);
        change_signal_->raise();
        edit_signal_->raise_to(store_.configuration_changes());
    });
}

FileSystem::~FileSystem() {
    store_.observe_removals({});
    store_.observe_takeovers({});
    sequencer_.observe_changes({});
}

void FileSystem::add_invalidation_sink(InvalidationSink sink) { sinks_.push_back(std::move(sink)); }

void FileSystem::add_transfer_sink(std::function<void()> sink) {
    transfer_sinks_.push_back(std::move(sink));
}

std::string FileSystem::virtual_text(VirtualEntry entry) const {
    return virtual_files_->text(entry);
}

responses::Files FileSystem::counters() const {
    responses::Files counters = open_files_->totals();
    counters.ignored_chmods = access_->ignored_chmods();
    counters.timed_out = deadlines_->expired();
    return counters;
}

// --- Attributes ---

Result<Attributes> FileSystem::attributes(FileId id, std::optional<Sequence> as_of) const {
    auto found = entries_->attributes(id);
    if (as_of && numbers_->is_reused(id, *as_of)) return fail(Errno::StaleHandle);
    return found;
}

Result<Attributes> FileSystem::attributes(const Caller& caller, FileId id) const {
    return entries_->attributes(caller, id);
}

Result<std::string> FileSystem::readlink(FileId id) const {
    const auto entry = to_virtual(id);
    if (!entry || !kVirtualNames[static_cast<std::size_t>(*entry)].is_link) {
        return fail(Errno::Invalid);
    }
    return virtual_files_->text(*entry);
}

Result<int> FileSystem::granted(const Caller& caller, FileId id) const {
    const Attributes attributes = CFSGATE_TRY(this->attributes(caller, id));
    if (attributes.kind == FileKind::Directory && caller.restriction != nullptr) {
        const auto view = CFSGATE_TRY(store_.read());
        if (!access_->may_search(caller, CFSGATE_TRY(view->path_of(to_inode(id))))) return 0;
    }
    return access_->granted(caller, attributes);
}

Status FileSystem::may_change(const Caller& caller) const { return access_->may_change(caller); }

bool FileSystem::must_catch_up(const Caller& caller, FileId id) const {
    return !sequencer_.shows_quorum() && !to_virtual(id) && may_change(caller);
}

Result<ReadResult> FileSystem::read(const Caller& caller, FileId id, std::uint64_t offset,
                                    std::size_t count) const {
    ReadResult result;
    const auto take = [&](std::string_view content) {
        if (offset < content.size()) result.data = content.substr(offset, count);
        result.end = offset + result.data.size() >= content.size();
    };
    if (const auto entry = to_virtual(id)) {
        result.attributes = entries_->attributes(*entry);
        if (result.attributes.kind == FileKind::Symlink) return fail(Errno::Invalid);
        if (!access_->grants(caller, result.attributes.mode, R_OK)) return fail(Errno::NoAccess);
        take(virtual_files_->text(*entry));
        return result;
    }
    const auto view = CFSGATE_TRY(store_.read());
    const Inode inode = CFSGATE_TRY(entries_->living_file(caller, *view, id));
    const std::string path = CFSGATE_TRY(view->path_of(inode.number));
    result.attributes = entries_->attributes(*view, inode, path);
    if (!access_->grants(caller, result.attributes.mode, R_OK)) return fail(Errno::NoAccess);
    take(CFSGATE_TRY(view->content(inode)));
    return result;
}

Result<EntryPlace> FileSystem::place_of(const Caller& caller, FileId id) const {
    if (to_virtual(id)) return fail(Errno::NoAccess);
    const auto view = CFSGATE_TRY(store_.read());
    const Inode inode = CFSGATE_TRY(entries_->living(caller, *view, id));
    CFSGATE_TRY(entries_->may_see(caller, *view, inode));
    const Inode above = CFSGATE_TRY(view->inode(inode.parent));
    EntryPlace place;
    place.directory = CFSGATE_TRY(entries_->attributes(*view, above));
    place.name = inode.name;
    return place;
}

// --- Names ---

Result<Attributes> FileSystem::lookup(const Caller& caller, FileId parent,
                                      std::string_view name) const {
    if (name.size() > limits::kNameBytesStoredMax) return fail(Errno::NameTooLong);
    const auto view = CFSGATE_TRY(store_.read());
    const Inode directory = CFSGATE_TRY(entries_->directory(caller, *view, parent));
    CFSGATE_TRY(entries_->may_search(caller, *view, directory));
    if (name == ".") return entries_->attributes(*view, directory);
    if (caller.restriction != nullptr) {
        const std::string above = CFSGATE_TRY(view->path_of(directory.number));
        if (!access_->exports(caller, join_path(above, name))) return fail(Errno::NotFound);
    }
    if (parent == kRootId) {
        if (const auto entry = find_virtual(name)) return entries_->attributes(*entry);
    }
    const InodeNumber number = CFSGATE_TRY(view->lookup(directory.number, name));
    return entries_->attributes(*view, CFSGATE_TRY(view->inode(number)));
}

Result<FileId> FileSystem::resolve(std::string_view path) const {
    const auto components = path_components(path);
    if (components.size() == 1) {
        if (const auto entry = find_virtual(components[0])) return to_file_id(*entry);
    }
    return to_file_id(CFSGATE_TRY(CFSGATE_TRY(store_.read())->resolve(path)));
}

namespace {

/// Hands entries to a sink until it has enough.
struct Lister {
    const std::function<bool(const DirectoryEntry&)>& sink;
    std::uint64_t after;
    bool full = false;

    void offer(DirectoryEntry entry) {
        if (!full && entry.cookie > after) full = !sink(entry);
    }
};

}  // namespace

Status FileSystem::readdir(const Caller& caller, FileId directory, std::uint64_t cookie,
                           Listing listing,
                           const std::function<bool(const DirectoryEntry&)>& sink) const {
    const auto view = CFSGATE_TRY(store_.read());
    auto inode = entries_->directory(caller, *view, directory);
    if (!inode && inode.error().code == Errno::NotFound) return fail(Errno::StaleHandle);
    const Inode self = CFSGATE_TRY(std::move(inode));
    CFSGATE_TRY(entries_->may_search(caller, *view, self));
    const std::string path = CFSGATE_TRY(view->path_of(self.number));

    Lister lister{sink, cookie};
    lister.offer({directory, FileKind::Directory, ".", kDotCookie, {}});
    lister.offer({to_file_id(self.parent), FileKind::Directory, "..", kDotDotCookie, {}});
    if (directory == kRootId) {
        for (const VirtualName& row : kVirtualNames) {
            const std::uint64_t at = kVirtualCookie + static_cast<std::uint64_t>(row.entry);
            if (at <= cookie) continue;
            DirectoryEntry entry{to_file_id(row.entry),
                                 row.is_link ? FileKind::Symlink : FileKind::File,
                                 row.name,
                                 at,
                                 {}};
            if (listing == Listing::WithAttributes)
                entry.attributes = entries_->attributes(row.entry);
            lister.offer(std::move(entry));
        }
    }
    if (lister.full) return {};
    // Virtual entries hide entries of the same name.
    const auto is_shown = [&](std::string_view name) {
        if (directory == kRootId && find_virtual(name)) return false;
        return caller.restriction == nullptr || access_->exports(caller, join_path(path, name));
    };
    const AccessRules::Below below = access_->below(path);
    Status described;
    const auto offer = [&](const store::ReadView::Child& child, std::uint64_t position) {
        if (!is_shown(child.name)) return true;
        DirectoryEntry entry{
            to_file_id(child.inode), kind_of(child.type), child.name, position, {}};
        if (listing == Listing::WithAttributes) {
            const auto header = view->inode(child.inode);
            // A name without an entry does not make the others unreadable.
            if (!header && header.error().code == Errno::NotFound) return true;
            if (!header) {
                described = tl::unexpected(header.error());
                return false;
            }
            entry.attributes = entries_->attributes_with_mode(
                *view, *header, below.mode(child.name, header->is_directory()));
        }
        return sink(entry);
    };
    CFSGATE_TRY(entries_->listings().list(*view, self.number, cookie, offer));
    return described;
}

FileSystemStatistics FileSystem::statfs() const {
    FileSystemStatistics statistics;
    statistics.block_bytes = limits::kBlockBytes;
    statistics.blocks = options_.tree_bytes_max / limits::kBlockBytes;
    statistics.files = options_.entries_max;
    statistics.name_bytes_max = static_cast<std::uint32_t>(limits::kNameBytesMax);
    const auto view = store_.read();
    if (!view) return statistics;
    // A tree that peers filled beyond the limits has nothing free.
    const store::Usage usage = (*view)->usage();
    const std::uint64_t blocks = blocks_of(usage.content_bytes);
    statistics.blocks_free = statistics.blocks - std::min(statistics.blocks, blocks);
    statistics.files_free = statistics.files - std::min(statistics.files, usage.entries);
    return statistics;
}

}  // namespace cfsgate::gateway
