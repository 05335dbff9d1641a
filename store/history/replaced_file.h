// SPDX-License-Identifier: Apache-2.0
// Destroys the bytes of a file that a purge replaces under its name.
#pragma once

#include <sys/stat.h>

#include <string>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::store {

class ReplacedFile {
public:
    /// Call before the replacement.
    static Result<ReplacedFile> open(const std::string& path);
    /// Gives the new file the old one's times, and zeroes the old one unless it has another name.
    Status replaced() const;

private:
    std::string path_;
    UniqueFd fd_;
    struct stat before_{};
};

}  // namespace cfsgate::store
