// SPDX-License-Identifier: Apache-2.0
// The requests of the management stack to the service `pve2`: fields, checks and answer of each.
// Bytes and errors are the original's; docs/reference/api.md lists them.
#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "gateway/file_system/file_system.h"
#include "gateway/file_system/kept_texts.h"
#include "gateway/file_system/stored_files.h"
#include "replication/values/values.h"
#include "store/base/log.h"

namespace cfsgate::gateway::ipc {

/// The program at the other end of a connection.
struct Client {
    pid_t pid = 0;
    bool may_write = false;  ///< root; else the management group, which only reads
};

struct Answer {
    int error = 0;  ///< 0, or a negative POSIX errno
    std::string payload = {};
};

/// Threads: any.
class Requests {
public:
    /// Borrows all of them.
    Requests(const FileSystem& files, const store::Store& store, replication::Values& values,
             Logger log = null_logger())
        : files_(files), stored_(store), values_(values), log_(std::move(log)) {}

    /// `body` is the request behind its header. Never waits for anything but the pages of the tree.
    Answer answer(const Client& client, std::int32_t id, std::string_view body) const;
    /// Whether the answer to requests with this id may need pages of the tree: others are asked meanwhile.
    static bool reads_tree(std::int32_t id);
    /// So much the conversations keep of long answers for later, in all.
    std::atomic<std::size_t>& waiting_bytes() const { return waiting_bytes_; }

private:
    Answer refuse_unknown(const Client& client, std::int32_t id) const;
    Answer text(VirtualEntry entry, std::string_view body) const;
    Answer set_value(const Client& client, std::string_view body) const;
    Answer get_value(std::string_view body) const;
    Answer get_config(const Client& client, std::string_view body) const;
    Answer log_message(const Client& client, std::string_view body) const;
    Answer get_log(std::string_view body) const;
    Answer get_metrics(std::string_view body) const;
    Answer get_property(std::string_view body) const;
    Answer get_properties(std::string_view body) const;
    Answer verify_token(std::string_view body) const;
    Answer properties_of(std::uint32_t vmid, const std::vector<std::string_view>& names) const;
    Result<std::string> properties_of_all(const std::vector<std::string_view>& names) const;

    const FileSystem& files_;
    StoredFiles stored_;
    replication::Values& values_;
    const Logger log_;
    /// By ID. The last stands for all others, so that no client can flood the log.
    mutable std::array<std::atomic<bool>, 65> is_logged_{};
    mutable KeptTexts kept_texts_;  ///< properties of all guests, by their names
    mutable std::atomic<std::size_t> waiting_bytes_ = 0;
};

}  // namespace cfsgate::gateway::ipc
