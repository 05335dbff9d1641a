// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/plan.h"

#include <algorithm>
#include <utility>

namespace cfsgate::store {
namespace {

/// The name of an unread snapshot does not prove that its records ever existed.
Sequence last_stored_record(const Survey& survey) {
    Sequence end = survey.journal.end();
    for (const SurveyedSnapshot& snapshot : survey.snapshots) {
        if (snapshot.verified && snapshot.automatic) end = std::max(end, snapshot.at);
    }
    return end;
}

/// Without `state`, only tree.mdb can confirm that no segment is missing at the end.
bool may_have_more_records(const Survey& survey) {
    // A journal that ends before a snapshot has lost a segment, which may have had later records.
    const bool confirmed = survey.tree.condition == TreeCondition::Sound &&
                           survey.tree.at == last_stored_record(survey) &&
                           survey.tree.at == survey.journal.end();
    return survey.journal.open_end || (!survey.state_known && !confirmed);
}

bool is_allowed_base(const SurveyedSnapshot& snapshot, const RecoveryGoal& goal) {
    return (snapshot.automatic || !goal.automatic_only) &&
           snapshot.at <= goal.upto.value_or(kNoRecordLimit);
}

/// If there are records, their versions reveal during replay whether they began with an empty tree.
/// Otherwise the store is empty only if no file suggests that it ever had content.
bool may_start_empty(const Survey& survey, const RecoveryGoal& goal) {
    const bool salvages = goal.loss == Loss::Accept;
    if (survey.journal.reach(Sequence()) > Sequence()) return survey.from_empty || salvages;
    const bool has_snapshot = std::ranges::any_of(survey.snapshots, [&](const auto& snapshot) {
        return is_allowed_base(snapshot, goal) && !(snapshot.fault && salvages);
    });
    return survey.from_empty && !has_snapshot && survey.tree.at == Sequence() &&
           !may_have_more_records(survey) &&
           std::max(survey.journal.end(), survey.journal.written) == Sequence();
}

/// The route that gets furthest; among those, the one with the least to replay.
std::optional<RecoveryRoute> best_rebuild(const Survey& survey, const RecoveryGoal& goal) {
    std::optional<RecoveryRoute> best;
    const auto consider = [&](BaseKind base, std::size_t index, Sequence at, Sequence limit) {
        const Sequence upto =
            std::min({survey.journal.reach(at), limit, goal.upto.value_or(kNoRecordLimit)});
        if (!best || std::pair(upto, at) >= std::pair(best->upto, best->after)) {
            best = RecoveryRoute{base, index, at, upto};
        }
    };
    if (may_start_empty(survey, goal)) {
        consider(BaseKind::EmptyTree, 0, Sequence(), survey.empty_limit);
    }
    for (std::size_t i = 0; i < survey.snapshots.size(); ++i) {
        const SurveyedSnapshot& snapshot = survey.snapshots[i];
        if (snapshot.fault || !is_allowed_base(snapshot, goal)) continue;
        consider(BaseKind::Snapshot, i, snapshot.at, snapshot.limit);
    }
    return best;
}

bool is_proven_intact(const SurveyedTree& tree) {
    return tree.condition == TreeCondition::Sound &&
           (tree.trust == TreeTrust::HeldOpen || tree.trust == TreeTrust::Clean);
}

/// tree.mdb can have changes that a corrupt journal has lost, but after a power failure its pages
/// can be a mixture of several moments. A rebuild is exact, but it ends where the journal ends.
bool prefers_tree_file(const SurveyedTree& tree, const RecoveryRoute& file,
                       const RecoveryRoute& rebuild, RecoveryPlan& plan) {
    if (tree.condition == TreeCondition::Partial || !plan.needs_tree_file) return false;
    // A corrupt page can contain any record number.
    const bool plausible =
        is_proven_intact(tree) || file.upto.value() <= plan.end.value() + kStrayDistanceMax;
    if (file.upto > rebuild.upto) return plausible;
    if (tree.condition != TreeCondition::Sound || file.upto < rebuild.upto) return false;
    plan.wants_comparison = !tree.matches_rebuild.has_value();
    return tree.matches_rebuild.value_or(true);
}

/// Returns the route, and sets what the plan says about tree.mdb.
std::optional<RecoveryRoute> choose_newest(const Survey& survey, const RecoveryGoal& goal,
                                           RecoveryPlan& plan) {
    const SurveyedTree& tree = survey.tree;
    const auto file = tree_file_route(survey);
    const bool trusted = tree.trust != TreeTrust::None;
    const bool sound = tree.condition == TreeCondition::Sound;
    // After a clean stop, tree.mdb has everything, whatever the journal lacks.
    plan.loss.open_end =
        may_have_more_records(survey) && !(sound && tree.trust == TreeTrust::Clean);
    if (file && sound && trusted && !goal.verify_tree && file->upto == plan.end) return file;

    plan.rebuild = best_rebuild(survey, goal);
    const bool rebuild_is_complete =
        plan.rebuild && !plan.loss.open_end &&
        plan.rebuild->upto >= std::max(plan.end, survey.journal.written);
    plan.needs_tree_file = trusted || !rebuild_is_complete;
    if (!file || (plan.rebuild && !prefers_tree_file(tree, *file, *plan.rebuild, plan))) {
        return plan.rebuild;
    }
    plan.loss.unverified_tree = !is_proven_intact(tree) && !tree.matches_rebuild.value_or(false);
    // Without `state` it may also be an old copy.
    if (plan.loss.unverified_tree && !survey.state_known) plan.loss.open_end = true;
    return file;
}

Sequence last_known_record(const Survey& survey, const RecoveryPlan& plan) {
    const Sequence last = std::max({plan.end, survey.journal.written, plan.route.upto});
    // After a power failure, tree.mdb can be ahead of the acknowledged changes.
    const bool counts =
        survey.tree.trust != TreeTrust::None && survey.tree.condition != TreeCondition::Unusable;
    return counts ? std::max(last, survey.tree.at) : last;
}

bool accepts_loss(const Survey& survey, const RecoveryGoal& goal, const RecoveryPlan& plan) {
    if (goal.loss != Loss::AcceptAfterTrustedTree) return goal.loss == Loss::Accept;
    return plan.route.base == BaseKind::TreeFile && is_proven_intact(survey.tree) &&
           plan.route.upto >= plan.end;
}

}  // namespace

std::optional<RecoveryRoute> tree_file_route(const Survey& survey) {
    const SurveyedTree& tree = survey.tree;
    if (tree.condition == TreeCondition::Unusable) return {};
    RecoveryRoute route{.base = BaseKind::TreeFile, .after = tree.at, .upto = tree.at};
    if (tree.condition == TreeCondition::Sound && tree.at <= last_stored_record(survey)) {
        route.upto = std::min(survey.journal.reach(tree.at), tree.limit);
    }
    return route;
}

RecoveryPlan plan_recovery(const Survey& survey, const RecoveryGoal& goal) {
    RecoveryPlan plan;
    plan.leftovers = plan_leftovers(survey.unpack);
    if (plan.leftovers.action == LeftoverAction::Refuse) {
        plan.refusal = Refusal::AmbiguousFiles;
        return plan;
    }
    plan.end = last_stored_record(survey);
    if (goal.upto) plan.rebuild = best_rebuild(survey, goal);
    const auto route = goal.upto ? plan.rebuild : choose_newest(survey, goal, plan);
    if (!route) {
        plan.refusal = Refusal::NoBase;
        return plan;
    }
    plan.route = *route;
    plan.loss.last_known = goal.upto.value_or(last_known_record(survey, plan));
    plan.loss.records = route->upto < plan.loss.last_known;
    if (plan.loss.any() && !accepts_loss(survey, goal, plan)) plan.refusal = Refusal::WouldLoseData;
    return plan;
}

}  // namespace cfsgate::store
