// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/model/rollback_rules.h"
#include "clients/cluster/model/validator.h"
#include "clients/cluster/plans/membership.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

std::string pair_configuration() {
    return with_member(make_configuration(cluster()), second()).value();
}

/// The first problem of a harmless step that has this undo action.
std::string problem_of_undo(const ClusterState& state, Action undo) {
    Plan plan;
    plan.steps.push_back({CheckConfiguration{}, {std::move(undo)}});
    const std::vector<Problem> found = validate(state, plan);
    return found.empty() ? "" : found.front().text;
}

TEST(ValidatorRollback, MustKeepQuorum) {
    const ClusterState state = member(pair_configuration());
    EXPECT_EQ(problem_of_undo(state, RemoveFile{"/file"}), "");
    EXPECT_THAT(problem_of_undo(state, StopService{Service::Corosync}),
                testing::HasSubstr("if a rollback has to stop corosync"));
}

TEST(ValidatorRollback, MustKeepTheRulesOfTheQDevice) {
    const std::string text = with_device(pair_configuration(), {"10.0.0.9", "ffsplit", 1}).value();
    ClusterState state = member(text);
    state.qdevice_votes = true;
    EXPECT_EQ(problem_of_undo(state, RestoreConfiguration{text, {}}), "");
    const std::string doubled = with_votes(text, "node1", 2).value();
    EXPECT_THAT(problem_of_undo(state, RestoreConfiguration{doubled, {}}),
                testing::HasSubstr("cannot give node1 2 votes"));
}

TEST(ValidatorRollback, AChangeThatEndsForcedQuorumIsACommitPoint) {
    ClusterState state = member(pair_configuration());
    set_online(state, {"node1"});
    const Plan plan = validated(state, plan_votes(state, "node1", 2));
    ASSERT_EQ(steps(plan).size(), 1U);
    EXPECT_TRUE(plan.steps[0].stays);
    EXPECT_THAT(problem_of_undo(state, RestoreConfiguration{pair_configuration(), {}}),
                testing::HasSubstr("this ends forced quorum"));
}

bool can_restore_alone(const std::string& earlier, const std::string& current, bool had_vote) {
    return can_restore_without_quorum({earlier, {current}, had_vote}, {"node1"});
}

std::string trio_configuration() {
    return with_member(pair_configuration(), {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value();
}

TEST(RollbackWithoutQuorum, MustRegainQuorumIfAMemberIsLost) {
    const std::string pair = pair_configuration();
    const std::string device = with_device(pair, {"10.0.0.9", "ffsplit", 1}).value();
    EXPECT_FALSE(can_restore_alone(pair, pair, false));
    EXPECT_FALSE(can_restore_alone(pair, device, false));
    EXPECT_FALSE(can_restore_alone(device, pair, false));
    EXPECT_TRUE(can_restore_alone(device, pair, true));
    EXPECT_TRUE(can_restore_alone(device, device, true));
    EXPECT_TRUE(can_restore_without_quorum({pair, {device}}, {"node1", "node2"}));
}

TEST(RollbackWithoutQuorum, MustNotGiveQuorumToASecondPartition) {
    const std::string pair = pair_configuration();
    const std::string joining = with_votes(pair, "node2", 0).value();
    EXPECT_TRUE(can_restore_alone(joining, pair, false));
    EXPECT_FALSE(can_restore_alone(joining, with_votes(pair, "node2", 2).value(), false));
}

TEST(RollbackWithoutQuorum, CountsEveryListedMemberThatIsNotReachable) {
    const std::string equal = trio_configuration();
    const std::string heavy = with_votes(equal, "node1", 3).value();
    EXPECT_FALSE(can_restore_alone(heavy, equal, false));
    EXPECT_TRUE(can_restore_without_quorum({heavy, {equal}}, {"node1", "node2"}));
    EXPECT_TRUE(can_restore_without_quorum({equal, {equal}}, {"node1", "node2"}));
    const std::string renamed = with_name(equal, "node1", "alpha").value();
    EXPECT_TRUE(can_restore_without_quorum({equal, {renamed}}, {"node1", "node2"}));
}

TEST(RollbackWithoutQuorum, CountsTheOthersUnderThePreviousTextToo) {
    const std::string pair = pair_configuration();
    EXPECT_FALSE(
        can_restore_alone(replaced(pair, "quorum {", "quorum {\n  two_node: 1"), pair, false));
}

TEST(RollbackWithoutQuorum, GivesTheQDeviceToTheOthersUnlessTheReachableNodesDependOnIt) {
    const auto weighted = [](const std::string& node, std::uint32_t votes) {
        const std::string text = with_votes(trio_configuration(), node, votes).value();
        return with_device(text, {"10.0.0.9", "lms", 2}).value();
    };
    const std::string heavy = weighted("node1", 5);
    const std::string heavy_third = weighted("node3", 2);
    EXPECT_FALSE(can_restore_without_quorum({heavy, {heavy_third}, true}, {"node1", "node2"}));

    const std::string device =
        with_device(pair_configuration(), {"10.0.0.9", "ffsplit", 1}).value();
    EXPECT_FALSE(can_restore_alone(device, replaced(device, "10.0.0.9", "10.0.0.8"), true))
        << "each side could have the vote of its own server";
}

TEST(RollbackWithoutQuorum, AnUnreadableTextIsNotSafe) {
    const std::string heavy = with_votes(pair_configuration(), "node1", 2).value();
    EXPECT_TRUE(can_restore_alone(heavy, pair_configuration(), false));
    EXPECT_FALSE(can_restore_alone(heavy, "", false));
    EXPECT_FALSE(can_restore_alone(heavy, "nodelist {", false));
}

TEST(RollbackWithoutQuorum, ANodeThatGainsAMajorityGetsTheTextAfterTheOthersHaveLostTheirs) {
    const std::string equal = trio_configuration();
    const Rollback rollback{with_votes(equal, "node2", 3).value(), {equal}};
    EXPECT_EQ(next_to_restore(rollback, {}, {}, {"node2", "node3", "node1"}), "node3");
    EXPECT_EQ(next_to_restore(rollback, {"node3"}, {}, {"node2", "node1"}), "node2");
    EXPECT_EQ(next_to_restore(rollback, {}, {"node3"}, {"node2"}), std::nullopt);
}

}  // namespace
}  // namespace cfsgate::clients
