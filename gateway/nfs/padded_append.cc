// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/padded_append.h"

namespace cfsgate::gateway::nfs {

bool is_padded_append(const FileSystem& files, const Caller& caller, FileId id,
                      std::uint64_t offset, std::string_view data) {
    constexpr std::uint64_t kPageBytesMin = 4096;
    constexpr std::size_t kNone = std::string_view::npos;
    const auto is_text = [](std::string_view bytes) { return bytes.find('\0') == kNone; };
    if (offset % kPageBytesMin != 0 || data.starts_with('\0')) return false;
    const std::size_t padding_end = data.find_first_not_of('\0', data.find('\0'));
    if (padding_end == kNone || !is_text(data.substr(padding_end))) return false;
    // If the file cannot be read, the write reports why.
    const auto stored = files.read(caller, id, offset, padding_end);
    return stored && stored->attributes.size == offset + padding_end && is_text(stored->data);
}

}  // namespace cfsgate::gateway::nfs
