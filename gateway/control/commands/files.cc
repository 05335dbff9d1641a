// SPDX-License-Identifier: Apache-2.0
// The requests that read or change the current files.
#include <string>
#include <utility>

#include "gateway/control/command.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/await.h"
#include "gateway/file_system/by_path.h"
#include "gateway/file_system/file_system.h"
#include "store/base/base64.h"
#include "store/model/path.h"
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
    return context.tree.put(request.path, std::move(content), stop);
}

Status respond(ControlContext& context, const requests::Mkdir& request,
               const std::stop_token& stop) {
    return context.tree.make_directory(request.path, stop);
}

Status respond(ControlContext& context, const requests::Mv& request, const std::stop_token& stop) {
    return context.tree.rename(request.path, request.target, stop);
}

Status respond(ControlContext& context, const requests::Rm& request, const std::stop_token& stop) {
    return context.tree.remove(request.path, stop);
}

/// Everything that any node was told is done before this call is seen here after it.
Status respond(ControlContext& context, const requests::Sync&, const std::stop_token& stop) {
    return await<void>([&](auto done) { context.files.catch_up(std::move(done)); },
                       context.deadline, stop);
}

}  // namespace cfsgate::gateway::daemon
