// SPDX-License-Identifier: Apache-2.0
// The store against a model of plain maps, over every kind of restart.
#include <cerrno>
#include <cstdio>
#include <map>

#include <gtest/gtest.h>

#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/store.h"
#include "tests/support/prng.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {
namespace {

using test::take;

// --- The model ---

/// The rules of the operations, written down a second time in the plainest form.
class Model {
public:
    Model() {
        Entry root;
        root.inode.type = EntryType::Directory;
        root.inode.version = Version(1);
        entries_[0] = root;
    }

    int apply(const Operation& operation, const Stamp& stamp) {
        stamp_ = stamp;
        return std::visit([this](const auto& op) { return run(op); }, operation);
    }

    /// The guest list of a daemon that starts with this tree.
    void restart() {
        guests_.clear();
        list_version_ = find(0, "nodes") != nullptr ? 1 : 0;
        guest_version_ = 0;
        for (const auto& [number, entry] : entries_) {
            const std::string path = path_of(number);
            const auto guest = parse_guest_path(path);
            if (guest && !entry.inode.is_directory()) add_guest(*guest);
        }
        if (list_version_ != 0) list_version_ = 1;
    }

    const std::map<std::uint64_t, Entry>& entries() const { return entries_; }
    std::uint64_t version() const { return entries_.at(0).inode.version.value(); }
    const std::map<std::uint32_t, RegisteredGuest>& guests() const { return guests_; }
    std::uint32_t list_version() const { return list_version_; }

    Index index() const {
        Index index;
        const Inode& root = entries_.at(0).inode;
        index.head = {root.version, root.writer, root.mtime};
        for (const auto& [number, entry] : entries_) {
            index.entries.push_back(
                {InodeNumber(number), index_digest(entry.inode, entry.content)});
        }
        index.last_inode = index.entries.back().inode;
        return index;
    }
    Digest tree_checksum() const {
        Sha256 sum;
        for (const auto& [number, entry] : entries_) {
            add_to_tree_checksum(sum, entry.inode, entry.content);
        }
        return sum.finish();
    }
    std::string path_of(std::uint64_t number) const {
        std::string path;
        for (; number != 0; number = entries_.at(number).inode.parent.value()) {
            const std::string& name = entries_.at(number).inode.name;
            path = path.empty() ? name : name + "/" + path;
        }
        return path;
    }

private:
    Entry* find(std::uint64_t parent, std::string_view name) {
        for (auto& [number, entry] : entries_) {
            if (number != 0 && entry.inode.parent.value() == parent && entry.inode.name == name) {
                return &entry;
            }
        }
        return nullptr;
    }
    Entry* resolve(std::string_view path) {
        Entry* at = &entries_.at(0);
        for (const auto component : path_components(path)) {
            at = find(at->inode.number.value(), component);
            if (at == nullptr) return nullptr;
        }
        return at;
    }
    bool has_children(const Entry& entry) const {
        for (const auto& [number, other] : entries_) {
            if (number != 0 && other.inode.parent == entry.inode.number) return true;
        }
        return false;
    }
    static std::string name_of(std::string_view path) { return std::string(split_path(path).name); }
    /// 0, or why nothing can be at `path`.
    int check_parent(std::string_view path) {
        const Entry* parent = resolve(split_path(path).directory);
        if (parent == nullptr) return -ENOENT;
        return parent->inode.is_directory() ? 0 : -ENOTDIR;
    }
    int check_place(std::string_view path) {
        if (const int result = check_parent(path)) return result;
        const std::string name = name_of(path);
        return name.empty() || name == "." || name == ".." ? -EACCES : 0;
    }
    bool is_taken(std::string_view path) const {
        const auto guest = parse_guest_path(path);
        if (!guest) return false;
        const auto known = guests_.find(guest->vmid);
        return known != guests_.end() &&
               (known->second.node != guest->node || known->second.type != guest->type);
    }
    void add_guest(const GuestPath& path) {
        guests_[path.vmid] = {std::string(path.node), path.type, ++guest_version_};
        ++list_version_;
    }
    void register_guest(std::string_view path) {
        if (const auto guest = parse_guest_path(path)) add_guest(*guest);
    }
    void drop_guest(std::string_view path) {
        if (const auto guest = parse_guest_path(path)) {
            guests_.erase(guest->vmid);
            ++list_version_;
        }
    }
    Version bump(std::uint32_t time) {
        Inode& root = entries_.at(0).inode;
        root.version = Version(root.version.value() + 1);
        stamp(root, time);
        return root.version;
    }
    void stamp(Inode& inode, std::uint32_t time) const {
        inode.version = entries_.at(0).inode.version;
        inode.writer = stamp_.node;
        inode.mtime = time;
    }
    int add(std::string_view path, EntryType type) {
        Entry entry;
        entry.inode.parent = resolve(split_path(path).directory)->inode.number;
        entry.inode.number = InodeNumber(bump(stamp_.time).value());
        entry.inode.type = type;
        entry.inode.name = name_of(path);
        stamp(entry.inode, stamp_.time);
        entries_[entry.inode.number.value()] = entry;
        return 0;
    }

    int run(const CreateFile& op) {
        if (const int result = check_place(op.path)) return result;
        if (is_taken(op.path)) return -EEXIST;
        if (const Entry* entry = resolve(op.path)) {
            return entry->inode.is_directory() ? -ENOTDIR : -EEXIST;
        }
        add(op.path, EntryType::File);
        register_guest(op.path);
        return 0;
    }
    int run(const MakeDirectory& op) {
        if (const int result = check_place(op.path)) return result;
        if (resolve(op.path) != nullptr) return -EEXIST;
        return add(op.path, EntryType::Directory);
    }
    int run(const WriteFile& op) {
        const std::size_t end = op.offset + op.data.size();
        if (end > 1048576) return -EFBIG;
        if (const int result = check_place(op.path)) return result;
        if (is_taken(op.path)) return -EEXIST;
        Entry* entry = resolve(op.path);
        if (entry == nullptr) return -ENOENT;
        if (entry->inode.is_directory()) return -ENOTDIR;
        bump(stamp_.time);
        stamp(entry->inode, stamp_.time);
        std::string& content = entry->content;
        if (content.size() < end || op.truncate) content.resize(end, '\0');
        for (std::size_t i = 0; i < op.data.size(); ++i) content[op.offset + i] = op.data[i];
        entry->inode.size = static_cast<std::uint32_t>(content.size());
        register_guest(op.path);
        return static_cast<int>(op.data.size());
    }
    int run(const Delete& op) {
        if (op.path.empty()) return -EINVAL;
        const Entry* entry = resolve(op.path);
        if (entry == nullptr) return -ENOENT;
        if (entry->inode.number == kRootInode) return -EACCES;
        if (has_children(*entry)) return -ENOTEMPTY;
        if (!entry->inode.is_directory()) drop_guest(op.path);
        entries_.erase(entry->inode.number.value());
        bump(stamp_.time);
        return 0;
    }
    int run(const Rename& op) {
        if (op.path.empty() || op.target.empty()) return -EINVAL;
        Entry* source = resolve(op.path);
        if (source == nullptr) return -ENOENT;
        if (source->inode.number == kRootInode) return -EACCES;
        const bool is_directory = source->inode.is_directory();
        const auto from = parse_guest_path(op.path);
        const auto to = parse_guest_path(op.target);
        const bool same_vmid = from && to && from->vmid == to->vmid;
        if (!is_directory && is_taken(op.target) && !same_vmid) return -EEXIST;
        if (is_directory && op.path.starts_with("priv/lock/")) return -EACCES;
        const Entry* target = resolve(op.target);
        if (target == source) return 0;
        if (target == nullptr) {
            if (const int result = check_place(op.target)) return result;
        }
        if (has_children(*source)) return -ENOTEMPTY;
        if (target != nullptr) {
            if (target->inode.number == kRootInode) return -EACCES;
            if (has_children(*target)) return -ENOTEMPTY;
        }
        const InodeNumber directory = resolve(split_path(op.target).directory)->inode.number;
        if (directory == source->inode.number) return -EINVAL;
        bump(stamp_.time);
        if (target != nullptr) entries_.erase(target->inode.number.value());
        source->inode.parent = directory;
        source->inode.name = name_of(op.target);
        stamp(source->inode, stamp_.time);
        if (!is_directory) {
            drop_guest(op.path);
            register_guest(op.target);
        }
        return 0;
    }
    int run(const SetMtime& op) {
        if (const int result = check_place(op.path)) return result;
        Entry* entry = resolve(op.path);
        if (entry == nullptr) return -ENOENT;
        const bool is_lock =
            entry->inode.is_directory() && split_path(op.path).directory == "priv/lock";
        if (is_lock && (op.mtime < entry->inode.mtime || stamp_.node != entry->inode.writer)) {
            return -EACCES;
        }
        bump(op.mtime);
        stamp(entry->inode, op.mtime);
        return 0;
    }
    int run(const Unlock& op) {
        const Entry* entry = resolve(op.path);
        const bool fits = entry != nullptr && entry->inode.is_directory() &&
                          op.path.starts_with("priv/lock/") &&
                          entry_checksum(entry->inode, {}) == op.checksum;
        return fits ? run(Delete{op.path}) : 0;
    }

    std::map<std::uint64_t, Entry> entries_;
    std::map<std::uint32_t, RegisteredGuest> guests_;
    std::uint32_t list_version_ = 0;
    std::uint32_t guest_version_ = 0;
    Stamp stamp_;
};

/// Operations that often meet: few names, and those that have rules of their own.
class Choice {
public:
    Choice(test::Prng& prng, const Model& model) : prng_(prng), model_(model) {}

    Operation operation() {
        switch (prng_.below(12)) {
            case 0:
            case 1: return CreateFile{path()};
            case 2:
            case 3: return MakeDirectory{path()};
            case 4:
            case 5:
            case 6: return write();
            case 7: return Delete{path()};
            case 8:
            case 9: return Rename{path(), path()};
            case 10:
                return SetMtime{path(), static_cast<std::uint32_t>(prng_.below(2) * 1800000000)};
            default: return unlock();
        }
    }

private:
    std::string path() {
        static const std::vector<std::string> names = {"a",
                                                       "b",
                                                       "nodes",
                                                       "nodes/n1",
                                                       "nodes/n2",
                                                       "nodes/n1/lxc",
                                                       "nodes/n2/lxc",
                                                       "nodes/n1/qemu-server",
                                                       "priv",
                                                       "priv/lock",
                                                       "priv/lock/l",
                                                       "priv/lock/m",
                                                       "nodes/n1/lxc/100.conf",
                                                       "nodes/n2/lxc/100.conf",
                                                       "nodes/n1/qemu-server/100.conf",
                                                       "nodes/n1/lxc/101.conf",
                                                       "nodes/n2/lxc/101.conf",
                                                       "user.cfg",
                                                       std::string(255, 'x'),
                                                       std::string(600, 'y'),
                                                       std::string(600, 'y') + "z"};
        static const std::vector<std::string> odd = {"",     "/",   ".",   "..",
                                                     "a/..", "a/.", "b//", "missing/x"};
        if (prng_.one_in(20)) return prng_.pick(odd);
        if (prng_.one_in(2)) return prng_.pick(names);
        if (prng_.one_in(2)) return existing();
        // Compilers evaluate arguments in different orders.
        const std::string name = prng_.pick(names);
        return join_path(existing(), name);
    }
    std::string existing() {
        auto at = model_.entries().begin();
        std::advance(at, static_cast<std::ptrdiff_t>(prng_.below(model_.entries().size())));
        return model_.path_of(at->first);
    }
    WriteFile write() {
        static const std::vector<std::size_t> sizes = {0,    1,    10,   100,  1023,
                                                       1024, 1025, 5000, 40000};
        WriteFile op{prng_.one_in(3) ? path() : existing(), {}, 0, prng_.one_in(2)};
        if (!prng_.one_in(4)) {
            const auto letter = static_cast<char>('a' + prng_.below(26));
            op.data.assign(prng_.pick(sizes), letter);
        }
        if (prng_.one_in(2)) op.offset = static_cast<std::uint32_t>(prng_.pick(sizes));
        if (prng_.one_in(50)) op.offset = limits::kFileBytesMax;
        return op;
    }
    Unlock unlock() {
        Unlock op{path(), {}};
        for (const auto& [number, entry] : model_.entries()) {
            if (number == 0 || !prng_.one_in(3)) continue;
            op = {model_.path_of(number), entry_checksum(entry.inode, {})};
        }
        return op;
    }

    test::Prng& prng_;
    const Model& model_;
};

void expect_same(const Store& store, const Model& model) {
    const auto view = take(store.read());
    std::uint64_t bytes = 0;
    auto expected = model.entries().begin();
    take(view->for_each([&](const Inode& inode, std::string_view content) -> Status {
        if (expected == model.entries().end()) return fail(Errno::Corrupt, "more entries");
        EXPECT_EQ(inode, expected->second.inode);
        EXPECT_EQ(content, expected->second.content) << inode.name;
        bytes += inode.size;
        ++expected;
        return {};
    }));
    EXPECT_EQ(expected, model.entries().end());
    EXPECT_EQ(view->usage().entries, model.entries().size());
    EXPECT_EQ(view->usage().content_bytes, bytes);
    for (const auto& [number, entry] : model.entries()) {
        EXPECT_EQ(take(view->resolve(model.path_of(number))).value(), number);
        EXPECT_EQ(take(view->path_of(InodeNumber(number))), model.path_of(number));
    }
    EXPECT_EQ(take(store.index()), model.index());
    EXPECT_EQ(take(store.tree_checksum()), model.tree_checksum());
    const auto listing = store.guests().list();
    EXPECT_EQ(listing.version, model.list_version());
    ASSERT_EQ(listing.guests.size(), model.guests().size());
    for (const auto& [vmid, guest] : model.guests()) {
        EXPECT_EQ(listing.guests.at(vmid).node, guest.node);
        EXPECT_EQ(listing.guests.at(vmid).type, guest.type);
        EXPECT_EQ(listing.guests.at(vmid).version, guest.version);
    }
    EXPECT_TRUE(take(check_tree(*view)).findings.empty());
}

class StoreModelTest : public testing::TestWithParam<std::uint64_t> {
protected:
    StoreModelTest() {
        // Small enough that segments and snapshots come and go all the time.
        directory.options.segment_bytes = 16ULL << 10;
        directory.options.snapshot_after_bytes = 48ULL << 10;
        directory.options.journal_keep_bytes = 64ULL << 10;
        directory.options.boot_id = system_boot_id;
    }

    void restart() {
        const std::size_t how = prng.below(3);
        SCOPED_TRACE(how);
        if (how == 0) take(store->close());
        store.reset();
        EXPECT_EQ(directory.findings(), "");
        if (how == 2) directory.pretend_power_cut();
        auto opened = directory.try_open();
        ASSERT_TRUE(opened) << opened.error().detail;
        store = std::move(*opened);
        const StartKind kinds[] = {StartKind::Clean, StartKind::Resumed, StartKind::Rebuilt};
        EXPECT_EQ(store->start_kind(), kinds[how]);
        model.restart();
    }
    /// Up to five operations in one batch.
    void run_batch() {
        const std::size_t operations = prng.one_in(3) ? 1 + prng.below(5) : 1;
        const auto batch = take(store->begin());
        for (std::size_t i = 0; i < operations; ++i) {
            const Operation operation = Choice(prng, model).operation();
            const Stamp stamp{NodeId(static_cast<std::uint32_t>(prng.below(3))),
                              static_cast<std::uint32_t>(1700000000 + prng.below(10))};
            const Applied applied = batch->apply(operation, stamp);
            ASSERT_FALSE(applied.broken);
            ASSERT_EQ(applied.wire_result(), model.apply(operation, stamp)) << operation.index();
            ASSERT_EQ(applied.version.value(), model.version());
        }
        take(batch->commit());
    }

    test::Prng prng{GetParam()};
    test::StoreDirectory directory;
    Model model;
    std::unique_ptr<Store> store;
};

TEST_P(StoreModelTest, SameAsTheModelOverAllRestarts) {
    std::printf("seed %llu\n", static_cast<unsigned long long>(GetParam()));
    store = directory.open();
    for (int step = 0; step < 400 && !HasFailure(); ++step) {
        SCOPED_TRACE("step " + std::to_string(step));
        run_batch();
        expect_same(*store, model);
        if (prng.one_in(25)) {
            restart();
            if (HasFatalFailure()) return;
            expect_same(*store, model);
        }
        if (prng.one_in(60)) take(store->past().write_snapshot());
    }
    EXPECT_GT(store->journal_status().appended.value(), 100U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, StoreModelTest, testing::Values(1, 2, 3, 4, 5));

}  // namespace
}  // namespace cfsgate::store
