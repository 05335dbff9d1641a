// SPDX-License-Identifier: Apache-2.0
// Turns states, saves and edits into the commands of `git fast-import`, without I/O.
// docs/internals/history.md specifies the commits.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/api/responses_edits.h"
#include "store/base/result.h"

namespace cfsgate::clients::git {

/// Format 1 is the same, but its release exports everything except known secrets, and must not continue.
inline constexpr std::uint64_t kPositionFormat = 2;

/// How far an export is. The last line of each commit message holds it, so it moves with the branch.
struct ExportPosition {
    std::uint64_t store = 0;
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::uint64_t digest = 0;  ///< of the commit's files
    /// The inodes of credentials that were renamed to other paths.
    std::set<std::uint64_t> withheld = {};
    std::uint64_t format = kPositionFormat;
};

/// `tip` is from Repository::tip(). Errors: Invalid for a commit that the export did not write;
/// NotSupported for a later format.
Result<ExportPosition> read_position(std::string_view tip);

/// Follows the saves, and writes a commit whenever asked. Each commit has the files as they are then.
class CommitWriter {
public:
    /// Continues after `exported`, or starts a branch. Writes a commit of `state` unless it is exactly
    /// what was exported.
    CommitWriter(const std::optional<ExportPosition>& exported, const responses::SavedState& state);

    /// `body` is that of the save's response.
    void apply(const responses::Save& save, std::string_view body);
    /// Marks the next commit.
    void note_gap(std::string why) { gaps_.push_back(std::move(why)); }
    /// `files`: the entries of one edit, or those of one state transfer. Apply their saves first.
    void commit_edit(std::span<const responses::EditedFile> files);
    /// Commits the saves after the last edit, if they change a file. A backup that unlocks its guest
    /// after another edit leaves such saves.
    void commit_remainder();

    std::size_t buffered_bytes() const { return commands_.size(); }
    /// The complete input for one run of `git fast-import`.
    std::string take_commands();
    std::uint64_t commit_count() const { return commit_count_; }
    std::uint64_t gap_count() const { return gap_count_; }
    /// How many values and whole files the last commit hides.
    std::uint64_t hidden() const { return hidden_; }
    const ExportPosition& position() const { return position_; }

private:
    struct TreeChanges {
        std::string commands;
        std::vector<std::string> paths;
        std::string trailers;
    };

    struct ExportedFile {
        std::uint64_t digest = 0;
        std::uint64_t hidden = 0;
    };

    /// Moves `pending_` into `files_`.
    TreeChanges settle();
    /// `text` ends with its trailers, or with an empty line.
    void commit(const std::string& author, std::string text, const responses::Point& point,
                const TreeChanges& changes);

    ExportPosition position_;
    bool has_parent_;
    std::map<std::string, responses::SavedFile> pending_;  ///< their `data` is not encoded
    responses::Point last_save_;
    std::map<std::string, ExportedFile> files_;      ///< of the last commit
    std::map<std::string, std::uint64_t> withheld_;  ///< inodes by path
    std::vector<std::string> gaps_;
    std::string commands_;
    std::uint64_t commit_count_ = 0;
    std::uint64_t gap_count_ = 0;
    std::uint64_t hidden_ = 0;
};

}  // namespace cfsgate::clients::git
