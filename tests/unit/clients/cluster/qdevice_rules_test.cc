// SPDX-License-Identifier: Apache-2.0
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/node/web_texts.h"
#include "clients/cluster/plans/edit.h"
#include "clients/cluster/plans/join.h"
#include "clients/cluster/plans/leave.h"
#include "clients/cluster/plans/membership.h"
#include "clients/cluster/plans/qdevice.h"
#include "clients/cluster/plans/remove.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

/// node1 and node2, with a QDevice that votes.
ClusterState qdevice_member(const std::string& algorithm = "ffsplit") {
    const std::string nodes = with_member(make_configuration(cluster()), second()).value();
    ClusterState host = member(with_device(nodes, {"10.0.0.9", algorithm, 1}).value());
    host.qdevice_votes = true;
    return host;
}

JoinContact qdevice_peer(const ClusterState& host) { return peer(host.configuration.value_or("")); }

NewMember node3_to_add() { return {"node3", {}, 1, {{0, {"10.0.0.3"}}}}; }

void expect_qdevice_refusal(const Plan& plan,
                            const std::string& tool = "cfsgate cluster qdevice-") {
    ASSERT_EQ(plan.problems.size(), 1U);
    EXPECT_EQ(plan.problems[0].name, "") << "--allow must not override it";
    EXPECT_THAT(plan.problems[0].cure, testing::HasSubstr(tool + "remove"));
    EXPECT_THAT(plan.problems[0].cure, testing::HasSubstr(tool + "setup 10.0.0.9"));
}

TEST(QdeviceRules, RefuseMembershipChangesThroughAMemberThatCannotSuspendIt) {
    for (const char* const algorithm : {"ffsplit", "lms"}) {
        SCOPED_TRACE(algorithm);
        const ClusterState host = qdevice_member(algorithm);
        expect_qdevice_refusal(
            plan_join(host_alone("node3", "10.0.0.3"), qdevice_peer(host), node3_to_add()));

        expect_qdevice_refusal(plan_leave(host, qdevice_peer(host), ""));
    }
}

TEST(QdeviceRules, RefuseAJoinOverTheWebApi) {
    const auto information = nlohmann::json::parse(R"({
        "totem": {"cluster_name": "testcl", "config_version": "3"},
        "nodelist": [{"name": "node1", "nodeid": "1", "ring0_addr": "10.0.0.1"}]})");
    const nlohmann::json device{{"QNetd host", "10.0.0.9:5403"},
                                {"Algorithm", "Fifty-Fifty split"}};
    JoinContact web = peer(corosync_conf_of_web(information, device));
    web.info.software = MemberSoftware::Pvecm;
    expect_qdevice_refusal(plan_join(host_alone("node3", "10.0.0.3"), web, node3_to_add()),
                           "pvecm qdevice ");
}

TEST(QdeviceRules, RefuseVotesThatFfsplitRejects) {
    const ClusterState host = qdevice_member();
    expect_qdevice_refusal(validated(host, plan_votes(host, "node2", 0)));
    expect_qdevice_refusal(validated(host, plan_votes(host, "node2", 2)));

    expect_qdevice_refusal(validated(
        host, plan_edit(host, with_votes(host.configuration.value_or(""), "node2", 2).value())));
    NewMember heavy = second();
    heavy.votes = 2;
    expect_qdevice_refusal(plan_join(host_alone("node2", "10.0.0.2"), qdevice_peer(host), heavy));
}

TEST(QdeviceRules, AllowVoteChangesWithLms) {
    EXPECT_FALSE(
        steps(validated(qdevice_member("lms"), plan_votes(qdevice_member("lms"), "node2", 2)))
            .empty());
    EXPECT_FALSE(
        steps(validated(qdevice_member("lms"), plan_delnode(qdevice_member("lms"), {"node2"})))
            .empty());
}

TEST(QdeviceRules, KeepLmsWhileAMemberIsOffline) {
    const std::string two = with_member(make_configuration(cluster()), second()).value();
    const std::string three = with_member(two, node3_to_add()).value();
    ClusterState host = member(with_device(three, {"10.0.0.9", "lms", 2}).value());
    host.qdevice_votes = true;
    const NewMember fourth{"node4", {}, 0, {{0, {"10.0.0.4"}}}};
    const auto expect_refusal = [](const std::vector<Problem>& found) {
        ASSERT_EQ(found.size(), 1U);
        EXPECT_EQ(found[0].name, "");
        EXPECT_THAT(found[0].text, testing::HasSubstr("give node3 a separate quorum"));
    };
    expect_refusal(validate(host, plan_addnode(host, fourth)));
    EXPECT_EQ(validate(host, plan_qdevice_remove(host)).size(), 1U);
    EXPECT_TRUE(validate(host, plan_delnode(host, {"node3"})).empty());

    JoinContact contact = qdevice_peer(host);
    contact.info.suspends_qdevice = contact.info.qdevice_votes = true;
    contact.info.connected = {"node1", "node2"};
    const ClusterState alone = host_alone("node4", "10.0.0.4");
    expect_refusal(validate(joining_state(alone, contact),
                            plan_join(alone, contact, {"node4", {}, 1, fourth.links})));

    set_online(host, {"node1", "node2", "node3"});
    EXPECT_TRUE(validate(host, plan_addnode(host, fourth)).empty());
}

TEST(QdeviceRules, AllowRecovery) {
    ClusterState host = qdevice_member();
    set_online(host, {"node1"});
    EXPECT_FALSE(steps(plan_remove(host, {"node2"}, {}, kNewKey)).empty());
    EXPECT_FALSE(steps(plan_delnode(host, {"node2"})).empty());
    EXPECT_FALSE(
        steps(plan_join(host_alone("node2", "10.0.0.2"), qdevice_peer(host), second())).empty());
    EXPECT_TRUE(steps(plan_addnode(host, second())).empty());
    host.configuration = with_votes(host.configuration.value_or(""), "node2", 0).value();
    EXPECT_FALSE(steps(plan_votes(host, "node2", 1)).empty());
}

}  // namespace
}  // namespace cfsgate::clients
