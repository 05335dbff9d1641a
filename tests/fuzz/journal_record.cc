// SPDX-License-Identifier: Apache-2.0
// One journal record's payload, both kinds. What decodes encodes to the same bytes, and is applied
// or refused without harm to the tree, in LMDB and in memory alike.
#include <sys/mman.h>

#include <cstdint>
#include <memory>
#include <string>

#include "store/change/record.h"
#include "store/change/replay.h"
#include "store/files/file_io.h"
#include "store/rescue/checker.h"
#include "store/tree/memory_tree.h"
#include "store/tree/tables.h"
#include "tests/fuzz/expect.h"

namespace {

using namespace cfsgate;
using namespace cfsgate::store;
using fuzz::expect;

/// d, d/f, nodes/a/lxc/100.conf
MemoryTree make_tree() {
    MemoryTree tree(TreeHead{Version(7), NodeId(), 0});
    std::uint64_t number = 1;
    const auto add = [&](std::uint64_t parent, const std::string& name, bool directory) {
        Entry entry;
        entry.inode.number = InodeNumber(++number);
        entry.inode.parent = InodeNumber(parent);
        entry.inode.version = Version(number);
        entry.inode.type = directory ? EntryType::Directory : EntryType::File;
        entry.inode.name = name;
        entry.content = directory ? "" : "content of " + name;
        entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
        tree.put(entry.inode, entry.content);
        return number;
    };
    add(add(0, "d", true), "f", false);
    add(add(add(add(0, "nodes", true), "a", true), "lxc", true), "100.conf", false);
    return tree;
}

/// The same in LMDB, in a file that is only in memory.
std::unique_ptr<lmdb::Environment> make_environment() {
    const int memory = ::memfd_create("tree", MFD_CLOEXEC);
    auto environment = lmdb::Environment::open(
                           {.file = descriptor_path(memory), .map_bytes = 1 << 30, .alone = true})
                           .value();
    const MemoryTree saved = make_tree();
    const auto tree =
        TreeWriter::make_new(lmdb::Transaction::write(*environment).value(), {1, 1}, saved.head())
            .value();
    for (const auto& [number, entry] : saved.nodes())
        expect(tree->add(entry.inode, *entry.content).has_value(), "an entry");
    expect(tree->commit().has_value(), "a tree to apply to");
    return environment;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string bytes(reinterpret_cast<const char*>(data), size);
    bool decoded = false;
    if (is_takeover_record(bytes)) {
        const auto record = decode_takeover_record(bytes);
        decoded = record.has_value();
        if (record) {
            const auto again = decode_takeover_record(encode_takeover_record(*record));
            expect(again && again->entries == record->entries && again->removed == record->removed,
                   "a takeover comes back");
        } else {
            expect(record.error().code == Errno::BadMessage, "a bad record is a BadMessage");
        }
    } else {
        const auto record = decode_journal_record(bytes);
        decoded = record.has_value();
        if (record) {
            const std::string once = encode_journal_record(*record);
            const auto again = decode_journal_record(once);
            expect(again && encode_journal_record(*again) == once, "a record comes back");
        } else {
            expect(record.error().code == Errno::BadMessage, "a bad record is a BadMessage");
        }
    }
    if (!decoded) return 0;
    static const auto environment = make_environment();
    const auto tree = TreeWriter::make(lmdb::Transaction::write(*environment).value());
    expect(tree.has_value(), "a transaction");
    MemoryTree in_memory = make_tree();
    const bool applies = replay_record(**tree, bytes).has_value();
    expect(replay_record(in_memory, bytes).has_value() == applies, "both trees judge alike");
    if (!applies) return 0;
    expect(compute_checksum(**tree).value() == in_memory.checksum(), "both trees change alike");
    const auto checked = check_tree_and_tables(**tree);
    expect(checked.has_value(), "what applies leaves a tree that can be read");
    // A takeover is believed when its index fits; here that may have been switched off.
    if (is_takeover_record(bytes)) return 0;
    for (const Finding& finding : checked->findings) {
        // A replay does not judge guests again, and those who make records know what a name is.
        const bool expected = finding.what.find("is configured twice") != std::string::npos ||
                              finding.what == "has an invalid name";
        expect(expected, "what applies leaves a good tree");
    }
    return 0;
}
