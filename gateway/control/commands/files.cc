// SPDX-License-Identifier: Apache-2.0
// The requests that read or change the current files.
#include <string>
#include <utility>

#include "gateway/changes/file_locks.h"
#include "gateway/control/command.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/await.h"
#include "gateway/file_system/by_path.h"
#include "gateway/file_system/file_system.h"
#include "store/base/base64.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

const char* kind_name(FileKind kind) {
    switch (kind) {
        case FileKind::Directory: return "directory";
        case FileKind::File: return "file";
        case FileKind::Symlink: return "symlink";
    }
    return "";
}

Result<std::vector<std::string>> stored_names(const store::ReadView& view, InodeNumber directory) {
    std::vector<std::string> names;
    CFSGATE_TRY(view.children(directory, InodeNumber(), [&](const store::ReadView::Child& child) {
        if (directory != kRootInode || !find_virtual(child.name)) names.emplace_back(child.name);
        return true;
    }));
    return names;
}

/// None if the file is missing. Errors: Busy unless that is `expected`, in hex or empty.
Result<std::optional<Digest>> require_file(const ControlContext& context, const std::string& path,
                                           const std::string& expected) {
    if (has_trait(path, PathTrait::Fixed)) return fail(Errno::NotPermitted, path + " is read-only");
    const auto content = context.tree.get(path);
    if (!content && content.error().code != Errno::NotFound) return tl::unexpected(content.error());
    const auto digest = content ? std::optional(Sha256::of(*content)) : std::nullopt;
    if ((digest ? to_hex(*digest) : "") == expected) return digest;
    return fail(Errno::Busy, path + " has just been changed by another process");
}

/// A path that ends in a slash must name a directory, or be the new name of the directory `source`.
Status check_trailing_slash(const ControlContext& context, const std::string& path,
                            const std::optional<std::string>& source = {}) {
    if (!path.ends_with('/')) return {};
    const auto found = context.tree.list(path, 0, 0);
    if (!found && (!source || found.error().code != Errno::NotFound))
        return tl::unexpected(found.error());
    if (found && found->is_directory) return {};
    if (source && CFSGATE_TRY(context.tree.list(*source, 0, 0)).is_directory) return {};
    return fail(Errno::NotDirectory, path + ": not a directory");
}

/// A request with `expected` is one step of the change-set engine.
Status perform_step(ControlContext& context, const requests::FileChange& request,
                    Operation operation, const std::stop_token& stop) {
    // Long enough to break the lock of a process that was killed.
    constexpr std::chrono::seconds kLockWait{limits::kLockSeconds + 30};
    const std::string path = context.tree.stored_path(request.path);
    std::visit([&](auto& one) { one.path = path; }, operation);
    const auto expected = CFSGATE_TRY(require_file(context, path, request.expected.value_or("")));
    const store::Plan plan{.steps = {{std::move(operation), expected}}};
    CFSGATE_TRY(context.admit(plan));
    TreeWriter writer(context, "cfsgate", stop);
    FileLocks locks(writer);
    if (!request.locked) CFSGATE_TRY(locks.take(locks_for(plan.steps), kLockWait));
    const Status done = writer.perform(plan.steps.front());
    if (!done) return fail(done.error().code, path + ": " + done.error().detail);
    // A cluster makes this save durable before the reload, which can cost the quorum for a sync.
    const bool is_durable = context.cluster != nullptr && path == kCorosyncConfFile &&
                            std::holds_alternative<WriteFile>(plan.steps.front().operation);
    return is_durable ? Status() : writer.sync();
}

}  // namespace

Result<responses::Listing> respond(ControlContext& context, const requests::Ls& request,
                                   const std::stop_token&) {
    const auto part = CFSGATE_TRY(context.tree.list(request.path, request.from, request.count));
    const std::string path = context.tree.stored_path(request.path);
    responses::Listing listing{part.is_directory ? "directory" : "file", part.total};
    for (const auto& [name, attributes, target] : part.items) {
        listing.entries.push_back(
            {name, is_private_path(part.is_directory ? join_path(path, name) : path),
             kind_name(attributes.kind), attributes.mode, attributes.gid, attributes.size,
             attributes.mtime, attributes.version.value(),
             target.empty() ? std::nullopt : std::optional(target)});
    }
    return listing;
}

Result<responses::Content> respond(ControlContext& context, const requests::Get& request,
                                   const std::stop_token&) {
    return responses::Content{encode_base64(CFSGATE_TRY(context.tree.get(request.path)))};
}

Result<responses::Fetched> respond(ControlContext& context, const requests::Fetch& request,
                                   const std::stop_token&) {
    const std::string path = context.tree.stored_path(request.path);
    responses::Fetched answer{path, find_virtual(path) ? "virtual" : "missing"};
    if (find_virtual(path)) return answer;
    const auto view = CFSGATE_TRY(context.store.read());
    const auto number = view->resolve(path);
    if (!number) {
        const Errno code = number.error().code;
        if (code == Errno::NotFound || code == Errno::NotDirectory) return answer;
        return tl::unexpected(number.error());
    }
    const Inode inode = CFSGATE_TRY(view->inode(*number));
    answer.version = inode.version.value();
    answer.mtime = inode.mtime;
    if (inode.is_directory()) {
        answer.kind = "directory";
        answer.names = CFSGATE_TRY(stored_names(*view, *number));
        return answer;
    }
    answer.kind = "file";
    answer.open_for_writing = Activity(context.files).has_writer(*number);
    answer.body = CFSGATE_TRY(view->content(inode));
    return answer;
}

Status respond(ControlContext& context, const requests::Put& request, const std::stop_token& stop) {
    std::string content = CFSGATE_TRY(decode_base64(request.data));
    CFSGATE_TRY(check_trailing_slash(context, request.path));
    if (!request.expected) return context.tree.put(request.path, std::move(content), stop);
    return perform_step(context, request, WriteFile{"", std::move(content), 0, true}, stop);
}

Status respond(ControlContext& context, const requests::Mkdir& request,
               const std::stop_token& stop) {
    return context.tree.make_directory(request.path, stop);
}

Status respond(ControlContext& context, const requests::Mv& request, const std::stop_token& stop) {
    CFSGATE_TRY(check_trailing_slash(context, request.path));
    CFSGATE_TRY(check_trailing_slash(context, request.target, request.path));
    if (!request.expected) return context.tree.rename(request.path, request.target, stop);
    const std::string target = context.tree.stored_path(request.target);
    CFSGATE_TRY(require_file(context, target, ""));
    return perform_step(context, request, Rename{"", target}, stop);
}

Status respond(ControlContext& context, const requests::Rm& request, const std::stop_token& stop) {
    CFSGATE_TRY(check_trailing_slash(context, request.path));
    if (!request.expected) return context.tree.remove(request.path, stop);
    return perform_step(context, request, Delete{}, stop);
}

/// Everything that any node was told is done before this call is seen here after it.
Status respond(ControlContext& context, const requests::Sync&, const std::stop_token& stop) {
    return await<void>([&](auto done) { context.files.catch_up(std::move(done)); },
                       context.deadline, stop);
}

}  // namespace cfsgate::gateway::daemon
