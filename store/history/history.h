// SPDX-License-Identifier: Apache-2.0
// The past of a store, read from its files: the journal's records, and the tree at any of them. The
// same for a store that nobody uses and for one that a daemon is changing.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "store/base/result.h"
#include "store/files/journal_reader.h"
#include "store/history/past_state.h"
#include "store/history/past_tree.h"
#include "store/history/purged.h"
#include "store/history/snapshots.h"
#include "store/model/operation.h"
#include "store/model/origin.h"
#include "store/recovery/deletion.h"

namespace cfsgate::store {

/// One journal record, without what it wrote.
struct HistoryRecord {
    enum class Kind : std::uint8_t {
        Create,
        Write,
        MakeDirectory,
        Delete,
        Rename,
        SetMtime,
        Unlock,
        Takeover,  ///< another node's tree replaced the one here
    };
    Kind kind = Kind::Create;
    Sequence sequence;
    Version version;  ///< the tree's, after it
    Stamp stamp;      ///< of a takeover: node 0 and this node's clock
    std::string path;
    std::string target;                  ///< of a rename
    std::uint32_t offset = 0;            ///< of a write
    std::uint32_t bytes = 0;             ///< of a write
    bool truncate = false;               ///< of a write
    std::uint32_t mtime = 0;             ///< of a set mtime
    std::string from;                    ///< of a takeover: whose tree
    std::uint64_t removed = 0, put = 0;  ///< entries, of a takeover
    Origin origin = {};                  ///< of a change that this node has taken in
};
std::string_view to_string(HistoryRecord::Kind kind);
/// The record with this payload. Errors: BadMessage.
Result<HistoryRecord> describe_record(Sequence sequence, std::string_view payload);
/// Whether it changed an entry at or below one of these paths. Takeovers may have.
bool concerns(const HistoryRecord& record, const std::vector<std::string>& paths);

/// Journal records that are damaged or missing, both ends included.
struct HistoryGap {
    Sequence first;  ///< 0: nobody knows where it begins
    Sequence last;

    friend bool operator==(const HistoryGap&, const HistoryGap&) = default;
};

struct HistoryQuery {
    /// The entry, all below it, and renames from or to there; "" is everything. Takeovers are always
    /// found, since they do not say paths.
    std::string path = {};
    std::uint32_t since = 0;  ///< by the stamps, in seconds since 1970
    std::uint32_t until = UINT32_MAX;
    bool oldest_first = false;
    /// Goes on there: with the records before it, or behind it where the oldest come first.
    std::optional<Sequence> from = {};
    std::size_t most = 100;
};

/// A point in the past: a version of the tree, an exact journal record, a snapshot by its name, or
/// a time (time_lookup.h).
struct At {
    std::uint32_t time = 0;
    std::uint32_t now = UINT32_MAX;  ///< later timestamps are known to be wrong
};
using Position = std::variant<Version, Sequence, std::string, At>;

inline constexpr std::string_view kTimePositionPrefix = "time:";
/// "17" is a version, "#17" a journal record, "time:17" seconds since 1970, and anything else a
/// snapshot. Errors: Invalid.
Result<Position> parse_position(std::string_view text);

/// Threads: any. Retention is deferred while one exists, so do not keep it between requests.
class History {
public:
    /// Errors: NotFound, Corrupt: there is no store.
    static Result<History> open(const std::string& directory, SharedIndex index = {});

    /// `gaps` gets the gaps that the search has met. The end of the last segment is none: it
    /// may be written just now.
    Result<std::vector<HistoryRecord>> find(const HistoryQuery& query,
                                            std::vector<HistoryGap>* gaps = nullptr) const;
    /// All gaps, oldest first. Reads the whole journal, but decodes no record.
    Result<std::vector<HistoryGap>> find_gaps() const;
    /// The journal record after which the tree was so. Errors: NotFound; also for a version of an earlier tree
    /// whose place another one has taken, unless the present tree had that version too.
    Result<Sequence> locate(const Position& position) const;
    /// Errors: NotFound where the past does not reach back so far.
    Result<MemoryTree> tree_at(Sequence at) const { return load_past_tree(source_, at); }
    /// The same, and from the condensed history if the journal no longer has it.
    Result<PastState> state_at(Sequence at) const;
    const PastSource& source() const { return source_; }
    Result<std::vector<SnapshotFile>> snapshots() const {
        return list_snapshots(source_.directory);
    }
    /// A path that was purged.
    Result<Purged> purged() const { return read_purged(source_.directory); }

private:
    History(PastSource source, HistoryPin pin)
        : source_(std::move(source)), pin_(std::make_shared<HistoryPin>(std::move(pin))) {}
    Result<Sequence> locate_version(const JournalReader& journal, Version version) const;
    Result<Sequence> locate_snapshot(const std::string& name) const;

    PastSource source_;
    std::shared_ptr<const HistoryPin> pin_;
};

/// The state at `position` in the history of this directory. `last` returns its newest record, and is
/// called once the position is known. Errors: those of History::locate() and History::state_at().
Result<PastState> load_state_at(const std::string& directory, Position position,
                                const std::function<Sequence()>& last, SharedIndex index = {});

}  // namespace cfsgate::store
