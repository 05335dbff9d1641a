// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/fork_file.h"

#include <algorithm>
#include <utility>

#include "replication/lineage/checked_file.h"
#include "store/base/bytes.h"
#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/model/digest.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kForkTitle = "cfsgate fork 1\n";
constexpr const char* kForkPrefix = "fork.";
constexpr std::size_t kForkIdCharacters = 12;

}  // namespace

std::string fork_id_of(std::string_view encoded_index) {
    return to_hex(Sha256::of(encoded_index)).substr(0, kForkIdCharacters);
}

Status write_fork(const std::string& directory, const Fork& fork) {
    ByteWriter out;
    out.put(fork.time);
    out.put(fork.winner.value());
    for (const auto& [path, ancestor] : fork.paths) {
        out.put_sized(path);
        out.put_sized(ancestor ? std::string(ancestor->begin(), ancestor->end()) : std::string());
    }
    return write_checked_file(directory + "/" + kForkPrefix + fork.id, kForkTitle, out.bytes());
}

Result<Fork> read_fork(const std::string& directory, const std::string& id) {
    const std::string file = directory + "/" + kForkPrefix + id;
    const std::string body = CFSGATE_TRY(read_checked_file(file, kForkTitle));
    ByteReader in(body);
    Fork fork;
    fork.id = id;
    fork.time = in.take<std::uint32_t>();
    fork.winner = NodeId(in.take<std::uint32_t>());
    while (in.remaining() > 0) {
        auto& ancestor = fork.paths[std::string(in.take_bytes(in.take<std::uint32_t>()))];
        const std::string_view digest = in.take_bytes(in.take<std::uint32_t>());
        if (digest.size() == sizeof(Fingerprint))
            std::ranges::copy(digest, ancestor.emplace().begin());
    }
    if (in.failed()) return fail(Errno::Corrupt, file + ": truncated");
    return fork;
}

Result<std::vector<Fork>> list_forks(const std::string& directory) {
    std::vector<Fork> forks;
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kForkPrefix))) {
        Fork unreadable;
        unreadable.id = name.substr(std::string_view(kForkPrefix).size());
        if (unreadable.id.size() != kForkIdCharacters) continue;  // a temporary file
        forks.push_back(read_fork(directory, unreadable.id).value_or(unreadable));
    }
    std::ranges::stable_sort(forks, {}, &Fork::time);
    return forks;
}

Status remove_fork(const std::string& directory, const std::string& id) {
    return remove_file(directory, kForkPrefix + id);
}

}  // namespace cfsgate::replication
