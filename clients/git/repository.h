// SPDX-License-Identifier: Apache-2.0
// The bare repository of a Git export. Only the program `git` reads and writes its objects.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/process.h"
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

    const std::string& directory() const { return directory_; }
    /// Creates the repository if necessary, and removes the locks of git processes that were killed.
    Status prepare() const;
    /// The committer of the branch's last commit on one line, then its message. None without a branch.
    Result<std::optional<std::string>> tip() const;
    /// Runs `git fast-import`, which moves the branch after the last command or not at all.
    Status import(std::string_view commands) const;
    /// Packs the loose objects, once there are many.
    Status compact() const;

    Result<std::vector<std::string>> remotes() const;
    /// Never forced, so a remote branch with other commits is an error.
    Status push(const std::string& remote) const;

private:
    Repository(std::string directory, UniqueFd lock)
        : directory_(std::move(directory)), lock_(std::move(lock)) {}
    Result<ProgramOutput> run(std::vector<std::string> words, std::string_view input = {}) const;
    /// Fails unless git succeeds.
    Result<std::string> output_of(const std::vector<std::string>& words,
                                  std::string_view input = {}) const;

    std::string directory_;
    UniqueFd lock_;  ///< inherited by git, which can outlive a killed export
};

}  // namespace cfsgate::clients::git
