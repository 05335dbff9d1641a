// SPDX-License-Identifier: Apache-2.0
// Memory that a client shares with the daemon: a file on tmpfs that both map. The client can write
// all of it, cut the file short, and keep it mapped after it has left.
#pragma once

#include <sys/types.h>

#include <compare>
#include <cstddef>
#include <memory>
#include <string>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::ipc {

struct Owner {
    uid_t uid = 0;
    gid_t gid = 0;
    auto operator<=>(const Owner&) const = default;
};

std::size_t page_bytes();

/// Reading behind the end of a file that was cut short raises SIGBUS. From now on private memory then
/// takes the place of a SharedFile's, and the daemon goes on. Every other SIGBUS goes to whoever was
/// there before. To be called before the first file is made, and after other handlers are in place.
Status survive_cut_files();

/// Threads: one at a time.
class SharedFile {
public:
    /// Makes a file of zeros that belongs to `owner`, and maps it `copies` times in a row. Errors:
    /// Busy when there are too many files; what the system says.
    static Result<std::unique_ptr<SharedFile>> make(std::string path, std::size_t bytes, int copies,
                                                    Owner owner);
    ~SharedFile();
    SharedFile(const SharedFile&) = delete;
    SharedFile& operator=(const SharedFile&) = delete;

    char* memory() const { return memory_; }
    const std::string& path() const { return path_; }

    /// Whether nobody else has the file open or mapped.
    bool is_free() const;
    /// Whether the client has cut the file short or taken it away. It is of no more use then.
    bool is_torn() const;

private:
    SharedFile(std::string path, std::size_t bytes) : path_(std::move(path)), bytes_(bytes) {}
    Status map(int copies);

    std::string path_;
    std::size_t bytes_;
    std::size_t mapped_bytes_ = 0;
    UniqueFd fd_;
    ino_t inode_ = 0;
    char* memory_ = nullptr;
    std::size_t slot_ = 0;  ///< where the signal handler finds the memory; 0: nowhere
};

}  // namespace cfsgate::gateway::ipc
