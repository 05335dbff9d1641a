// SPDX-License-Identifier: Apache-2.0
#include "gateway/api/responses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gateway/control/metrics_text.h"
#include "tests/support/vectors.h"

namespace cfsgate::responses {
namespace {

using nlohmann::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

/// A daemon's response from tests/data/status, without the keys that the client adds.
json released(const std::string& name) {
    json response = json::parse(test::read_file(test::data_path("status/" + name + ".json")));
    response.erase("ok");
    response.erase("problems");
    return response;
}

Cluster cluster_of(const json& response) { return decode_status(response).cluster.value(); }

/// The paths of the values in `expected` that `actual` lacks or has differently.
std::vector<std::string> lost_values(const json& expected, const json& actual) {
    std::vector<std::string> lost;
    for (const json& change : json::diff(expected, actual)) {
        if (change.at("op") != "add") lost.push_back(change.at("path"));
    }
    return lost;
}

TEST(StatusResponse, KeepsEveryKeyAndValueOfTheReleases) {
    for (const char* const name :
         {"56b277a-local", "56b277a-qdevice", "56b277a-disconnected", "455f11f-qdevice"}) {
        const json response = released(name);
        const Status status = decode_status(response);
        EXPECT_THAT(status.malformed_fields, IsEmpty()) << name;
        EXPECT_THAT(lost_values(response, encode(status)), IsEmpty()) << name;
    }
}

TEST(StatusResponse, RoundTripsTheOptionalParts) {
    json response = released("56b277a-qdevice");
    response.merge_patch(json::parse(R"({
        "tree": {"checksum": "ab"}, "config_db": {"written": 1, "failure": "a"},
        "store": {"failure": "b", "trouble": "c", "durability": "relaxed",
                  "oldest_reader": {"age_ms": 2, "purpose": "d"}},
        "backup": {"time": 3}, "guard": {"time": 4, "removed": 5, "path": "e", "snapshot": "f"},
        "restore": {"running": true, "done": 6, "total": 7}, "probe": {"ok": true, "seconds_ago": 8},
        "cluster": {"lost_tree": {"at": 9, "winner": 2, "entries": 10, "snapshot": "g"},
                    "forced_quorum": {"since": 11, "until": 12, "ended": 13, "snapshot": "h"},
                    "values": {"waits_for": "i", "last_leave": "j", "plain_members": [2]}}})"));
    const json encoded = encode(decode_status(response));
    EXPECT_THAT(lost_values(response, encoded), IsEmpty());
    EXPECT_EQ(encode(decode_status(encoded)), encoded);
    EXPECT_FALSE(encode(Status()).at("tree").contains("checksum"));
}

TEST(StatusResponse, HasTheValuesGroupUnderBothReleasedNames) {
    for (const char* const name : {"56b277a-qdevice", "455f11f-qdevice"}) {
        const Status status = decode_status(released(name));
        EXPECT_EQ(status.cluster.value().values.state, GroupState::InSync) << name;
        const json cluster = encode(status).at("cluster");
        EXPECT_EQ(cluster.at("status"), cluster.at("values")) << name;
    }
}

TEST(StatusResponse, FieldsThatAnOlderDaemonLacksReportNoProblem) {
    const Status status = decode_status(released("455f11f-qdevice"));
    EXPECT_TRUE(status.is_installed);
    EXPECT_FALSE(status.p9.has_failed());
    EXPECT_FALSE(status.invite_port);
    EXPECT_FALSE(status.cluster.value().has_lowered_expected_votes());
    EXPECT_FALSE(status.cluster.value().nodes_that_may_fail);
    EXPECT_TRUE(status.cluster.value().has_qdevice_vote());
}

TEST(StatusResponse, ReadsAndWritesTheReleasedGroupModes) {
    const std::vector<std::pair<const char*, GroupState>> modes{
        {"not connected", GroupState::Disconnected},
        {"joining", GroupState::Joining},
        {"collecting indexes", GroupState::CollectingIndexes},
        {"awaiting updates", GroupState::AwaitingUpdates},
        {"taking updates over", GroupState::ApplyingUpdates},
        {"synced", GroupState::InSync},
        {"left", GroupState::Left}};
    json response = released("56b277a-qdevice");
    for (const auto& [mode, state] : modes) {
        response["cluster"]["configuration"]["mode"] = mode;
        EXPECT_EQ(cluster_of(response).configuration.state, state) << mode;
        json encoded = encode(decode_status(response));
        EXPECT_THAT(lost_values(response, encoded), IsEmpty()) << mode;
        encoded["cluster"]["configuration"]["mode"] = "reworded";
        EXPECT_EQ(cluster_of(encoded).configuration.state, state) << mode;
    }
}

TEST(StatusResponse, ReadsAndWritesTheReleasedQDeviceStates) {
    const std::vector<std::pair<json, std::optional<QDeviceFlags>>> states{
        {nullptr, std::nullopt},
        {"registered, alive, voting", QDeviceFlags{true, true, false}},
        {"registered, alive, not voting", QDeviceFlags{true, false, false}},
        {"registered, not alive, voting", QDeviceFlags{false, true, false}},
        {"registered, not alive, not voting, master wins", QDeviceFlags{false, false, true}}};
    json response = released("56b277a-qdevice");
    for (const auto& [text, flags] : states) {
        response["cluster"]["votes"]["device_state"] = text;
        EXPECT_EQ(cluster_of(response).qdevice(), flags) << text;
        EXPECT_THAT(lost_values(response, encode(decode_status(response))), IsEmpty()) << text;
    }
}

TEST(StatusResponse, TheQDeviceVoteAndItsMetricIgnoreTheText) {
    json response = encode(decode_status(released("56b277a-qdevice")));
    json& votes = response["cluster"]["votes"];
    votes["device_state"] = "reworded";
    EXPECT_TRUE(cluster_of(response).has_qdevice_vote());
    EXPECT_THAT(gateway::daemon::metrics_text(decode_status(response)),
                HasSubstr("\ncfsgate_quorum_device_alive 1\n"));

    votes["device_state"] = "registered, alive, voting";
    for (const bool alive : {false, true}) {
        votes["device_flags"] = {{"alive", alive}, {"casts_vote", !alive}};
        EXPECT_FALSE(cluster_of(response).has_qdevice_vote());
        EXPECT_THAT(gateway::daemon::metrics_text(decode_status(response)),
                    HasSubstr("\ncfsgate_quorum_device_alive 0\n"));
    }
    votes["device_flags"] = nullptr;
    EXPECT_FALSE(cluster_of(response).qdevice());
}

TEST(StatusResponse, DistinguishesADisabledServerFromAFailedOne) {
    const auto nfs = [](const char* text) {
        return decode_status({{"nfs", json::parse(text)}}).nfs;
    };
    EXPECT_FALSE(nfs(R"({"on": false, "why": "switched off"})").has_failed());
    EXPECT_TRUE(nfs(R"({"on": false, "why": "the port is in use"})").has_failed());
    EXPECT_FALSE(nfs(R"({"on": false, "enabled": false, "why": "reworded"})").has_failed());

    Status status;
    status.nfs.error = "reworded";
    status.p9.enabled = true;
    status.p9.error = "no socket";
    EXPECT_EQ(encode(status).at("nfs"),
              json::parse(
                  R"({"on": false, "enabled": false, "why": "switched off", "stale_mounts": []})"));
    EXPECT_EQ(encode(status).at("9p"),
              json::parse(R"({"on": false, "enabled": true, "why": "no socket"})"));
}

TEST(StatusResponse, ReportsANewerProtocolToClientsOfEveryVersion) {
    json response = released("56b277a-qdevice");
    EXPECT_FALSE(cluster_of(response).values.newer_protocol);
    response["cluster"]["values"]["last_leave"] = "a member speaks a newer protocol";
    Status status = decode_status(response);
    EXPECT_TRUE(status.cluster.value().values.newer_protocol);

    status.cluster->values.last_leave = "reworded";
    json encoded = encode(status);
    EXPECT_THAT(lost_values(response, encoded), IsEmpty());
    encoded["cluster"]["values"]["last_leave"] = "reworded";
    EXPECT_TRUE(cluster_of(encoded).values.newer_protocol);
}

TEST(StatusResponse, AcceptsTheKeysAndStatesOfANewerDaemon) {
    json response = released("56b277a-qdevice");
    response["new"] = {1, 2};
    response["cluster"]["configuration"]["state"] = "new_state";
    EXPECT_THAT(decode_status(response).malformed_fields, IsEmpty());
    EXPECT_EQ(cluster_of(response).configuration.state, GroupState::Unknown);
}

TEST(StatusResponse, NamesMalformedFieldsAndReadsTheRest) {
    json response = released("56b277a-qdevice");
    response.merge_patch(json::parse(R"({
        "mode": 1, "time": "now", "tree": {"version": -1, "bytes": 1.5}, "mount": [],
        "cluster": {"node_id": 4294967296, "nodes": [1], "quorate": "yes", "links": {}}})"));
    const Status status = decode_status(response);
    EXPECT_THAT(status.malformed_fields, ElementsAre("mode", "time", "tree.version", "tree.bytes",
                                                     "mount", "cluster.node_id", "cluster.nodes",
                                                     "cluster.quorate", "cluster.links"));
    EXPECT_EQ(status.tree.version, 0U);
    EXPECT_FALSE(status.cluster.value().quorate);
    EXPECT_EQ(status.cluster.value().name, "lab");
}

TEST(StatusResponse, AResponseThatIsNoObjectClaimsNothing) {
    for (const char* const text : {"null", "[]", "3", "\"text\"", "{}"}) {
        const Status status = decode_status(json::parse(text));
        EXPECT_FALSE(status.quorate) << text;
        EXPECT_FALSE(status.cluster) << text;
    }
}

}  // namespace
}  // namespace cfsgate::responses
