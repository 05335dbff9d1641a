// SPDX-License-Identifier: Apache-2.0
// Checks the rules of the startup decision on every combination of facts.
#include "gateway/daemon/startup/startup_plan.h"

#include <functional>
#include <set>

#include <gtest/gtest.h>

namespace cfsgate::gateway::daemon {
namespace {

using store::ConfigDbChange;
using store::StartupChoice;

constexpr unsigned kFactCombinations = 2 * 4 * 4 * 6 * (1U << 9U);

StartupFacts facts_numbered(unsigned number) {
    const auto digit = [&number](unsigned base) {
        const unsigned value = number % base;
        number /= base;
        return value;
    };
    StartupFacts facts;
    facts.use = static_cast<ConfigDbUse>(digit(2));
    facts.choice = static_cast<StartupChoice>(digit(4));
    facts.store = static_cast<StoreCondition>(digit(4));
    facts.config_db = static_cast<ConfigDbChange>(digit(6));
    for (bool* flag :
         {&facts.is_choice_recorded, &facts.is_config_db_invalid, &facts.has_exact_copy,
          &facts.has_written_copy, &facts.expects_no_config_db, &facts.is_join_interrupted,
          &facts.has_corosync_conf, &facts.inherits_mount, &facts.is_tree_standalone}) {
        *flag = digit(2) == 1;
    }
    return facts;
}

using FactsPredicate = std::function<bool(const StartupFacts&)>;

/// Expects `rule` wherever `applies` holds, which must be somewhere.
void expect_rule(const FactsPredicate& applies, const FactsPredicate& rule) {
    unsigned cases = 0;
    for (unsigned number = 0; number < kFactCombinations; ++number) {
        const StartupFacts facts = facts_numbered(number);
        if (!applies(facts)) continue;
        ++cases;
        ASSERT_TRUE(rule(facts)) << "combination " << number;
    }
    EXPECT_GT(cases, 0U);
}

FactsPredicate plans(const std::set<StartupAction>& actions) {
    return [actions](const StartupFacts& f) { return actions.contains(plan_startup(f).action); };
}

bool any_facts(const StartupFacts& /*facts*/) { return true; }

bool is_plain_keep(const StartupFacts& f) {
    return f.use == ConfigDbUse::Keep && f.choice == StartupChoice::None &&
           f.store == StoreCondition::Usable;
}

TEST(StartupPlanTest, ExactlyTheRefusalsHaveAReason) {
    expect_rule(any_facts, [](const StartupFacts& f) {
        const StartupPlan plan = plan_startup(f);
        return (plan.action == StartupAction::Refuse) == (plan.refusal != StartupRefusal::None);
    });
}

TEST(StartupPlanTest, UsesOnlyWhatExistsAndIsIntact) {
    using enum StartupAction;
    expect_rule(plans({Serve, Merge, Replace, ResetForJoin}),
                [](const StartupFacts& f) { return f.store == StoreCondition::Usable; });
    expect_rule(plans({Import, Merge, Replace}), [](const StartupFacts& f) {
        return needs_config_db_content(f) && !f.is_config_db_invalid;
    });
    expect_rule([](const StartupFacts& f) { return f.store == StoreCondition::Ambiguous; },
                plans({Refuse}));
}

TEST(StartupPlanTest, EmptiesAStoreOnlyAfterADeletionOrOnRequest) {
    const auto empties = plans({StartupAction::StartEmpty, StartupAction::ResetForJoin});
    expect_rule(empties, [](const StartupFacts& f) {
        const bool was_deleted = f.use == ConfigDbUse::Keep &&
                                 (f.has_written_copy || f.has_exact_copy || f.is_join_interrupted);
        const bool is_requested = f.choice == StartupChoice::Empty ||
                                  (f.choice == StartupChoice::ConfigDb && f.has_corosync_conf);
        return f.config_db == ConfigDbChange::Missing &&
               (f.store == StoreCondition::Missing || was_deleted || is_requested);
    });
}

TEST(StartupPlanTest, ADeletedCopyStartsEmptyOrJoins) {
    expect_rule(
        [](const StartupFacts& f) {
            return is_plain_keep(f) && f.config_db == ConfigDbChange::Missing &&
                   f.has_written_copy && !f.expects_no_config_db && !f.is_join_interrupted;
        },
        [](const StartupFacts& f) {
            return plan_startup(f).action ==
                   (f.has_corosync_conf ? StartupAction::ResetForJoin : StartupAction::StartEmpty);
        });
}

TEST(StartupPlanTest, NeverServesAStandaloneTreeOnAClusterHostUnasked) {
    expect_rule(
        [](const StartupFacts& f) {
            return is_plain_keep(f) && f.config_db == ConfigDbChange::Missing &&
                   f.has_corosync_conf && f.is_tree_standalone && !f.inherits_mount &&
                   !f.expects_no_config_db;
        },
        plans({StartupAction::ResetForJoin, StartupAction::Refuse}));
}

TEST(StartupPlanTest, WithKeepEditsMergeAndReplacementsReplace) {
    expect_rule(
        [](const StartupFacts& f) {
            return is_plain_keep(f) && f.config_db != ConfigDbChange::Missing &&
                   !f.is_config_db_invalid;
        },
        [](const StartupFacts& f) {
            const StartupAction action = plan_startup(f).action;
            if (f.config_db == ConfigDbChange::None) return action == StartupAction::Serve;
            if (f.config_db == ConfigDbChange::Corrupt) {
                return action == (f.has_exact_copy ? StartupAction::Refuse : StartupAction::Serve);
            }
            const bool replaces = f.config_db == ConfigDbChange::Replaced ||
                                  (f.config_db == ConfigDbChange::Advanced && f.has_exact_copy);
            return action == (replaces ? StartupAction::Replace : StartupAction::Merge);
        });
}

TEST(StartupPlanTest, ACorruptCopyIsSetAsideUnlessPmxcfsMayHaveUsedIt) {
    expect_rule(
        [](const StartupFacts& f) {
            return is_plain_keep(f) && f.config_db == ConfigDbChange::Corrupt;
        },
        [](const StartupFacts& f) {
            return plan_startup(f).overrides_config_db != f.has_exact_copy;
        });
}

TEST(StartupPlanTest, WithImportAStoreChangesOnlyOnRequest) {
    expect_rule(
        [](const StartupFacts& f) {
            return f.use == ConfigDbUse::Import && f.choice == StartupChoice::None &&
                   f.store != StoreCondition::Missing;
        },
        plans({StartupAction::Serve, StartupAction::Refuse}));
}

TEST(StartupPlanTest, AChangedConfigDbIsIgnoredOnlyOnRequestOrIfCorrupt) {
    expect_rule(plans({StartupAction::Serve}), [](const StartupFacts& f) {
        const bool may_override =
            f.choice == StartupChoice::Store || f.config_db == ConfigDbChange::Corrupt;
        return f.config_db == ConfigDbChange::Missing || f.config_db == ConfigDbChange::None ||
               (may_override && plan_startup(f).overrides_config_db);
    });
}

TEST(StartupPlanTest, TheChoicesThatRefusalsNameAreAccepted) {
    expect_rule(
        [](const StartupFacts& f) {
            return f.choice == StartupChoice::Store && f.store == StoreCondition::Usable;
        },
        plans({StartupAction::Serve}));
    expect_rule(
        [](const StartupFacts& f) {
            return f.choice == StartupChoice::ConfigDb && f.is_choice_recorded &&
                   f.config_db != ConfigDbChange::Missing && !f.is_config_db_invalid &&
                   f.store != StoreCondition::Ambiguous;
        },
        plans({StartupAction::Import, StartupAction::Replace}));
    expect_rule(
        [](const StartupFacts& f) {
            return f.choice == StartupChoice::Empty && f.config_db == ConfigDbChange::Missing &&
                   f.store != StoreCondition::Ambiguous;
        },
        plans({StartupAction::StartEmpty, StartupAction::ResetForJoin}));
}

TEST(StartupPlanTest, AnOptionLeftInAUnitFileRollsNothingBack) {
    expect_rule(
        [](const StartupFacts& f) {
            return !f.is_choice_recorded && f.store == StoreCondition::Usable &&
                   f.config_db == ConfigDbChange::None;
        },
        plans({StartupAction::Serve}));
}

TEST(StartupPlanTest, AConfigDbThatIsNotReadDoesNotMatter) {
    expect_rule([](const StartupFacts& f) { return !needs_config_db_content(f); },
                [](StartupFacts f) {
                    const StartupPlan plan = plan_startup(f);
                    f.is_config_db_invalid = !f.is_config_db_invalid;
                    return plan_startup(f) == plan;
                });
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
