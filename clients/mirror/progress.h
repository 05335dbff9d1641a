// SPDX-License-Identifier: Apache-2.0
// How far each mirror is, for `status`. A mirror records it beside the daemon's control socket, and
// holds a lock there while it runs.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "clients/mirror/declaration.h"
#include "store/base/fields.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients::mirror {

/// A mirror is behind if it has not copied a change this old.
inline constexpr std::chrono::seconds kLagMax{5};

struct Progress {
    std::vector<std::string> sources = {};
    std::string cursor = {};   ///< of the change feed
    std::string problem = {};  ///< why the copy is incomplete
    friend bool operator==(const Progress&, const Progress&) = default;
};

class ProgressFile {
public:
    /// Errors: Busy if a mirror of this name runs; system errors.
    static Result<ProgressFile> open(const std::string& control, const Declaration& declaration);

    Status update(const Progress& progress);
    Status remove();

private:
    ProgressFile() = default;

    std::string path_;
    Declaration declaration_;
    UniqueFd lock_;
    std::optional<Progress> written_;
};

struct MirrorStatus {
    std::string name;
    std::string target;
    bool is_running = false;
    std::string problem;  ///< empty: the copy is current
    bool is_behind = false;

    CFSGATE_FIELDS(name, target, as(is_running, "running"), as(is_behind, "behind"));
};

/// The mirrors that have run since the host booted and are still declared. Asks the daemon for changes
/// that they have not seen, since a mirror that hangs cannot report that.
std::vector<MirrorStatus> read_mirror_statuses(const std::string& control);

}  // namespace cfsgate::clients::mirror
