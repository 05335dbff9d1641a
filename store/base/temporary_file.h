// SPDX-License-Identifier: Apache-2.0
// A file that receives its final name only when it is complete.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace cfsgate {

/// Owns a temporary name. The destructor deletes the file unless it was renamed. The caller creates
/// and flushes the file, and flushes its directory after the rename.
class TemporaryFile {
public:
    enum class Existing : std::uint8_t { Replace, Keep };

    explicit TemporaryFile(std::string path) : path_(std::move(path)) {}
    ~TemporaryFile();
    TemporaryFile(const TemporaryFile&) = delete;
    TemporaryFile& operator=(const TemporaryFile&) = delete;

    /// Atomic. Returns false and sets errno on failure: EEXIST if an existing `target` is kept.
    [[nodiscard]] bool rename_to(const std::string& target, Existing existing);

private:
    std::string path_;  ///< empty after the rename
};

/// The directory that contains `path`; "." for a bare name.
std::string parent_directory(const std::string& path);

}  // namespace cfsgate
