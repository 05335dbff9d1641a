// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/ancestor.h"

#include <algorithm>
#include <string_view>

#include "replication/lineage/checked_file.h"
#include "store/base/files.h"
#include "store/history/history.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kAncestorTitle = "cfsgate ancestor 1\n";

Result<Fingerprints> read_kept_ancestor(const std::string& directory, const Lineage& lineage,
                                        Version version) {
    const std::string body =
        CFSGATE_TRY(read_checked_file(directory + "/" + kAncestorFileName, kAncestorTitle));
    ByteReader in(body);
    if (has_changed_between(lineage, Version(in.take<std::uint64_t>()), version))
        return fail(Errno::NotFound);
    Fingerprints ancestor;
    while (in.remaining() > 0 && !in.failed()) {
        Fingerprint& fingerprint = ancestor[std::string(in.take_bytes(in.take<std::uint32_t>()))];
        std::ranges::copy(in.take_bytes(fingerprint.size()), fingerprint.begin());
    }
    CFSGATE_TRY(in.finish("ancestor"));
    return ancestor;
}

/// History keeps recent versions best, so this is the last one with the same configuration.
Version last_version_like(const Lineage& lineage, Version version) {
    const auto next = std::ranges::find_if(
        lineage.epochs, [&](const Epoch& epoch) { return epoch.last_change > version; });
    return next == lineage.epochs.end() ? version : std::max(version, next->start);
}

Result<Fingerprints> read_past_ancestor(const std::string& directory, Version version,
                                        const PathListing& present) {
    const store::History history = CFSGATE_TRY(store::History::open(directory));
    const store::PastState state =
        CFSGATE_TRY(history.state_at(CFSGATE_TRY(history.locate(version))));
    if (state.omitted && !state.omitted->patterns.empty()) return fail(Errno::NotFound);
    PathListing past = CFSGATE_TRY(store::list_tree(*state.tree));
    // History lacks purged content, but an entry that has not changed since is known.
    for (auto& [path, entry] : past) {
        const auto now = present.find(path);
        if (now != present.end() && now->second.inode.number == entry.inode.number &&
            now->second.inode.version <= version) {
            entry = now->second;
        }
    }
    return fingerprints_of(past);
}

}  // namespace

Status keep_ancestor(const std::string& directory, const store::ReadView& view, Version version,
                     Flush flush) {
    const std::string file = directory + "/" + kAncestorFileName;
    if (exists(file)) return {};
    ByteWriter out;
    out.put(version.value());
    for (const auto& [path, fingerprint] : fingerprints_of(CFSGATE_TRY(store::list_tree(view)))) {
        out.put_sized(path);
        out.put_bytes(std::string(fingerprint.begin(), fingerprint.end()));
    }
    return write_checked_file(file, kAncestorTitle, out.bytes(), flush);
}

std::optional<Fingerprints> find_ancestor(const std::string& directory, const Lineage& lineage,
                                          Version version, const PathListing& present) {
    auto found = read_kept_ancestor(directory, lineage, version);
    if (!found) found = read_past_ancestor(directory, last_version_like(lineage, version), present);
    return found ? std::optional(std::move(*found)) : std::nullopt;
}

}  // namespace cfsgate::replication
