// SPDX-License-Identifier: Apache-2.0
#include "clients/git/repository.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/text.h"
#include "store/files/file_io.h"

namespace cfsgate::clients::git {
namespace {

/// An empty file, created before anything else. It is also the lock.
constexpr const char* kMarker = "cfsgate-export";
constexpr std::chrono::seconds kLocalTimeout{1800};
constexpr std::chrono::seconds kPushTimeout{600};

std::vector<std::string> lines_of(const std::string& text) {
    std::vector<std::string> lines;
    for (const std::string_view line : split_words(text, "\n")) {
        if (!line.starts_with("hint:")) lines.emplace_back(line);
    }
    return lines;
}

}  // namespace

bool is_export(const std::string& directory) { return exists(directory + "/" + kMarker); }

Result<Repository> Repository::lock(const std::string& directory) {
    // With core.sharedRepository, `git init` opens the directory to root's group.
    const UniqueFd old(::open(directory.c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    struct stat info{};
    if (old.valid() && ::fstat(old.get(), &info) == 0 && info.st_uid == 0 && info.st_gid == 0 &&
        (info.st_mode & (S_IWGRP | S_IWOTH)) == S_IWGRP && is_export(directory) &&
        ::fchmod(old.get(), 0700) != 0) {
        return fail_posix(errno, "cannot restrict the access to " + directory);
    }
    CFSGATE_TRY(make_directory(directory, 0700));
    // git runs the hooks and the programs that a repository's configuration names.
    CFSGATE_TRY(check_only_root_writes(directory));
    if (!CFSGATE_TRY(store::list_files(directory, "")).empty() && !is_export(directory)) {
        return fail(Errno::Exists,
                    "it is not empty, and cfsgate did not create it; name a new directory");
    }
    const std::string marker = directory + "/" + kMarker;
    UniqueFd file = CFSGATE_TRY(store::open_file(marker, O_RDWR | O_CREAT));
    if (::flock(file.get(), LOCK_EX) != 0 || ::fcntl(file.get(), F_SETFD, 0) != 0)
        return fail_posix(errno, "cannot lock " + marker);
    return Repository(directory, std::move(file));
}

Status Repository::prepare() const {
    for (const char* name :
         {"HEAD.lock", "refs/heads/main.lock", "packed-refs.lock", "packed-refs.new",
          "reftable/tables.list.lock", "objects/maintenance.lock"}) {
        // With reftable, refs/heads is a file.
        if (exists(directory_ + "/" + name))
            CFSGATE_TRY(store::remove_file(directory_ + "/" + name));
    }
    if (CFSGATE_TRY(run({"rev-parse", "--git-dir"})).code != 0) {
        CFSGATE_TRY(store::remove_file(directory_ + "/config.lock"));
        CFSGATE_TRY(output_of({"init", "--quiet", "--bare", "--shared=false",
                               "--template=", "--initial-branch=main"}));
    }
    const std::string packs = directory_ + "/objects/pack/";
    if (!exists(packs)) return {};
    // A repeated import writes the same pack, and fails if that one is still marked.
    for (const std::string& name : CFSGATE_TRY(store::list_files(packs, "pack-"))) {
        if (name.ends_with(".keep") && CFSGATE_TRY(read_small_file(packs + name)) == "fast-import")
            CFSGATE_TRY(store::remove_file(packs + name));
    }
    return {};
}

Result<std::optional<std::string>> Repository::tip() const {
    std::string text =
        CFSGATE_TRY(output_of({"for-each-ref", "--format=%(committer)%0a%(contents)", kBranch}));
    return text.empty() ? std::nullopt : std::optional(std::move(text));
}

Status Repository::import(std::string_view commands) const {
    CFSGATE_TRY(output_of({"fast-import", "--quiet", "--done"}, commands));
    return {};
}

Status Repository::compact() const {
    // Not `git gc`, whose memory and time grow with the whole history.
    CFSGATE_TRY(output_of({"maintenance", "run", "--auto", "--quiet", "--task=loose-objects"}));
    return {};
}

Result<std::vector<std::string>> Repository::remotes() const {
    return lines_of(CFSGATE_TRY(output_of({"remote"})));
}

Status Repository::push(const std::string& remote) const {
    CFSGATE_TRY(output_of({"push", "--quiet", "--", remote, std::string(kBranch) + ":" + kBranch}));
    return {};
}

Result<ProgramOutput> Repository::run(std::vector<std::string> words,
                                      std::string_view input) const {
    // A push can leave an SSH master or a credential cache behind, which must not keep the lock.
    const bool is_push = words.front() == "push";
    const bool is_import = words.front() == "fast-import";
    words.insert(words.begin(),
                 {"git", "--git-dir=" + directory_, "-c", "core.fsync=committed,reference", "-c",
                  "core.ignoreCase=false", "-c", "core.packedGitLimit=32m", "-c",
                  "maintenance.loose-objects.auto=6000"});
    // Otherwise glibc returns zlib's buffers to the kernel after each object, which takes most of the time.
    if (is_import) words.insert(words.begin(), {"env", "MALLOC_TRIM_THRESHOLD_=4194304"});
    auto done = read_program(words, is_push ? kPushTimeout : kLocalTimeout, input,
                             {.reset_signals = true, .close_descriptors = is_push});
    if (!done && done.error().code == Errno::NotFound)
        return fail(Errno::NotFound, "git is not installed; run: apt install git");
    return done;
}

Result<std::string> Repository::output_of(const std::vector<std::string>& words,
                                          std::string_view input) const {
    constexpr std::size_t kLinesShown = 3;
    ProgramOutput done = CFSGATE_TRY(run(words, input));
    if (done.code == 0) return std::move(done.output);
    std::vector<std::string> lines = lines_of(done.errors);
    lines.resize(std::min(lines.size(), kLinesShown));
    std::string text =
        "git " + words.front() + " failed with exit code " + std::to_string(done.code);
    for (const std::string& line : lines) text += "; " + line;
    return fail(Errno::InputOutput, std::move(text));
}

}  // namespace cfsgate::clients::git
