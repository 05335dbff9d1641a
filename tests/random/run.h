// SPDX-License-Identifier: Apache-2.0
// Performs a sequence of acts on real parts in directories of its own, and compares with what should be.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/json.h"
#include "tests/random/act.h"
#include "tests/random/broken.h"
#include "tests/random/host.h"
#include "tests/random/tree.h"

namespace cfsgate::sequences {

class Run {
public:
    explicit Run(Host& host) : host_(host), places_(host.places()) { points_[1] = {}; }

    /// Throws Broken.
    void perform(const std::vector<Act>& acts);

private:
    using json = nlohmann::json;

    /// A moment of the past.
    struct Point {
        Tree tree;
        std::uint32_t time = 0;
        bool sure = true;  ///< the history must know it
    };
    /// What an act that was killed may have left.
    struct Doubt {
        std::vector<Tree> trees;
        bool any_mixture = false;  ///< each path as in one of them, or not there
    };
    /// What was done to the store's files. Journal and snapshots stay damaged until the store is a new
    /// one: a start that trusts tree.mdb does not read them.
    struct Damage {
        bool tree = false;
        bool past = false;
        bool named = false;  ///< a snapshot that somebody has made; no start needs it
        bool other = false;
        bool last_record = false;  ///< perhaps
        /// The last daemon did not stop. A start believes its tree.mdb, which somebody has kept open; a
        /// repair can vouch for it only by the journal.
        bool unclean = false;
        bool state = false;  ///< the state file, which has the checksum of tree.mdb

        bool any() const { return tree || past || other; }
        /// Then not everything can be had any more.
        bool is_fatal(bool tree_is_empty) const {
            return tree && (past || (state && tree_is_empty));
        }
        /// Then the files may equal those of an earlier state that has lost only its state file.
        bool hides_loss() const { return unclean && state && past; }
        /// Then nobody can say whether something is lost. Without the state file an empty tree may have
        /// had entries, and only tree.mdb shows that the journal has not lost its last records.
        bool leaves_doubt(bool tree_is_empty) const {
            return ((tree || unclean || state) && past) ||
                   (state && (tree || unclean || tree_is_empty));
        }
    };

    struct Found;

    void perform(const Act& act);
    void dispatch(const Act& act);
    void heal(const Act& act);
    void settle(const std::string& rule, const Found& found);
    /// Whether the last act's fault ended it early.
    bool interrupted(const Ending& ending) const { return host_.faulted() && ending.code != 0; }
    const std::string& last_line() const { return host_.transcript().back(); }

    std::optional<json> ask(const Act& act, const json& request);
    void change(const Act& act);
    void mark(const Act& act);
    void restore(const Act& act);
    void check_restored(const Act& act, const json& answer, const Tree& then);
    void check_refusal(const Act& act, const json& answer, const Tree& then);
    void purge(const Act& act);
    void check_purged(std::set<std::uint64_t> texts);
    void snapshot(const Act& act);
    void back_up(const Act& act);
    void start(const Act& act);
    void started();
    void stop(const Act& act);
    void repair(const Act& act);
    void recover(const Act& act);
    void import(const Act& act);
    bool import_offline(const Act& act, const std::string& file);
    void harm(const Act& act);
    void begin_new_past();
    void forget_what_is_damaged();

    struct Found {
        std::uint64_t version = 0;
        Tree tree;
        std::set<std::string> purged;
    };
    static Found to_found(const json& answer);
    Found look();
    /// The tree is as it should be; remembers it.
    void check_tree(const std::string& when);
    void remember(const Found& found);
    bool explains(const Doubt& doubt, const Tree& found) const;
    void check_past(const std::string& position, const Point& point);
    void check_some_past();
    void finish();
    std::map<std::string, std::string> files_of_state() const;

    Host& host_;
    const Places& places_;

    Texts texts_;
    Tree tree_;
    std::uint64_t version_ = 0;
    std::optional<Doubt> doubt_;
    /// What a failed act may have left in the journal, until the next change is acknowledged.
    std::vector<Doubt> unflushed_;
    bool needs_healing_ = false;             ///< the running daemon has had an I/O error
    bool history_may_be_set_aside_ = false;  ///< a start or repair could not read a file
    Doubt last_change_;                      ///< the tree before it, and in the middle of it
    Doubt previous_change_;
    Damage damage_;
    bool tree_was_corrupted_ = false;  ///< a repair that reports loss may keep wrong content
    bool abandoned_ = false;
    bool has_store_ = false;
    bool all_may_be_lost_ = false;  ///< a repair has said so

    std::map<std::uint64_t, Point> points_;  ///< by version
    struct Mark {
        std::uint64_t version = 0;
        std::uint32_t time = 0;
    };
    std::map<std::uint64_t, Mark> marks_;
    std::map<std::string, Point> snapshots_;
    std::map<std::string, Tree> backups_;
    std::map<std::string, Tree> exports_;
    /// Of each inode: where it ever was, and which texts it ever held.
    struct Life {
        std::set<std::string> paths;
        std::set<std::uint64_t> texts;
        bool purged = false;
    };
    std::map<std::uint64_t, Life> lives_;
    std::size_t acts_done_ = 0;
};

}  // namespace cfsgate::sequences
