// SPDX-License-Identifier: Apache-2.0
#include "store/live/live_tree.h"

#include <cerrno>
#include <cstdio>
#include <utility>

#include "store/files/layout.h"
#include "store/model/tree_shape.h"
#include "store/tree/scan.h"

namespace cfsgate::store {

LiveTree::LiveTree(const StoreOptions& options, Logger log)
    : options_(options),
      file_(options.directory + "/" + kTreeFileName),
      log_(std::move(log)),
      watch_(options.keeper),
      leases_(options.boot_clock),
      digests_([this] { return read(); }) {}

Status LiveTree::open(const std::string& file, bool alone) {
    environment_.reset();  // LMDB must not have a file open twice
    environment_ = CFSGATE_TRY(
        lmdb::Environment::open({.file = file, .map_bytes = options_.map_bytes, .alone = alone}));
    return {};
}

Status LiveTree::begin_watch(bool has_file, std::function<void(const std::string&)> on_damage) {
    environment_->observe_damage([this, on_damage = std::move(on_damage)](const std::string& what) {
        if (watch_.suspect()) on_damage(what);
    });
    return has_file ? watch_.begin(file_) : Status();
}

Result<std::unique_ptr<TreeReader>> LiveTree::read() const {
    return TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(*environment_)));
}

Result<std::unique_ptr<TreeWriter>> LiveTree::write() {
    CFSGATE_TRY(environment_->checkpoint());
    return TreeWriter::make(CFSGATE_TRY(lmdb::Transaction::write(*environment_)));
}

Result<std::unique_ptr<TreeWriter>> LiveTree::write_small() {
    if (options_.checkpoint_after.count() == 0) return write();
    if (!environment_->memory_has_room()) {
        CFSGATE_TRY(environment_->checkpoint());
        if (!environment_->memory_has_room()) return write();
    }
    return TreeWriter::make(CFSGATE_TRY(lmdb::Transaction::write_to_memory(*environment_)));
}

Status LiveTree::learn_guests() {
    const auto view = CFSGATE_TRY(read());
    if (!view->lookup(kRootInode, "nodes") && guests_.list().guests.empty()) return {};
    for (const auto& guest : guests_.rebuild(CFSGATE_TRY(find_guests(*view)))) {
        log_->error(
            "duplicate VMID {}: the configuration on node {} is omitted from the guest list; "
            "remove one of the two",
            guest.vmid, guest.node);
    }
    return {};
}

Status LiveTree::learn() {
    CFSGATE_TRY(learn_guests());
    counters_.count_all();
    leases_.rebuild(CFSGATE_TRY(find_locks(*CFSGATE_TRY(read()))));
    return {};
}

Status LiveTree::replace(const std::string& file) {
    if (std::rename(file.c_str(), file_.c_str()) != 0) return fail_posix(errno, file_);
    CFSGATE_TRY(environment_->change_file(file_));
    digests_.forget();
    CFSGATE_TRY(learn());
    return watch_.begin(file_);
}

Status LiveTree::read_whole() const {
    const auto tree = CFSGATE_TRY(read());
    TreeShape shape;
    std::uint64_t entries = 0;
    CFSGATE_TRY(tree->for_each([&](const Inode& inode, std::string_view) -> Status {
        shape.add(inode);
        ++entries;
        if (inode.is_directory()) {
            CFSGATE_TRY(tree->names_version(inode.number));
            CFSGATE_TRY(tree->headers(inode.number, kRootInode, [](const Inode&) { return true; }));
        }
        if (inode.number == kRootInode) return {};
        const auto found = tree->lookup(inode.parent, inode.name);
        if (found && *found == inode.number) return {};
        return fail(Errno::Corrupt, "inode " + std::to_string(inode.number.value()) +
                                        ": not listed in its parent directory");
    }));
    if (entries != tree->usage().entries) {
        return fail(Errno::Corrupt, "found " + std::to_string(entries) + " entries, expected " +
                                        std::to_string(tree->usage().entries));
    }
    return shape.check();
}

}  // namespace cfsgate::store
