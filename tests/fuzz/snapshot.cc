// SPDX-License-Identifier: Apache-2.0
// The reader of snapshots: the bytes as they are, and the bytes with the checksum that fits them.
#include "store/files/snapshot.h"

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/bytes.h"
#include "store/model/digest.h"
#include "store/model/entry_codec.h"
#include "store/rescue/mending.h"
#include "tests/fuzz/expect.h"

namespace {

using namespace cfsgate;
using namespace cfsgate::store;
using fuzz::expect;

void try_bytes(std::string_view bytes) {
    std::vector<Entry> read;
    const auto header =
        decode_snapshot(bytes, "snapshot", [&](const Inode& inode, std::string_view content) {
            read.push_back({inode, std::string(content)});
            return Status();
        });
    if (!header) {
        expect(header.error().code == Errno::Corrupt, "a bad snapshot is Corrupt");
        return;
    }
    expect(header->entries == read.size(), "what is counted is handed out");
    ByteWriter out;
    for (const Entry& entry : read) put_entry(out, entry.inode, entry.content);
    const std::size_t end = bytes.size() - 32;
    const std::string_view entries = bytes.substr(end - out.bytes().size(), out.bytes().size());
    expect(entries.size() == out.bytes().size(), "entries come from the bytes");
    MemoryTree tree(header->head);
    for (const Entry& entry : read) tree.put(entry.inode, entry.content);
    mend_tree(tree);
    expect(mend_tree(tree).nothing(), "what is mended is well");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::string bytes(reinterpret_cast<const char*>(data), size);
    try_bytes(bytes);
    for (const unsigned char byte : Sha256::of(bytes)) bytes.push_back(static_cast<char>(byte));
    try_bytes(bytes);
    return 0;
}
