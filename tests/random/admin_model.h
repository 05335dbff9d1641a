// SPDX-License-Identifier: Apache-2.0
// What a start with `config-db = keep` may serve after the administrator's actions. No I/O.
//
// An interrupted action may or may not have taken effect, so the model is a set of alternatives.
// A start must agree with one of them, which then becomes the only one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace cfsgate::sequences {

/// The checksum of a file's content, or nothing if the file does not exist.
using FileValue = std::optional<std::uint32_t>;
/// The files of the root directory, by name.
using Files = std::map<std::string, std::uint32_t>;
using FileVersion = std::pair<std::string, std::uint32_t>;

FileValue value_in(const Files& files, const std::string& name);
std::string to_text(const Files& files);

class AdminModel {
public:
    /// A row that was changed with sqlite3 and has not taken effect yet.
    struct Edit {
        FileValue base;
        FileValue value;
        bool overtaken = false;  ///< the file was also changed through the mount, afterwards
        bool revoked = false;    ///< its config.db was deleted or replaced, so it may be dropped

        friend auto operator<=>(const Edit&, const Edit&) = default;
    };
    using Edits = std::map<std::string, Edit>;

    /// A copy of config.db.
    struct Copy {
        Files rows;
        Edits edits;
    };
    /// Whether this version is in the data that a notice refers to.
    using IsKept = std::function<bool(const FileVersion&)>;

    /// Through the mount. `interrupted`: it was not acknowledged.
    void change(const std::string& name, FileValue value, bool interrupted);
    /// Returns what is wrong with the running daemon's files, or "".
    std::string observe(const Files& served);

    void edit_row(const std::string& name, FileValue base, FileValue value);
    Copy copy(const Files& rows) const { return {rows, row_edits_}; }
    /// `rows`: those of the config.db that is overwritten, if there is one.
    void put_back(const Copy& copy, const std::optional<Files>& rows);
    /// A fault has struck an update of a config.db that had these rows. If the daemon crashes before
    /// its next attempt, its record can still name that copy as the current one.
    void interrupt_update(const std::optional<Files>& rows);
    /// The daemon has attempted an update without a fault.
    void record_update();
    /// `certain`: the daemon is stopped, and has recorded that it wrote config.db.
    void delete_database(const Files& rows, bool certain);
    /// The directory may also hold `archive`'s store, or a config.db with these rows.
    void add_alternatives(const AdminModel& archive, const std::vector<Files>& databases);
    /// After an incomplete unpack: the edits in config.db may be merged into any of the stores. An
    /// overwritten journal has lost its later records, so the store may be at an earlier snapshot.
    void add_mixtures(bool is_journal_overwritten);
    /// After a refusal, the administrator has asked for exactly this state, or for the store.
    void choose(const Files& files);
    /// The administrator has chosen an incomplete archive, whose journal can end anywhere. The start
    /// may serve `files` if each has had that content. What it displaces must still be kept.
    void add_earlier_state(const Files& files);
    void choose_store();
    /// Data that was set aside need not be reported any more.
    void acknowledge();

    void interrupt_start();
    /// Returns what is wrong with the result of a start, or "".
    std::string finish_start(const Files& served, const IsKept& is_kept);

    /// Whether config.db may have been deleted or replaced since the last start.
    bool database_displaced() const;
    bool must_be_replaced() const;
    bool is_superseded(const Files& rows) const { return superseded_.contains(rows); }
    bool has_edits() const { return !row_edits_.empty(); }
    bool is_edited(const std::string& name) const { return row_edits_.contains(name); }

private:
    struct Alternative {
        Files store;
        std::optional<Files> replacement;  ///< replaces the whole state at the next start
        Edits edits;
        std::set<FileVersion> owed;       ///< must be served, or kept and reported
        bool needs_stale_record = false;  ///< impossible after record_update()

        friend auto operator<=>(const Alternative&, const Alternative&) = default;
    };

    /// Every result that a start may have.
    static std::vector<Alternative> outcomes_of(const Alternative& before);
    void transform(const std::function<void(Alternative&)>& change, bool keep_previous = false);
    void displace(const std::optional<Files>& rows);

    std::set<Alternative> alternatives_{Alternative()};
    Edits row_edits_;  ///< those in the present config.db
    /// What the daemon last wrote to config.db, if the administrator has displaced that file.
    std::optional<Files> written_;
    std::set<Files> superseded_;      ///< by interrupted updates
    std::set<FileVersion> versions_;  ///< that files have ever had
    std::set<Files> states_;          ///< that the store has had
    /// Their edits were merged, but config.db may not have been rewritten since.
    std::set<std::string> merged_rows_;
    bool foreign_database_ = false;
};

}  // namespace cfsgate::sequences
