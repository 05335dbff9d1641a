// SPDX-License-Identifier: Apache-2.0
#include "store/files/lineage_copy.h"

#include "store/base/bytes.h"
#include "store/base/crc32c.h"
#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

constexpr const char* kLineageCopyName = "lineage.copy";

std::string encode_lineage_copy(const LineageCopyPosition& position, std::string_view lineage) {
    ByteWriter out;
    out.put_bytes("cfsgate lineage copy 1\n");
    out.put(position.store_id);
    out.put(position.journal.value());
    out.put(position.version.value());
    out.put_bytes(lineage);
    out.put(Crc32c::of(out.bytes()));
    return out.take();
}

}  // namespace

Status write_lineage_copy(const std::string& directory, const LineageCopyPosition& position,
                          std::string_view lineage) {
    if (lineage.empty()) return {};
    return replace_file(directory, kLineageCopyName, encode_lineage_copy(position, lineage));
}

std::string read_lineage_copy(const std::string& directory, const LineageCopyPosition& position) {
    const std::string bytes = read_file(directory + "/" + kLineageCopyName).value_or("");
    const std::size_t frame = encode_lineage_copy(position, {}).size();
    if (bytes.size() <= frame) return {};
    const std::string lineage = bytes.substr(frame - sizeof(std::uint32_t), bytes.size() - frame);
    return encode_lineage_copy(position, lineage) == bytes ? lineage : std::string();
}

}  // namespace cfsgate::store
