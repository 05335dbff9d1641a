// SPDX-License-Identifier: Apache-2.0
// A façade over a store, and callers who wait for their answers.
#pragma once

#include <future>
#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "gateway/file_system/file_system.h"
#include "tests/support/store_directory.h"
#include "tests/unit/gateway/file_system/fake_sequencer.h"
#include "tests/unit/gateway/file_system/www_data.h"

namespace cfsgate::gateway {

inline constexpr OpenMode kReadWrite{true, true};

class FileSystemTest : public testing::Test {
protected:
    FileSystemTest() {
        options.node_name = "node1";
        options.www_data = kWwwData;
        options.start_time = 1700000000;
        options.clock = [this] { return directory.now.load(); };
        start();
    }
    void start() {
        files.reset();
        sequencer = replication::make_local_sequencer(*store, options.clock);
        files = std::make_unique<FileSystem>(*store, *sequencer, options, null_logger());
    }

    void start_durable() {
        directory.options.durability = store::Durability::Durable;
        files.reset();
        sequencer.reset();
        store.reset();
        store = directory.open();
        start();
    }

    void start_with_fake() {
        files.reset();
        files = std::make_unique<FileSystem>(*store, fake, options, null_logger());
    }

    /// Runs a change and waits for its answer.
    template <class T, class Change>
    static Result<T> wait_for(const Change& change) {
        std::promise<Result<T>> answer;
        change([&](Result<T> result) { answer.set_value(std::move(result)); });
        return answer.get_future().get();
    }
    template <class T>
    static Errno code_of(const Result<T>& result) {
        return result ? Errno::TryAgain : result.error().code;  // TryAgain: no error
    }
    static constexpr Errno kOk = Errno::TryAgain;

    /// As the mount orders its changes.
    template <class Change>
    Result<ChangeEffect> order(const Change& change) {
        return wait_for<ChangeEffect>([&](auto done) { change(order_with(done)); });
    }
    Order order_with(FileSystem::Done<ChangeEffect> done) const {
        return {.caller = who,
                .done = std::move(done),
                .report = Report::Entry,
                .waits = Waits::Limited};
    }
    static Result<Attributes> entry_of(const Result<ChangeEffect>& effect) {
        if (!effect) return tl::unexpected(effect.error());
        return effect->entry.value();
    }
    static Status status_of(const Result<ChangeEffect>& effect) {
        if (!effect) return tl::unexpected(effect.error());
        return {};
    }

    Result<ChangeEffect> create(FileId parent, const std::string& name, bool exclusive = true,
                                OpenMode mode = kReadWrite) {
        return order([&](Order wanted) {
            files->create(std::move(wanted), parent, name, {.exclusive = exclusive, .open = mode});
        });
    }
    Result<Attributes> mkdir(FileId parent, const std::string& name) {
        return entry_of(
            order([&](Order wanted) { files->make_directory(std::move(wanted), parent, name); }));
    }
    Status remove(FileId parent, const std::string& name, FileKind kind) {
        return status_of(
            order([&](Order wanted) { files->remove(std::move(wanted), parent, name, kind); }));
    }
    Status unlink(FileId parent, const std::string& name) {
        return remove(parent, name, FileKind::File);
    }
    Status rmdir(FileId parent, const std::string& name) {
        return remove(parent, name, FileKind::Directory);
    }
    Result<FileId> rename(FileId parent, const std::string& name, FileId to,
                          const std::string& new_name) {
        const auto renamed = order(
            [&](Order wanted) { files->rename(std::move(wanted), parent, name, to, new_name); });
        if (!renamed) return tl::unexpected(renamed.error());
        return renamed->id;
    }
    Result<std::uint32_t> write(OpenFile& file, std::uint64_t offset, const std::string& data,
                                WriteMode mode = {}) {
        return wait_for<std::uint32_t>(
            [&](auto done) { files->write(file, offset, data, mode, done); });
    }
    Result<Attributes> set(FileId id, const NewAttributes& wanted) {
        return entry_of(
            order([&](Order order) { files->set_attributes(std::move(order), id, wanted); }));
    }
    Result<Attributes> truncate(FileId id, std::uint64_t size) {
        NewAttributes wanted;
        wanted.size = size;
        return set(id, wanted);
    }
    Result<Attributes> truncate(OpenFile& file, std::uint64_t size) {
        return wait_for<Attributes>([&](auto done) { files->truncate(file, size, done); });
    }
    Result<Attributes> set_mtime(FileId id, std::int64_t seconds) {
        NewAttributes wanted;
        wanted.mtime = seconds;
        return set(id, wanted);
    }
    Status chmod(const Caller& caller, FileId id, std::uint32_t mode) {
        NewAttributes wanted;
        wanted.mode = mode;
        return files->may_set_mode(caller, id, wanted);
    }
    Status chown(const Caller& caller, FileId id, uid_t uid, gid_t gid) {
        NewAttributes wanted;
        wanted.uid = uid;
        wanted.gid = gid;
        return files->may_set_mode(caller, id, wanted);
    }
    FileId make_directory(FileId parent, const std::string& name) {
        return test::take(mkdir(parent, name)).id;
    }
    FileId make_file(FileId parent, const std::string& name, const std::string& content = {}) {
        auto created = test::take(create(parent, name));
        if (!content.empty()) test::take(write(*created.file, 0, content));
        return created.entry->id;
    }
    std::string content(FileId id) {
        return test::take(
            files->read(*test::take(files->open(root, id, {true, false})), 0, 2 << 20));
    }
    FileId id_of(const std::string& path) const { return test::take(files->resolve(path)); }
    std::string checksum() const { return test::checksum_of(*store); }

    const Caller root;
    const Caller www_data{33, kWwwData, 0, nullptr};
    const Caller other{1000, 1000, 0, nullptr};
    Caller who;
    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    FileSystemOptions options;
    FakeSequencer fake;
    std::unique_ptr<replication::Sequencer> sequencer;
    std::unique_ptr<FileSystem> files;
};

}  // namespace cfsgate::gateway
