// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/mail_policy.h"

#include <gtest/gtest.h>

#include "store/base/display.h"
#include "store/base/files.h"
#include "store/base/text.h"
#include "tests/support/vectors.h"

namespace cfsgate::clients {
namespace {

/// The member n2 of three. No other member sends mail.
class MailPolicyTest : public ::testing::Test {
protected:
    MailPolicyTest() {
        status.node = "n2";
        status.cluster.emplace().node_id = 2;
        for (const std::uint32_t id : {1U, 2U, 3U}) {
            status.cluster->nodes.emplace_back().id = id;
            status.cluster->nodes.back().name = "n" + std::to_string(id);
        }
    }
    static health::Finding found(const char* id, const char* node = "n2") {
        return {id, responses::Severity::Problem, "summary", "remedy", node, node};
    }
    /// The subjects of the accepted messages. The check of each open topic reaches a verdict.
    std::string run(int runs, const health::Findings& findings = {}) {
        health::Report own(status.node);
        for (const health::Finding& finding : findings) own.add(finding, finding.node);
        for (const MailTopic& topic : topics) own.conclude({topic.id}, topic.node);
        std::vector<std::string> subjects;
        for (int i = 0; i < runs; ++i) {
            const MailPlan plan = plan_mail(topics, status, own, 1000);
            topics = plan.mail && !accepts ? plan.unsent : plan.sent;
            if (plan.mail && accepts)
                subjects.push_back(plan.mail->subject.substr(plan.mail->subject.find(':') + 2));
        }
        return joined(subjects, "|");
    }

    responses::Status status;
    MailTopics topics;
    bool accepts = true;
};

TEST_F(MailPolicyTest, BriefProblemsAndRebootsSendNothing) {
    EXPECT_EQ(run(2, {found("daemon-unreachable")}), "");
    for (const char* node : {"n1", "n3", "n1"})
        EXPECT_EQ(run(9, {found("node-offline", node)}), "");
    EXPECT_EQ(run(3), "");
    EXPECT_TRUE(topics.empty());
}

TEST_F(MailPolicyTest, ASecondFindingOfAKindIsMailed) {
    const auto fork = found("unmerged-changes");
    EXPECT_EQ(run(50, {fork}), "unmerged-changes");
    EXPECT_EQ(run(50, {fork, fork}), "unmerged-changes");
    EXPECT_EQ(run(50, {fork}), "");
    EXPECT_EQ(run(50), "resolved: unmerged-changes");
}

TEST_F(MailPolicyTest, FlappingIsBoundedAndStaysOpen) {
    for (int i = 0; i < 200; ++i) {
        EXPECT_EQ(run(4, {found("link-down")}), i < 3 ? "link-down" : "");
        EXPECT_EQ(run(4), i < 2 ? "resolved: link-down" : "");
    }
    EXPECT_EQ(run(1440), "resolved: link-down");
    EXPECT_TRUE(topics.empty());
}

TEST_F(MailPolicyTest, EachMassDeletionIsMailedHoweverSoonItFollowsTheLast) {
    health::Finding deletion = found("mass-deletion");
    for (const int pause : {0, 2, 4, 4, 4, 4}) {
        deletion.summary += " again";
        EXPECT_EQ(run(9, {deletion}), "mass-deletion") << deletion.summary;
        run(pause);
    }
}

TEST_F(MailPolicyTest, AMassDeletionIsLeftOnlyToAMemberThatSawIt) {
    status.mail_senders = {"n1"};
    status.findings = {found("mass-deletion", "n1")};
    status.findings.front().time = 100;
    health::Finding shared = found("mass-deletion");
    shared.time = 101;
    EXPECT_EQ(run(9, {shared}), "");
    health::Finding missed = found("mass-deletion");
    missed.summary = "a later one";
    missed.time = 200;
    EXPECT_EQ(run(9, {shared, missed}), "mass-deletion");
}

TEST_F(MailPolicyTest, AProblemThatEndsBeforeItsDeliveryIsStillMailed) {
    accepts = false;
    run(5, {found("store-failed")});
    run(5);
    accepts = true;
    EXPECT_EQ(run(5), "resolved: store-failed");
}

TEST_F(MailPolicyTest, OneMemberMailsASharedProblem) {
    status.mail_senders = {"n1", "n3"};
    status.findings = {found("nearly-full", "n1"), found("disk-low", "n1"),
                       found("link-down", "n3")};
    const health::Findings own{found("nearly-full"), found("disk-low"), found("link-down"),
                               found("unmerged-changes", "n3")};
    EXPECT_EQ(run(20, own), "disk-low, link-down");
    status.mail_senders.clear();
    EXPECT_EQ(run(20, own), "") << "the sender's reboot repeats nothing";
    EXPECT_EQ(run(20), "resolved: disk-low, link-down");
}

TEST_F(MailPolicyTest, TheNextMemberTakesOverAFailedDelivery) {
    status.mail_senders = {"n1"};
    EXPECT_EQ(run(11, {found("node-offline", "n3")}), "");
    status.mail_senders.clear();
    EXPECT_EQ(run(1, {found("node-offline", "n3")}), "node-offline");
}

TEST_F(MailPolicyTest, ReadsFormat1) {
    const auto text = read_small_file(test::data_path("formats/mail-state-1/mail-state")).value();
    topics = parse_mail_state(text).value().topics;
    EXPECT_EQ(run(5), "resolved: backup-failed");
    for (std::size_t size = 0; size < text.size(); ++size)
        EXPECT_FALSE(parse_mail_state(text.substr(0, size)));
    EXPECT_FALSE(parse_mail_state(R"({"format":2,"topics":[]})"));
}

TEST(MailFormatTest, NamesStayText) {
    const auto text = format_mail("root", {"a\r\nBcc: =?x", {"b\n.\n\xFF"}}).value();
    EXPECT_NE(text.find("\nSubject: a??Bcc: ??x\n"), std::string::npos);
    EXPECT_EQ(split_lines(std::string_view(text).substr(text.find("\n\n") + 2)).size(), 1U);
    for (const char* recipient : {"", "-t", "a b", "a,b", "a\nBcc: b", "|cat", "/file"})
        EXPECT_FALSE(format_mail(recipient, {})) << recipient;
    const auto folded = format_mail("root", {"", {std::string(2000, 'x')}}).value();
    for (const auto line : split_lines(folded)) EXPECT_LE(line.size(), 77U);
}

}  // namespace
}  // namespace cfsgate::clients
