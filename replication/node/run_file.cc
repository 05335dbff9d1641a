// SPDX-License-Identifier: Apache-2.0
#include "replication/node/run_file.h"

#include <unistd.h>

#include <cerrno>
#include <utility>

#include "store/base/files.h"

namespace cfsgate::replication {
namespace {

Status write_or_remove(const std::string& path, const std::optional<std::string>& content) {
    if (content) return write_file_atomically(path, *content, 0600, Flush::No);
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, path);
    return {};
}

}  // namespace

RunFile::RunFile(const std::string& run_directory, std::string_view name, std::string what,
                 Logger log)
    : path_(run_directory.empty() ? "" : run_directory + "/" + std::string(name)),
      what_(std::move(what)),
      log_(std::move(log)) {}

std::string RunFile::read() const { return read_small_file(path_).value_or(""); }

void RunFile::keep(const std::optional<std::string>& content) {
    if (path_.empty() || (!content && !may_exist_)) return;
    const Status written = write_or_remove(path_, content);
    may_exist_ = content || !written;
    if (!std::exchange(has_failed_, !written) && !written)
        log_->warn("cannot record {}: {}", what_, written.error().detail);
}

}  // namespace cfsgate::replication
