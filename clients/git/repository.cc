// SPDX-License-Identifier: Apache-2.0
#include "clients/git/repository.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <chrono>

#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/base/process.h"
#include "store/base/text.h"
#include "store/files/file_io.h"

namespace cfsgate::clients::git {
namespace {

/// An empty file, created before anything else. It is also the lock.
constexpr const char* kMarker = "cfsgate-export";
constexpr std::chrono::seconds kLocalTimeout{1800};
constexpr std::chrono::seconds kPushTimeout{600};
constexpr std::size_t kErrorLinesShown = 3;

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
    if (!CFSGATE_TRY(list_files(directory, "")).empty() && !is_export(directory)) {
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
    if (!run({"rev-parse", "--git-dir"})) {
        CFSGATE_TRY(store::remove_file(directory_ + "/config.lock"));
        CFSGATE_TRY(run({"init", "--quiet", "--bare", "--shared=false",
                         "--template=", "--initial-branch=main"}));
    }
    const std::string packs = directory_ + "/objects/pack/";
    if (!exists(packs)) return {};
    // A repeated import writes the same pack, and fails if that one is still marked.
    for (const std::string& name : CFSGATE_TRY(list_files(packs, "pack-"))) {
        if (name.ends_with(".keep") && CFSGATE_TRY(read_small_file(packs + name)) == "fast-import")
            CFSGATE_TRY(store::remove_file(packs + name));
    }
    return {};
}

Result<std::string> Repository::run(std::vector<std::string> words, std::string_view input) const {
    const std::string command = words.front();
    words.insert(words.begin(),
                 {"git", "--git-dir=" + directory_, "-c", "core.fsync=committed,reference", "-c",
                  "core.ignoreCase=false", "-c", "core.packedGitLimit=32m", "-c",
                  "maintenance.loose-objects.auto=6000"});
    // Otherwise glibc returns zlib's buffers to the kernel after each object, which takes most of the time.
    if (command == "fast-import")
        words.insert(words.begin(), {"env", "MALLOC_TRIM_THRESHOLD_=4194304"});
    // A push can leave an SSH master or a credential cache behind, which must not keep the lock.
    auto done = read_program(words, command == "push" ? kPushTimeout : kLocalTimeout, input,
                             {.reset_signals = true, .close_descriptors = command == "push"});
    if (!done && done.error().code == Errno::NotFound)
        return fail(Errno::NotFound, "git is not installed; run: apt install git");
    if (!done) return tl::unexpected(done.error());
    if (done->code == 0) return std::move(done->output);
    std::string text = "git " + command + " failed with exit code " + std::to_string(done->code);
    std::size_t lines = 0;
    for (const std::string_view line : split_words(done->errors, "\n")) {
        if (!line.starts_with("hint:") && ++lines <= kErrorLinesShown)
            text.append("; ").append(line);
    }
    return fail(Errno::InputOutput, std::move(text));
}

}  // namespace cfsgate::clients::git
