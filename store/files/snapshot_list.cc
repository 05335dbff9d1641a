// SPDX-License-Identifier: Apache-2.0
#include "store/files/snapshot_list.h"

#include <sys/stat.h>

#include <algorithm>
#include <tuple>

#include "store/base/list_files.h"
#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/files/snapshot.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kInfix = "snapshot.";
constexpr std::size_t kNameBytesMax = 64;

}  // namespace

std::optional<SnapshotFile> parse_snapshot_file_name(const std::string& file) {
    SnapshotFile found;
    found.file = file;
    found.name = file;
    std::string_view rest = file;
    if (rest.starts_with(kLostTreePrefix)) {
        found.kind = SnapshotKind::Lost;
        const bool is_old = rest.starts_with(kOldTreePrefix);
        rest.remove_prefix(std::string_view(is_old ? kOldTreePrefix : kLostTreePrefix).size());
    } else if (rest.starts_with(kNamedSnapshotPrefix)) {
        found.kind = SnapshotKind::Named;
        rest.remove_prefix(std::string_view(kNamedSnapshotPrefix).size());
        found.name = take_until(rest, '.');
        if (!is_snapshot_name(found.name)) return {};
    }
    if (!rest.starts_with(kInfix)) return {};
    const auto number = parse_number(rest.substr(kInfix.size()));
    if (!number) return {};
    found.journal = Sequence(*number);
    return found;
}

std::string_view to_string(SnapshotKind kind) {
    switch (kind) {
        case SnapshotKind::Automatic: return "automatic";
        case SnapshotKind::Lost: return "lost";
        case SnapshotKind::Named: return "named";
    }
    return "unknown";
}

Result<std::vector<SnapshotFile>> list_snapshots(const std::string& directory) {
    std::vector<SnapshotFile> snapshots;
    for (const std::string& name : CFSGATE_TRY(list_files(directory, ""))) {
        auto found = parse_snapshot_file_name(name);
        struct stat info{};
        if (!found || ::stat((directory + "/" + name).c_str(), &info) != 0) continue;
        found->bytes = static_cast<std::uint64_t>(info.st_size);
        found->written = info.st_mtime;
        snapshots.push_back(std::move(*found));
    }
    std::sort(snapshots.begin(), snapshots.end(), [](const auto& one, const auto& other) {
        return std::tie(one.journal, one.file) < std::tie(other.journal, other.file);
    });
    return snapshots;
}

bool is_snapshot_name(std::string_view name) {
    return name.size() <= kNameBytesMax && std::any_of(name.begin(), name.end(), is_letter) &&
           std::all_of(name.begin(), name.end(),
                       [](char c) { return is_letter(c) || is_digit(c) || c == '-' || c == '_'; });
}

std::string named_snapshot_file(const std::string& name, Sequence journal) {
    return kNamedSnapshotPrefix + name + "." + snapshot_name(journal);
}

}  // namespace cfsgate::store
