// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

json well() {
    return json::parse(R"({
        "node": "n1", "mode": "cluster", "pid": 7, "version": "0.1.0", "started": 1700000000,
        "tree": {"version": 55, "entries": 100, "entries_max": 1000, "bytes": 5000, "bytes_max": 100000},
        "store": {"state": "/var/lib/pve-cluster", "durability": "durable", "failure": null,
                  "trouble": null},
        "guard": null, "mount": {"point": "/etc/pve"}, "probe": null,
        "nfs": {"on": true, "addresses": ["127.0.0.1:2049"]}, "ipc": {"service": "pve2"},
        "cluster": {
            "name": "lab", "node_id": 1, "quorate": true, "quorate_since": 1700000000,
            "why_not_quorate": null,
            "nodes": [{"id": 1, "name": "n1", "online": true}, {"id": 2, "name": "n2", "online": true},
                      {"id": 3, "name": "n3", "online": true}],
            "votes": {"expected": 3, "configured": 3, "total": 3, "needed": 2},
            "configuration": {"mode": "synced", "last_leave": null},
            "last_verification": {"number": 3, "equal": true, "at": 1700000100}}})");
}

health::Findings trouble_in(const json& status) {
    return health::find_problems(responses::decode_status(status));
}

std::vector<std::string> lines_of(const json& status) {
    return status_lines(responses::decode_status(status), trouble_in(status));
}

std::string text_of(const json& status) {
    std::string text;
    for (const std::string& line : lines_of(status)) text += line + "\n";
    return text;
}

TEST(StatusTextTest, TheFirstLineSaysThatAllIsWell) {
    EXPECT_EQ(lines_of(well()).front(), "n1: healthy");
    EXPECT_THAT(
        text_of(well()),
        AllOf(HasSubstr("Cluster lab"), HasSubstr("3 of 3 votes, 2 needed; 1 more may be lost"),
              HasSubstr("n1 (this node)"), HasSubstr("version 55, 100 entries, 4 KiB; 10% full"),
              HasSubstr("/etc/pve, NFS 127.0.0.1:2049, IPC pve2")));
    json alone = well();
    alone["cluster"] = nullptr;
    EXPECT_EQ(lines_of(alone).front(), "n1: healthy");
}

TEST(StatusTextTest, SaysThatAnotherProgramWaitsForARestart) {
    json status = well();
    EXPECT_THAT(text_of(status), Not(HasSubstr("a different binary")));
    status["is_installed"] = false;
    EXPECT_THAT(text_of(status), HasSubstr("version 0.1.0; a different binary is installed"));
}

/// Each with the part of the status that is changed, and a word of what is said.
TEST(StatusTextTest, EachTroubleIsNamedWithAWayOut) {
    const std::vector<std::pair<json, std::string>> cases{
        {{{"store", {{"failure", "disk is gone"}}}}, "rejecting writes: disk is gone"},
        {{{"store", {{"trouble", "disk is full"}}}}, "could not be stored: disk is full"},
        {{{"tree", {{"entries", 950U}}}}, "is 95% full"},
        {{{"cluster", {{"quorate", false}, {"why_not_quorate", "1 of 3 votes"}}}},
         "no quorum: 1 of 3 votes"},
        {{{"cluster", {{"configuration", {{"mode", "left"}, {"last_leave", "a bad message"}}}}}},
         "left the group because: a bad message"},
        {{{"cluster", {{"last_verification", {{"equal", false}}}}}}, "differed from the cluster's"},
        {{{"nfs", {{"on", false}, {"why", "port 2049 is taken"}}}},
         "NFS export is unavailable: port 2049"},
        {{{"9p", {{"on", false}, {"why", "no socket"}}}}, "9P export is unavailable: no socket"},
        {{{"store", {{"failure", 5}}}}, "fields of the daemon's status: store.failure"},
        {{{"probe", {{"ok", false}}}}, "mount is not responding"},
        {{{"config_db", {{"failure", "disk is full"}}}}, "out of date: disk is full"},
        {{{"cluster", {{"nodes", json::parse(R"([{"id": 1, "name": "n1", "online": true},
                                                 {"id": 3, "name": "n3", "online": false}])")}}}},
         "n3 is offline"},
        {{{"internal_errors", 1U}}, "continued after 1 internal error"},
        {{{"cluster", {{"forced_quorum", {{"until", 1700009999U}, {"ended", nullptr}}}}}},
         "Quorum is forced until"},
        {{{"cluster",
           {{"lost_tree",
             {{"at", 1700000200},
              {"winner", 2U},
              {"entries", 4U},
              {"snapshot", "lost.snapshot.9"}}}}}},
         "state of n2 (2) replaced 4 entries"},
    };
    for (const auto& [change, expected] : cases) {
        json status = well();
        status.merge_patch(change);
        const auto found = trouble_in(status);
        ASSERT_EQ(found.size(), 1U) << expected;
        EXPECT_THAT(found[0].summary, HasSubstr(expected));
        EXPECT_FALSE(found[0].remedy.empty());
        EXPECT_EQ(lines_of(status).front(), "n1: 1 problem");
    }
}

TEST(StatusTextTest, WhoIsOfflineIsSaidOnlyWhereItIsKnownAndNews) {
    json status = well();
    status["cluster"]["nodes"][2]["online"] = false;
    EXPECT_EQ(trouble_in(status).size(), 1U);
    status["cluster"]["quorate"] = false;  // whose reason names the missing votes
    EXPECT_EQ(trouble_in(status).size(), 1U);
    status["cluster"]["quorate"] = true;
    status["cluster"]["nodes"][0]["online"] = false;  // this node is in no group yet
    EXPECT_TRUE(trouble_in(status).empty());
}

TEST(StatusTextTest, WithoutQuorumTheMissingVotesAreNamed) {
    json status = well();
    status["cluster"]["quorate"] = false;
    status["cluster"]["why_not_quorate"] = "1 of 3 votes are here, 2 are needed";
    status["cluster"]["votes"]["device_state"] = "registered, not alive, not voting";
    for (const unsigned node : {1U, 2U}) {
        status["cluster"]["nodes"][node].update(
            {{"online", false}, {"votes", node}, {"offline_since", 1700000000U}});
    }
    const auto found = trouble_in(status);
    ASSERT_EQ(found.size(), 1U);
    EXPECT_THAT(found[0].summary, AllOf(HasSubstr("missing: n2 (1 vote, since 2023-11-1"),
                                        HasSubstr("n3 (2 votes, since"),
                                        HasSubstr("the QDevice (registered, not alive")));
    EXPECT_THAT(found[0].remedy, HasSubstr("cfsgate cluster force-quorum"));
}

TEST(StatusTextTest, AForcedQuorumIsRememberedWithWhatHasChanged) {
    json status = well();
    status["cluster"]["forced_quorum"] = {{"since", 1700000000},
                                          {"until", 1700003600},
                                          {"ended", 1700001000},
                                          {"snapshot", "before"}};
    EXPECT_TRUE(trouble_in(status).empty());
    EXPECT_THAT(text_of(status), HasSubstr("cfsgate diff @before"));
}

TEST(StatusTextTest, AQuorumThatAnotherNodeHasForcedIsNamed) {
    json status = well();
    EXPECT_TRUE(trouble_in(status).empty());
    status["cluster"]["votes"]["expected"] = 2U;
    ASSERT_EQ(trouble_in(status).size(), 1U);
    EXPECT_THAT(trouble_in(status)[0].summary, HasSubstr("expects 2 of 3 votes"));
    status["cluster"]["forced_quorum"] = {{"until", 1700003600}, {"ended", nullptr}};
    ASSERT_EQ(trouble_in(status).size(), 1U);
    EXPECT_THAT(trouble_in(status)[0].summary, HasSubstr("forced until"));
}

TEST(StatusTextTest, ANodeThatIsGoneForGoodIsRemovedWithItsKeys) {
    json status = well();
    status["cluster"]["nodes"][2]["online"] = false;
    ASSERT_EQ(trouble_in(status).size(), 1U);
    EXPECT_THAT(trouble_in(status)[0].remedy, HasSubstr("cfsgate cluster remove n3"));
}

TEST(StatusTextTest, AMassRemovalIsShownWithTheCommandThatUndoesIt) {
    json status = well();
    status["guard"] = {
        {"time", 1700000000}, {"removed", 70}, {"path", "nodes"}, {"snapshot", "before-it"}};
    EXPECT_THAT(text_of(status), AllOf(HasSubstr("70 entries below /nodes at"),
                                       HasSubstr("cfsgate restore 'nodes@before-it'")));
    status["guard"]["path"] = "";
    EXPECT_THAT(text_of(status), HasSubstr("cfsgate restore --all --version before-it"));
    status["guard"]["snapshot"] = nullptr;
    EXPECT_THAT(text_of(status), AllOf(HasSubstr("log shows whether"), Not(HasSubstr("restore"))));
}

TEST(StatusTextTest, AnAnswerOfAnotherVersionEndsNothing) {
    EXPECT_FALSE(lines_of(json::object()).empty());
    EXPECT_FALSE(lines_of(json{{"cluster", {{"nodes", 3}}}, {"tree", "x"}}).empty());
}

}  // namespace
}  // namespace cfsgate::clients
