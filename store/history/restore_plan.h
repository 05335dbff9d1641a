// SPDX-License-Identifier: Apache-2.0
// The operations that make a part of the tree what it once was.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/model/operation.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

struct RestorePlan {
    std::vector<Operation> operations;  ///< each possible after those before it
    struct Left {
        std::string path;
        std::string why;
    };
    std::vector<Left> left;  ///< paths that do not become what they were
};

struct RestoreRequest {
    std::string path;  ///< "" is the whole tree
    /// Whether the past does not know an entry's content any more.
    std::function<bool(const Inode&)> is_purged = {};
    /// Whether guests go back to the nodes where they were. Nobody but the administrator can know that
    /// they do not run where they are now.
    bool move_guests = false;
    /// If `path` did not exist then, it is removed instead of being an error.
    bool removes_absent = false;
    /// Asked for each entry below `path`, now or then. A reason keeps that path as it is now, and is
    /// listed in the plan unless it is empty.
    std::function<Result<std::optional<std::string>>(const std::string& path, bool is_file)>
        leave_alone = {};
};

/// Afterwards the subtree has the entries, contents and times of `then`; versions and inodes go on.
/// A file that has only moved inside it is renamed. What is there now and was not then is removed.
///
/// These stay as they are, and the plan lists them: files whose content was purged; in a restore of
/// the whole tree corosync.conf; without being listed, locks (below priv/lock) and, in a restore of
/// the whole tree, cluster-id, which nobody can change. A guest that is on
/// another node now, or of another kind, stays there. If that is inside the subtree, its
/// configuration becomes what it was wherever the guest was then.
/// Errors: NotFound where the path was not there; NotDirectory where a file is now above it.
Result<RestorePlan> plan_restore(const ReadView& now, const ReadView& then,
                                 const RestoreRequest& request);

/// For lists: "write", "etc/x", what else there is to say.
struct OperationText {
    std::string what;
    std::string path;
    std::string detail;
};
OperationText describe(const Operation& operation);

}  // namespace cfsgate::store
