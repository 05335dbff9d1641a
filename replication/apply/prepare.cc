// SPDX-License-Identifier: Apache-2.0
#include "replication/apply/prepare.h"

#include "store/model/path.h"

namespace cfsgate::replication {
namespace {

/// Puts the paths of an operation where its inodes now are.
class Resolver {
public:
    Resolver(const store::ReadView& view, Submission& submission)
        : view_(view), submission_(submission) {}

    Status run() {
        if (submission_.entry) CFSGATE_TRY(follow_entry());
        if (submission_.parent) CFSGATE_TRY(follow_parent(path(), *submission_.parent));
        if (auto* rename = std::get_if<Rename>(&submission_.operation)) {
            if (submission_.target_parent) {
                CFSGATE_TRY(follow_parent(rename->target, *submission_.target_parent));
            }
        }
        if (submission_.append) CFSGATE_TRY(seek_to_end());
        if (auto* write = std::get_if<WriteFile>(&submission_.operation)) {
            CFSGATE_TRY(keep_last_byte(*write));
        }
        if (!submission_.check) return {};
        const Status checked = submission_.check(view_, submission_.operation);
        // A rename's source was replaced. After ESTALE, the kernel resolves the paths again.
        const bool is_replaced = submission_.predates_transfer && !checked &&
                                 checked.error().code == Errno::NotFound && view_.resolve(path());
        return is_replaced ? fail(Errno::StaleHandle) : checked;
    }

private:
    std::string& path() {
        return std::visit([](auto& operation) -> std::string& { return operation.path; },
                          submission_.operation);
    }

    Status follow_entry() {
        const auto found = view_.resolve(path());
        if (found && *found == *submission_.entry) return {};
        if (submission_.predates_transfer) return fail(Errno::StaleHandle);
        auto moved = view_.path_of(*submission_.entry);
        if (!moved) return fail(Errno::StaleHandle);
        path() = std::move(*moved);
        return {};
    }

    Status follow_parent(std::string& path, InodeNumber parent) {
        if (submission_.predates_transfer) return {};
        const SplitPath split = split_path(path);
        const auto found = view_.resolve(split.directory);
        if (found && *found == parent) return {};
        const auto moved = view_.path_of(parent);
        if (!moved) return fail(Errno::NotFound);
        path = join_path(*moved, split.name);
        return {};
    }

    Status seek_to_end() {
        auto& write = std::get<WriteFile>(submission_.operation);
        write.offset = CFSGATE_TRY(view_.inode(*submission_.entry)).size;
        return {};
    }

    /// A length without bytes is what peers before 9.1.7 make of a file that is empty when its turn comes, and reading
    /// it ends them. So a file that is cut or extended has its last byte written, as it is.
    Status keep_last_byte(WriteFile& write) {
        if (submission_.keeps_last_byte) {
            ++write.offset;
            write.data.clear();
        }
        if (!write.truncate || !write.data.empty() || write.offset == 0) return {};
        submission_.keeps_last_byte = true;
        const Inode inode = CFSGATE_TRY(view_.inode(CFSGATE_TRY(view_.resolve(write.path))));
        const std::string_view content = CFSGATE_TRY(view_.content(inode));
        --write.offset;
        write.data = write.offset < content.size() ? content[write.offset] : '\0';
        return {};
    }

    const store::ReadView& view_;
    Submission& submission_;
};

}  // namespace

Status prepare(const store::ReadView& view, Submission& submission) {
    return Resolver(view, submission).run();
}

}  // namespace cfsgate::replication
