// SPDX-License-Identifier: Apache-2.0
#include "store/history/purged.h"

#include <sstream>
#include <vector>

#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

constexpr const char* kFormatLine = "format 2";
constexpr const char* kOldFormatLine = "format 1";

}  // namespace

Result<Purged> read_purged(const std::string& directory) {
    const std::string path = directory + "/" + kPurgedFileName;
    const auto bytes = read_file(path);
    if (!bytes && bytes.error().code == Errno::NotFound) return Purged();
    std::istringstream text(CFSGATE_TRY(Result<std::string>(bytes)));
    Purged purged;
    std::string line;
    std::getline(text, line);
    const bool is_old = line == kOldFormatLine;
    bool known = is_old || line == kFormatLine;
    while (known && std::getline(text, line)) {
        std::istringstream words(line);
        std::uint64_t from = 0;
        std::uint64_t upto = 0;
        std::uint64_t inode = 0;
        known = (is_old || words >> from) && words >> upto;
        while (words >> inode) purged.add(InodeNumber(inode), {Sequence(from), Sequence(upto)});
        known = known && words.eof();
    }
    if (!known) return fail(Errno::Corrupt, path + ": not a valid purge list");
    return purged;
}

Status write_purged(const std::string& directory, const Purged& purged) {
    std::map<Purged::Span, std::vector<InodeNumber>> lines;
    for (const auto& [inode, spans] : purged.all()) {
        for (const Purged::Span& span : spans) lines[span].push_back(inode);
    }
    std::string text = std::string(kFormatLine) + "\n";
    for (const auto& [span, inodes] : lines) {
        text += std::to_string(span.from.value()) + " " + std::to_string(span.upto.value());
        for (const InodeNumber inode : inodes) text += " " + std::to_string(inode.value());
        text += "\n";
    }
    return replace_file(directory, kPurgedFileName, text);
}

}  // namespace cfsgate::store
