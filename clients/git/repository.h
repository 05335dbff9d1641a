// SPDX-License-Identifier: Apache-2.0
// The bare repository of a Git export. Only the program `git` reads and writes its objects.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients::git {

inline constexpr const char* kBranch = "refs/heads/main";

/// Whether cfsgate has created an export in `directory`.
bool is_export(const std::string& directory);

/// Errors of all methods: system errors, and what git prints if it fails.
class Repository {
public:
    /// Claims an absolute path that is missing, empty or an export, and waits until no other export or
    /// its git processes use it. Errors: Exists for any other directory, which stays unchanged.
    static Result<Repository> lock(const std::string& directory);

    /// Creates the repository if necessary, and removes the locks of git processes that were killed.
    Status prepare() const;
    /// Runs a git command on it and returns the output. Fails unless git succeeds.
    Result<std::string> run(std::vector<std::string> words, std::string_view input = {}) const;

private:
    Repository(std::string directory, UniqueFd lock)
        : directory_(std::move(directory)), lock_(std::move(lock)) {}

    std::string directory_;
    UniqueFd lock_;  ///< inherited by git, which can outlive a killed export
};

}  // namespace cfsgate::clients::git
