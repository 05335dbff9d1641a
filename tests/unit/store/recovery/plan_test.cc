// SPDX-License-Identifier: Apache-2.0
// The recovery plan and the leftover plan over all combinations of their inputs. No files are used.
#include "store/recovery/plan.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::store {
namespace {

/// Decodes a number as a sequence of choices. The combination exists if nothing remains.
class Choices {
public:
    explicit Choices(std::size_t number) : rest_(number) {}
    std::size_t of(std::size_t count) { return std::exchange(rest_, rest_ / count) % count; }
    bool flag() { return of(2) == 1; }
    bool exists() const { return rest_ == 0; }

private:
    std::size_t rest_;
};

/// Runs of valid records: the first, and one past the last.
using Runs = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

JournalSurvey journal_of(const Runs& runs) {
    JournalSurvey journal;
    for (const auto& [first, next] : runs) {
        SurveyedSegment& segment = journal.segments.emplace_back();
        segment.good = true;
        segment.first = first;
        segment.next = next;
    }
    return journal;
}

SurveyedSnapshot snapshot_at(std::uint64_t at, bool automatic = true, bool corrupt = false) {
    SurveyedSnapshot snapshot;
    snapshot.at = Sequence(at);
    snapshot.automatic = automatic;
    snapshot.verified = !corrupt;
    if (corrupt) snapshot.fault = Error{Errno::Corrupt, "checksum mismatch"};
    return snapshot;
}

Survey chosen_survey(Choices& choose) {
    static const std::array<Runs, 5> journals{
        {{}, {{1, 11}, {11, 21}}, {{11, 21}}, {{1, 8}, {11, 21}}, {{1, 11}, {11, 16}}}};
    Survey survey;
    survey.journal = journal_of(journals.at(choose.of(journals.size())));
    survey.journal.written = Sequence(choose.flag() ? 20 : 0);
    survey.journal.open_end = choose.flag();
    const std::size_t origin = choose.of(3);
    survey.state_known = origin != 0;
    survey.from_empty = origin == 2;
    if (choose.flag()) survey.snapshots.push_back(snapshot_at(5));
    if (const std::size_t kind = choose.of(5); kind != 0) {
        survey.snapshots.push_back(snapshot_at(kind == 4 ? 25 : 12, kind != 2, kind == 3));
    }
    survey.tree.condition = static_cast<TreeCondition>(choose.of(4));
    survey.tree.trust = static_cast<TreeTrust>(choose.of(4));
    survey.tree.at = Sequence(std::array<std::uint64_t, 3>{6, 20, 30}.at(choose.of(3)));
    return survey;
}

bool has_record(const Survey& survey, std::uint64_t record) {
    return std::ranges::any_of(survey.journal.segments, [&](const SurveyedSegment& segment) {
        return segment.first <= record && record < segment.next;
    });
}

/// The rule that a usable plan breaks, or null.
const char* route_violation(const Survey& survey, const RecoveryGoal& goal,
                            const RecoveryRoute& route) {
    for (std::uint64_t record = route.after.value() + 1; record <= route.upto.value(); ++record) {
        if (!has_record(survey, record)) return "replays a missing record";
    }
    if (goal.upto && route.upto > *goal.upto) return "passes the requested record";
    if (route.base == BaseKind::Snapshot) {
        const SurveyedSnapshot& base = survey.snapshots.at(route.snapshot);
        if (base.fault || base.at != route.after) return "uses a corrupt snapshot";
        if (goal.automatic_only && !base.automatic) return "uses a named snapshot";
    }
    if (route.base == BaseKind::EmptyTree && !survey.from_empty && goal.loss != Loss::Accept) {
        return "invents an empty tree";
    }
    if (route.base == BaseKind::TreeFile &&
        (goal.upto || survey.tree.condition == TreeCondition::Unusable)) {
        return "uses an unusable tree.mdb";
    }
    return nullptr;
}

const char* loss_violation(const Survey& survey, const RecoveryGoal& goal,
                           const RecoveryPlan& plan) {
    const bool sound = survey.tree.condition == TreeCondition::Sound;
    const bool proven = sound && survey.tree.trust >= TreeTrust::HeldOpen;
    const bool from_file = plan.route.base == BaseKind::TreeFile;
    if (plan.loss.any()) {
        if (goal.loss == Loss::Refuse) return "accepts a loss without permission";
        const bool permitted = goal.loss == Loss::Accept || (from_file && proven);
        return permitted ? nullptr : "accepts a loss without a trusted tree.mdb";
    }
    if (goal.upto) return plan.route.upto == *goal.upto ? nullptr : "stops early";
    Sequence last = std::max(survey.journal.end(), survey.journal.written);
    for (const SurveyedSnapshot& snapshot : survey.snapshots) {
        if (snapshot.verified && snapshot.automatic) last = std::max(last, snapshot.at);
    }
    if (proven) last = std::max(last, survey.tree.at);
    if (plan.route.upto < last) return "hides a lost record";
    if (survey.journal.open_end && !(sound && survey.tree.trust == TreeTrust::Clean)) {
        return "hides an open end";
    }
    const bool trusted = sound && survey.tree.trust != TreeTrust::None;
    return from_file && !trusted ? "trusts an unverified tree.mdb" : nullptr;
}

TEST(RecoveryPlanTest, NoCombinationHidesALossOrUsesAnInvalidRoute) {
    std::map<BaseKind, int> bases;
    std::map<Refusal, int> refusals;
    const std::array<RecoveryGoal, 5> goals{{
        {.loss = Loss::AcceptAfterTrustedTree, .automatic_only = true},
        {.loss = Loss::Refuse},
        {.loss = Loss::Accept},
        {.loss = Loss::Accept, .verify_tree = true},
        {.upto = Sequence(14)},
    }};
    for (std::size_t number = 0;; ++number) {
        Choices choose(number);
        const Survey survey = chosen_survey(choose);
        if (!choose.exists()) break;
        for (const RecoveryGoal& goal : goals) {
            const RecoveryPlan plan = plan_recovery(survey, goal);
            if (plan.refusal) {
                ++refusals[*plan.refusal];
                ASSERT_TRUE(goal.loss != Loss::Accept || plan.refusal == Refusal::NoBase) << number;
                continue;
            }
            ++bases[plan.route.base];
            ASSERT_STREQ(route_violation(survey, goal, plan.route), nullptr) << number;
            ASSERT_STREQ(loss_violation(survey, goal, plan), nullptr) << number;
        }
    }
    EXPECT_EQ(bases.size(), 3U);
    EXPECT_EQ(refusals.size(), 2U);
}

Survey intact_survey() {
    Survey survey;
    survey.from_empty = true;
    survey.journal = journal_of({{1, 11}, {11, 21}});
    survey.snapshots = {snapshot_at(5), snapshot_at(12)};
    survey.tree.condition = TreeCondition::Sound;
    survey.tree.at = Sequence(18);
    return survey;
}

TEST(RecoveryPlanTest, UsesATrustedTreeAndOtherwiseTheNewestValidSnapshot) {
    Survey survey = intact_survey();
    EXPECT_EQ(plan_recovery(survey, {}).route,
              (RecoveryRoute{BaseKind::Snapshot, 1, Sequence(12), Sequence(20)}));
    survey.snapshots[1] = snapshot_at(12, true, true);
    EXPECT_EQ(plan_recovery(survey, {}).route,
              (RecoveryRoute{BaseKind::Snapshot, 0, Sequence(5), Sequence(20)}));
    survey.snapshots[0].limit = Sequence(7);
    EXPECT_EQ(plan_recovery(survey, {}).route,
              (RecoveryRoute{BaseKind::EmptyTree, 0, Sequence(), Sequence(20)}));
    survey.tree.trust = TreeTrust::HeldOpen;
    EXPECT_EQ(plan_recovery(survey, {}).route,
              (RecoveryRoute{BaseKind::TreeFile, 0, Sequence(18), Sequence(20)}));
}

TEST(RecoveryPlanTest, VerificationPrefersTheRebuildIfTheTreeDiffers) {
    Survey survey = intact_survey();
    survey.tree.trust = TreeTrust::SameBoot;
    EXPECT_TRUE(plan_recovery(survey, {.verify_tree = true}).wants_comparison);
    for (const bool matches : {false, true}) {
        survey.tree.matches_rebuild = matches;
        const RecoveryPlan plan = plan_recovery(survey, {.verify_tree = true});
        EXPECT_FALSE(plan.refusal || plan.wants_comparison);
        EXPECT_EQ(plan.route.base, matches ? BaseKind::TreeFile : BaseKind::Snapshot);
    }
}

UnpackEvidence chosen_evidence(Choices& choose) {
    UnpackEvidence evidence;
    evidence.files = {"leftover"};
    evidence.newer = static_cast<NewerData>(choose.of(5));
    for (bool* fact : {&evidence.clean, &evidence.has_manifest, &evidence.overrun,
                       &evidence.state_placed_later, &evidence.complete, &evidence.tree_intact}) {
        *fact = choose.flag();
    }
    return evidence;
}

const char* leftover_violation(const UnpackEvidence& seen, const LeftoverPlan& plan) {
    const bool complete = seen.complete && !seen.overrun;
    const bool stopped_archive = seen.clean && seen.tree_intact && complete;
    const bool newer = seen.newer != NewerData::None || seen.overrun;
    const bool crash_can_explain =
        seen.newer == NewerData::ContiguousJournal || !seen.state_placed_later ||
        (seen.newer == NewerData::AutomaticSnapshot && !seen.has_manifest);
    switch (plan.action) {
        case LeftoverAction::SetAside:
            if (!complete) return "serves an incomplete archive";
            if (plan.files != seen.files) return "omits a leftover";
            return crash_can_explain && !stopped_archive ? "may drop acknowledged writes" : nullptr;
        case LeftoverAction::Refuse:
            if (!newer || stopped_archive || plan.reason.empty()) return "refuses without cause";
            return seen.state_placed_later || seen.newer == NewerData::JournalAfterGap
                       ? nullptr
                       : "refuses after an ordinary crash";
        case LeftoverAction::None:
            if (!plan.files.empty()) return "hides files";
            return newer && (seen.state_placed_later || stopped_archive) ? "undoes a restore"
                                                                         : nullptr;
    }
    return "unknown action";
}

TEST(LeftoverPlanTest, NoCombinationDropsAWriteOrSilentlyUndoesARestore) {
    std::map<LeftoverAction, int> actions;
    for (std::size_t number = 0;; ++number) {
        Choices choose(number);
        Survey survey = intact_survey();
        survey.unpack = chosen_evidence(choose);
        if (!choose.exists()) break;
        const RecoveryPlan plan = plan_recovery(survey, {.loss = Loss::Accept});
        ++actions[plan.leftovers.action];
        ASSERT_STREQ(leftover_violation(survey.unpack, plan.leftovers), nullptr) << number;
        ASSERT_EQ(plan.refusal == Refusal::AmbiguousFiles,
                  plan.leftovers.action == LeftoverAction::Refuse);
    }
    EXPECT_EQ(actions.size(), 3U);
}

}  // namespace
}  // namespace cfsgate::store
