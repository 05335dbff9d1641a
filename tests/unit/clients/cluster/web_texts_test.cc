// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/web_texts.h"

#include <gtest/gtest.h>

#include "clients/cluster/formats/configuration.h"
#include "store/pve/datacenter.h"
#include "store/pve/section_config.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

json information() {
    return json::parse(R"({
        "preferred_node": "node1", "config_digest": "0",
        "nodelist": [{"name": "node1", "nodeid": "1", "quorum_votes": "1", "ring0_addr": "10.0.0.1",
                      "pve_addr": "10.0.0.1", "pve_fp": "AA:BB"}],
        "totem": {"cluster_name": "lab", "config_version": "3", "version": "2",
                  "interface": {"0": {"linknumber": "0"}}}})");
}

TEST(WebTexts, TheConfigurationIsOneThatANodeCanJoin) {
    const std::string text = corosync_conf_of_web(information(), json::object());
    const NewMember second{"node2", {}, 0, {{0, {"10.0.0.2"}}}};
    const auto next = parse_corosync_conf(with_member(text, second).value()).value();
    EXPECT_EQ(next.section("totem").value("config_version"), "4");
    EXPECT_EQ(next.section("totem").section("interface").value("linknumber"), "0");
    ASSERT_EQ(members_of(next).size(), 2U);
    EXPECT_EQ(members_of(next)[0].addresses.at(0), "10.0.0.1");
    EXPECT_EQ(text.find("pve_"), std::string::npos);
}

TEST(WebTexts, AQuorumDeviceHasItsOwnVotesOnlyIfItSplits) {
    const NewMember second{"node2", {}, 0, {{0, {"10.0.0.2"}}}};
    json device{{"Algorithm", "Fifty-Fifty split"}, {"QNetd host", "10.0.0.9:5403"}};
    const std::string text = corosync_conf_of_web(information(), device);
    EXPECT_TRUE(with_member(text, second));
    const auto net = parse_corosync_conf(text)->section("quorum").section("device").section("net");
    EXPECT_EQ(net.value("host"), "10.0.0.9");
    device["Algorithm"] = "LMS";
    EXPECT_FALSE(with_member(corosync_conf_of_web(information(), device), second));
}

TEST(WebTexts, StoragesAndTheRangeOfIdsAreAsInTheirFiles) {
    const json storages = json::parse(
        R"([{"storage": "nas", "type": "nfs", "server": "s", "shared": 1, "digest": "0"}])");
    const std::string text = storages_of_web(storages);
    const pve::Section nas = pve::parse_section_config(text).sections.at(0);
    EXPECT_EQ(nas.header, "nfs: nas\n");
    EXPECT_EQ(nas.value("server"), "s");
    EXPECT_EQ(nas.value("shared"), "1");
    EXPECT_EQ(nas.value("digest"), "");
    const std::string options = datacenter_of_web({{"next-id", {{"lower", "200"}}}});
    EXPECT_EQ(pve::datacenter_setting(options, "next-id", "lower"), "200");
    EXPECT_EQ(datacenter_of_web({{"keyboard", "de"}}), "");
}

TEST(WebTexts, ANodeIsKnownByItsNameAndItsAddress) {
    const json nodes = information()["nodelist"];
    EXPECT_TRUE(lists_node(nodes, "node1", "10.0.0.1"));
    EXPECT_FALSE(lists_node(nodes, "node1", "10.0.0.2")) << "another host of this name";
    EXPECT_FALSE(lists_node(nodes, "node2", "10.0.0.1"));
}

TEST(WebTexts, EachByteOfAFileIsOneCharacter) {
    std::string text;
    std::string bytes;
    for (int byte = 0; byte < 256; ++byte) {
        bytes += static_cast<char>(byte);
        if (byte >= 0x80) text += static_cast<char>(0xC0 | (byte >> 6));  // UTF-8
        text += static_cast<char>(byte < 0x80 ? byte : 0x80 | (byte & 0x3F));
    }
    EXPECT_EQ(bytes_of_web(text).value(), bytes);
    EXPECT_EQ(bytes_of_web("\u20AC").error().code, Errno::BadMessage);
    EXPECT_EQ(bytes_of_web("\xC3").error().code, Errno::BadMessage);
}

}  // namespace
}  // namespace cfsgate::clients
