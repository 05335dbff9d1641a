// SPDX-License-Identifier: Apache-2.0
#include "store/history/past_tree.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "store/change/replay.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kPastMapBytes = 8ULL << 30;
constexpr const char* kFolderPrefix = "past.";
constexpr int kOpenTries = 3;

Status load_snapshot(lmdb::Environment& environment, const StoreIds& ids, const std::string& path,
                     Sequence* journal) {
    auto txn = CFSGATE_TRY(lmdb::Transaction::write(environment));
    auto tree = CFSGATE_TRY(TreeWriter::make_new(std::move(txn), ids, TreeHead{}));
    const SnapshotHeader header =
        CFSGATE_TRY(read_snapshot_file(path, [&](const Inode& inode, std::string_view content) {
            return tree->add(inode, content);
        }));
    if (header.store_id != ids.store) {
        return fail(Errno::Corrupt, path + ": belongs to another store");
    }
    tree->set_head(header.head);
    CFSGATE_TRY(tree->set_all_names_versions(header.head.version));
    tree->set_journal(header.journal);
    *journal = header.journal;
    return tree->commit();
}

}  // namespace

Status remove_leftovers(const std::string& directory) {
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kFolderPrefix))) {
        const std::string folder = directory + "/" + name;
        for (const char* file : {"/tree.mdb", "/tree.mdb-lock"}) {
            // If a file is in the place of the folder, nothing there is ours.
            if (const Status removed = remove_file(folder + file);
                !removed && removed.error().code != Errno::NotDirectory) {
                return removed;
            }
        }
        ::rmdir(folder.c_str());  // one with anything else in it is somebody else's
    }
    for (const char* prefix :
         {"new.snapshot.", "new.lost.", "new.named.", "new.journal.", "new.tree.mdb"}) {
        for (const std::string& name : CFSGATE_TRY(list_files(directory, prefix))) {
            CFSGATE_TRY(remove_file(directory + "/" + name));
        }
    }
    return {};
}

PastTree::~PastTree() {
    environment_.reset();
    if (folder_.empty()) return;
    std::error_code ignored;  // the next start tries again
    std::filesystem::remove_all(folder_, ignored);
}

Status PastTree::make_environment() {
    std::string pattern = source_.directory + "/" + kFolderPrefix + "XXXXXX";
    if (::mkdtemp(pattern.data()) == nullptr) return fail_posix(errno, pattern);
    folder_ = pattern;
    environment_ =
        CFSGATE_TRY(lmdb::Environment::open({folder_ + "/tree.mdb", kPastMapBytes, false}));
    return {};
}

Result<std::unique_ptr<PastTree>> PastTree::load(const PastSource& source,
                                                 const SnapshotFile* base) {
    std::unique_ptr<PastTree> past(new PastTree(source));
    CFSGATE_TRY(past->make_environment());
    if (base != nullptr) {
        CFSGATE_TRY(load_snapshot(*past->environment_, source.ids,
                                  source.directory + "/" + base->file, &past->at_));
        return past;
    }
    auto tree = CFSGATE_TRY(TreeWriter::make_new(
        CFSGATE_TRY(lmdb::Transaction::write(*past->environment_)), source.ids, TreeHead{}));
    CFSGATE_TRY(tree->commit());
    return past;
}

Status PastTree::advance(Sequence upto, const Watch& watch) {
    if (upto <= at_) return {};
    const auto open = [this]() -> Result<std::unique_ptr<TreeWriter>> {
        return TreeWriter::make(CFSGATE_TRY(lmdb::Transaction::write(*environment_)));
    };
    auto replay = CFSGATE_TRY(Replay::begin(open, Replay::Commits::Often));
    const auto journal = CFSGATE_TRY(JournalReader::open(source_.directory, source_.ids.store));
    CFSGATE_TRY(journal.read(at_, upto, [&](Sequence sequence, std::string_view payload) -> Status {
        const auto entry = CFSGATE_TRY(replay.add(sequence, payload));
        at_ = sequence;
        return watch ? watch(replay.tree(), sequence, payload, entry) : Status();
    }));
    CFSGATE_TRY(replay.finish());
    if (at_ == upto) return {};
    return fail(Errno::NotFound,
                "journal record " + std::to_string(at_.value() + 1) + " is no longer retained");
}

Status PastTree::move_to(const std::string& path) {
    environment_.reset();
    if (std::rename((folder_ + "/tree.mdb").c_str(), path.c_str()) == 0) return {};
    return fail_posix(errno, path);
}

Result<std::unique_ptr<TreeReader>> PastTree::read() const {
    return TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(*environment_)));
}

namespace {

Result<std::unique_ptr<PastTree>> try_past_tree(const PastSource& source, Sequence at) {
    const auto snapshots = CFSGATE_TRY(list_snapshots(source.directory));
    Error error{Errno::NotFound,
                "the history no longer contains journal record " + std::to_string(at.value())};
    for (auto base = snapshots.rbegin(); base != snapshots.rend(); ++base) {
        if (base->journal > at) continue;
        auto past = PastTree::load(source, &*base);
        if (!past) {
            error = past.error();
            if (error.code != Errno::NotFound && !is_damage(error)) break;
            continue;
        }
        CFSGATE_TRY((*past)->advance(at));
        return past;
    }
    if (error.code != Errno::NotFound && !is_damage(error)) {
        return tl::unexpected(std::move(error));
    }
    const auto journal = CFSGATE_TRY(JournalReader::open(source.directory, source.ids.store));
    if (!source.from_empty || !journal.begins_with_first_record())
        return tl::unexpected(std::move(error));
    auto past = CFSGATE_TRY(PastTree::load(source, nullptr));
    CFSGATE_TRY(past->advance(at));
    return past;
}

}  // namespace

/// A file that goes away meanwhile was pruned, or was written anew.
Result<std::unique_ptr<PastTree>> make_past_tree(const PastSource& source, Sequence at) {
    Result<std::unique_ptr<PastTree>> past = try_past_tree(source, at);
    for (int tries = 1; !past && past.error().code == Errno::NotFound && tries < kOpenTries;
         ++tries) {
        past = try_past_tree(source, at);
    }
    return past;
}

}  // namespace cfsgate::store
