// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/salvage.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <system_error>

#include "store/change/replay.h"
#include "store/files/file_io.h"
#include "store/files/file_sum.h"
#include "store/files/layout.h"
#include "store/files/new_store.h"
#include "store/files/snapshot.h"
#include "store/files/snapshot_list.h"
#include "store/recovery/leftovers.h"
#include "store/recovery/rebuild.h"
#include "store/recovery/unpack_survey.h"
#include "store/rescue/tree_file_probe.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kListedMax = 20;

// --- Replay ---

struct Replayed {
    MemoryTree tree;
    std::optional<Finding> stopped;  ///< at a record that does not apply
};

Result<Replayed> replay_in_memory(const PastSource& source, MemoryTree base,
                                  const JournalSurvey& journal, Sequence upto) {
    Replayed done{std::move(base), {}};
    MemoryTree& tree = done.tree;
    const auto apply_one = [&](Sequence sequence, std::string_view payload) -> Status {
        // A state transfer that fails may have changed the tree.
        std::optional<MemoryTree> before;
        if (is_takeover_record(payload)) before = tree;
        if (const auto applied = replay_record(tree, payload); !applied) {
            if (before) tree = std::move(*before);
            done.stopped = {"journal record " + std::to_string(sequence.value()),
                            applied.error().detail};
            return fail(Errno::Corrupt);
        }
        tree.set_journal(sequence);
        return {};
    };
    const Status read =
        read_records(source.directory, source.ids.store, journal, tree.journal(), upto, apply_one);
    if (!read && read.error().code == Errno::NotFound) {
        return fail(Errno::InputOutput,
                    source.directory + ": the journal changed while it was being read");
    }
    if (!done.stopped) CFSGATE_TRY(read);
    return done;
}

/// Entries that are not the same in both.
std::vector<Finding> differences(const MemoryTree& file, const MemoryTree& rebuilt) {
    std::vector<Finding> found;
    const auto say = [&](const Inode& inode, const char* what) {
        found.push_back({"tree.mdb", "inode " + std::to_string(inode.number.value()) + " (" +
                                         inode.name + ") " + what});
    };
    for (const auto& [number, node] : file.nodes()) {
        const auto other = rebuilt.nodes().find(number);
        if (other == rebuilt.nodes().end()) {
            say(node.inode, "does not match the journal: it should not exist");
        } else if (other->second.inode != node.inode || *other->second.content != *node.content) {
            say(node.inode, "does not match the journal");
        }
    }
    for (const auto& [number, node] : rebuilt.nodes()) {
        if (!file.nodes().contains(number))
            say(node.inode, "does not match the journal: it is missing");
    }
    if (found.empty() && file.head() != rebuilt.head()) {
        found.push_back({"tree.mdb", "its head record does not match the journal"});
    }
    if (found.size() > kListedMax) {
        const std::size_t more = found.size() - kListedMax;
        found.resize(kListedMax);
        found.push_back({"tree.mdb", "and " + std::to_string(more) + " more"});
    }
    return found;
}

// --- All of it ---

class Salvager {
public:
    Salvager(std::string directory, Loss loss, const SalvageOptions& options)
        : directory_(std::move(directory)),
          options_(options),
          goal_{.loss = loss, .verify_tree = options.thorough} {}

    Result<Salvage> run() {
        UnpackEvidence unpack = CFSGATE_TRY(survey_unpack(directory_));
        const LeftoverPlan leftovers = plan_leftovers(unpack);
        if (leftovers.action == LeftoverAction::Refuse) {
            return tl::unexpected(leftover_refusal(directory_, leftovers));
        }
        ignored_ = leftovers.files;
        result_.has_leftovers = !ignored_.empty();
        probe_tree();
        CFSGATE_TRY(learn_state());
        survey_ = CFSGATE_TRY(survey_store(directory_, result_.state, SurveyDepth::Full, ignored_));
        survey_.state_known = result_.state_known;
        survey_.unpack = std::move(unpack);
        survey_.tree = describe_tree_file();
        for (const Finding& finding : survey_.damage) damaged(finding.where, finding.what);

        const RecoveryPlan plan = CFSGATE_TRY(rehearse());
        report_damage(plan);
        if (plan.refusal == Refusal::NoBase) return nothing_can_be_had();
        if (plan.refusal) return would_lose_data();
        take_tree(plan);
        result_.mending = mend_tree(result_.tree);
        report_loss(plan);
        list_unused();
        if (goal_.loss != Loss::Accept && result_.loses_something()) return would_lose_data();
        return std::move(result_);
    }

private:
    void damaged(std::string where, std::string what) {
        result_.damage.push_back({std::move(where), std::move(what)});
    }

    void probe_tree() {
        auto probe = probe_tree_file(directory_ + "/tree.mdb");
        if (!probe && probe.error().code == Errno::NotFound) {
            // A process that ended in the pages of this file has put it aside; some pages can still be read.
            auto damaged_tree = probe_tree_file(directory_ + "/" + kDamagedTreeName);
            tree_was_set_aside_ = damaged_tree.has_value();
            if (damaged_tree) probe = std::move(damaged_tree);
        }
        if (probe) {
            probe_ = std::move(*probe);
        } else {
            probe_error_ = probe.error();
        }
    }

    /// The state file counts as one of many: it says little, and a start can have made it anew.
    Status learn_state() {
        auto state = read_state_file(directory_);
        if (!state && state.error().code != Errno::NotFound && !is_damage(state.error())) {
            return tl::unexpected(state.error());
        }
        const std::uint64_t store =
            CFSGATE_TRY(find_store(state ? state->ids.store : std::uint64_t{0}));
        if (state && state->ids.store == store) {
            if (state->word == StateFile::Word::Filling) {
                return fail(Errno::NotFound,
                            directory_ + ": an import was interrupted; run it again");
            }
            result_.state = std::move(*state);
            result_.state_known = true;
            compare_tree_file();
            return {};
        }
        const bool ours = probe_ && probe_->ids.store == store && probe_->ids.file_system != 0;
        result_.state.ids = {store, ours ? probe_->ids.file_system : random_id()};
        result_.state.from_empty = false;
        damaged(kStateFileName, state ? "belongs to another store than the other files"
                                : state.error().code == Errno::NotFound
                                    ? "is missing"
                                    : "is unreadable or not a valid cfsgate state file");
        return {};
    }

    /// To the byte what it was when it was left, where that is known.
    void compare_tree_file() {
        if (!result_.state.clean() || !result_.state.tree) return;
        const auto sum = sum_file(directory_ + "/tree.mdb");
        if (sum ? *sum == *result_.state.tree : sum.error().code == Errno::NotFound) return;
        was_altered_ = true;
        damaged("tree.mdb", sum ? "has changed since the daemon stopped" : sum.error().detail);
    }

    /// Most of what is there belongs to the store; a file of another one is the exception. `of_state`: the
    /// id in the state file, or 0.
    Result<std::uint64_t> find_store(std::uint64_t of_state) const {
        if (result_.has_leftovers) return of_state;  // the archive is complete
        std::map<std::uint64_t, std::size_t> votes;
        if (of_state != 0) ++votes[of_state];
        for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(directory_))) {
            const auto header = read_snapshot_file(directory_ + "/" + snapshot.file, nullptr);
            if (header) ++votes[header->store_id];
        }
        for (const auto number : CFSGATE_TRY(segment_numbers(directory_))) {
            const auto header = read_segment_header(directory_, number);
            if (header) ++votes[header->store_id];
        }
        if (probe_ && probe_->ids.store != 0) votes[probe_->ids.store] += 2;
        if (votes.empty()) {
            if (!probe_)
                return fail(Errno::NotFound, directory_ + ": no store found; check --state");
            return random_id();
        }
        const auto most =
            std::max_element(votes.begin(), votes.end(),
                             [](const auto& a, const auto& b) { return a.second < b.second; });
        return votes[of_state] == most->second ? of_state : most->first;
    }

    bool probe_is_ours() const {
        return probe_->ids.store == 0 || probe_->ids.store == result_.state.ids.store;
    }

    TreeTrust tree_trust() const {
        const StateFile& state = result_.state;
        if (!result_.state_known || was_altered_ || tree_was_set_aside_) return TreeTrust::None;
        if (state.clean()) return TreeTrust::Clean;
        const std::string boot = options_.boot_id ? options_.boot_id() : system_boot_id();
        const bool same_boot = !boot.empty() && state.boot_id == boot && !result_.has_leftovers;
        return same_boot ? TreeTrust::SameBoot : TreeTrust::None;
    }

    SurveyedTree describe_tree_file() const {
        SurveyedTree tree;
        tree.trust = tree_trust();
        if (!probe_) return tree;
        tree.at = probe_->tree.journal();
        if (!probe_is_ours()) return tree;
        tree.condition = probe_->is_sound() ? TreeCondition::Sound : TreeCondition::Inconsistent;
        if (!probe_->unreadable.empty()) tree.condition = TreeCondition::Partial;
        return tree;
    }

    Result<Replayed> follow(const RecoveryRoute& route) const {
        const PastSource source{directory_, result_.state.ids, result_.state.from_empty};
        MemoryTree base = route.base == BaseKind::TreeFile ? probe_->tree : MemoryTree();
        if (route.base == BaseKind::Snapshot) {
            SurveyedSnapshot snapshot = survey_.snapshots[route.snapshot];
            CFSGATE_TRY(load_snapshot(source, snapshot, base));
            if (snapshot.fault) return tl::unexpected(*snapshot.fault);
        }
        return replay_in_memory(source, std::move(base), survey_.journal, route.upto);
    }

    /// Builds the trees that the planner considers, and plans again with each result.
    Result<RecoveryPlan> rehearse() {
        if (const auto route = tree_file_route(survey_)) {
            file_tree_ = CFSGATE_TRY(follow(*route));
            if (file_tree_.stopped) survey_.tree.limit = file_tree_.tree.journal();
        }
        RecoveryPlan plan = plan_recovery(survey_, goal_);
        std::map<std::pair<BaseKind, std::size_t>, Finding> stops;
        while (plan.rebuild) {
            const RecoveryRoute route = *plan.rebuild;
            rebuilt_ = CFSGATE_TRY(follow(route));
            const std::pair key(route.base, route.snapshot);
            if (!rebuilt_.stopped) {
                if (stops.contains(key)) rebuilt_.stopped = stops.at(key);
                break;
            }
            stops[key] = *rebuilt_.stopped;
            const bool is_snapshot = route.base == BaseKind::Snapshot;
            (is_snapshot ? survey_.snapshots[route.snapshot].limit : survey_.empty_limit) =
                rebuilt_.tree.journal();
            plan = plan_recovery(survey_, goal_);
        }
        if (!plan.wants_comparison) return plan;
        differences_ = differences(file_tree_.tree, rebuilt_.tree);
        survey_.tree.matches_rebuild = differences_.empty();
        return plan_recovery(survey_, goal_);
    }

    void report_damage(const RecoveryPlan& plan) {
        if (rebuilt_.stopped && rebuilt_.tree.journal() < plan.end) {
            damaged(rebuilt_.stopped->where, rebuilt_.stopped->what);
        }
        if (plan.needs_tree_file) complain_about_tree_file();
        for (const Finding& finding : differences_) damaged(finding.where, finding.what);
        const SurveyedTree& tree = survey_.tree;
        if (plan.rebuild && plan.route.base == BaseKind::TreeFile && tree.at > plan.end &&
            tree.at > plan.rebuild->upto && tree.trust != TreeTrust::None &&
            tree.condition == TreeCondition::Sound) {
            damaged("the journal", "ends at record " + std::to_string(plan.end.value()) +
                                       ", but tree.mdb is at " + std::to_string(tree.at.value()));
        }
    }

    /// After a power cut tree.mdb is not needed if the rest is whole.
    void complain_about_tree_file() {
        if (!probe_) {
            damaged("tree.mdb",
                    probe_error_.code == Errno::NotFound ? "is missing" : probe_error_.detail);
            return;
        }
        if (tree_was_set_aside_) damaged("tree.mdb", "crashed the daemon and was moved aside");
        if (!probe_is_ours()) damaged("tree.mdb", "belongs to another store");
        for (const Finding& finding : probe_->unreadable) damaged(finding.where, finding.what);
        for (const Finding& finding : probe_->findings) damaged(finding.where, finding.what);
    }

    tl::unexpected<Error> nothing_can_be_had() const {
        std::string text = directory_ + ": no state can be recovered";
        for (const Finding& finding : result_.damage) {
            text += "; " + finding.where + ": " + finding.what;
        }
        return fail(Errno::Corrupt, text + "; recover the node from a backup");
    }

    tl::unexpected<Error> would_lose_data() const {
        return fail(Errno::Corrupt, "cannot read the store in " + directory_ +
                                        ": it is corrupt and may have lost changes; see cfsgate "
                                        "repair --dry-run");
    }

    void take_tree(const RecoveryPlan& plan) {
        const RecoveryRoute& route = plan.route;
        if (route.base != BaseKind::TreeFile) {
            const bool is_snapshot = route.base == BaseKind::Snapshot;
            result_.source =
                (is_snapshot ? survey_.snapshots[route.snapshot].file : "the empty initial state") +
                " and the journal";
            result_.tree = std::move(rebuilt_.tree);
            return;
        }
        result_.source = probe_->unreadable.empty() ? "tree.mdb" : "the readable part of tree.mdb";
        if (route.upto > route.after) result_.source += " and the journal";
        result_.lost = probe_->unreadable;
        result_.tree = std::move(file_tree_.tree);
    }

    void report_loss(const RecoveryPlan& plan) {
        const std::uint64_t got = plan.route.upto.value();
        const std::uint64_t last = plan.loss.last_known.value();
        const std::string version = std::to_string(result_.tree.head().version.value());
        if (plan.loss.records) {
            result_.lost.push_back(
                {"the journal", record_range_text(got + 1, last) +
                                    " cannot be applied: the changes after version " + version});
        }
        if (plan.loss.unverified_tree) {
            result_.lost.push_back({"tree.mdb",
                                    "has changed since the daemon stopped, and the journal needed "
                                    "to verify it is corrupt: any entry may be wrong or missing"});
        } else if (plan.loss.open_end) {
            result_.lost.push_back(
                {"the journal", "nothing is readable after record " + std::to_string(got) +
                                    ": changes after version " + version + " may be lost"});
        }
        // Each record makes one version.
        Version newest(result_.tree.head().version.value() + last - got);
        if (survey_.tree.trust != TreeTrust::None && probe_ && probe_is_ours()) {
            newest = std::max(newest, probe_->tree.head().version);
        }
        for (const SurveyedSnapshot& snapshot : survey_.snapshots) {
            newest = std::max(newest, snapshot.version);
        }
        const std::uint64_t margin = plan.loss.open_end ? kStrayDistanceMax : 0;
        result_.last_known = Sequence(last + margin);
        result_.newest_known = Version(newest.value() + margin);
    }

    void list_unused() {
        const Sequence got = result_.tree.journal();
        for (const SurveyedSnapshot& snapshot : survey_.snapshots) {
            if (snapshot.fault || (snapshot.automatic && snapshot.at > got)) {
                result_.unused.push_back(snapshot.file);
            }
        }
        result_.last_segment = result_.state.journal.segment;
        for (const SurveyedSegment& segment : survey_.journal.segments) {
            result_.last_segment = std::max(result_.last_segment, segment.number);
            if (!segment.good || segment.unreadable || segment.first > got.value() + 1) {
                result_.unused.push_back(segment_name(segment.number));
            }
        }
    }

    std::string directory_;
    SalvageOptions options_;
    RecoveryGoal goal_;
    Salvage result_;
    std::vector<std::string> ignored_;
    Survey survey_;
    std::optional<TreeFileProbe> probe_;
    Error probe_error_{};
    bool was_altered_ = false;
    bool tree_was_set_aside_ = false;
    Replayed file_tree_;  ///< tree.mdb with the records that it lacked
    Replayed rebuilt_;    ///< the result of RecoveryPlan::rebuild
    std::vector<Finding> differences_;
};

}  // namespace

Result<Salvage> read_stopped_store(const std::string& directory, Loss loss,
                                   const SalvageOptions& options) {
    std::error_code error;
    if (!std::filesystem::is_directory(directory, error)) {
        return fail(Errno::NotFound, directory + ": no such directory; check --state");
    }
    return Salvager(directory, loss, options).run();
}

Result<Salvage> salvage(const std::string& directory, const SalvageOptions& options) {
    return read_stopped_store(directory, Loss::Accept, options);
}

}  // namespace cfsgate::store
