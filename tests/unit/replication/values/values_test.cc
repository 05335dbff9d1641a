// SPDX-License-Identifier: Apache-2.0
#include "replication/values/values.h"

#include <gtest/gtest.h>

#include "replication/core/message.h"
#include "tests/support/vectors.h"

namespace cfsgate::replication {
namespace {

constexpr std::uint32_t kProtocol = 0;  // of the group of values

class ValuesTest : public testing::Test {
protected:
    ValuesTest() {
        values.connect([this](SubmitValue message) { sent.push_back(std::move(message)); });
        values.set_nodes({{NodeId(1), "node1"}, {NodeId(2), "node2"}});
    }
    void receive(std::uint32_t node, std::uint16_t subtype, std::string body) {
        values.receive({subtype, std::move(body), Member{NodeId(node), 7}, now, false});
    }
    static std::string body_of(std::string key, const std::string& value) {
        key.resize(256);
        return key + value;
    }

    std::uint32_t now = 1700000000;
    Values values{"node1", "10.0.0.1", [this] { return now; }};
    std::vector<SubmitValue> sent;
};

TEST_F(ValuesTest, MessagesOfTheOriginal) {
    const auto vectors = test::load_vectors("kvstore-messages.json");
    const auto recorded = [&](std::size_t index) {
        const auto& one = vectors["messages"][index];
        const auto message =
            decode_message(test::from_hex(one["message_hex"].get<std::string>()), kProtocol);
        return std::get<NormalMessage>(*message);
    };
    sent.push_back(*values.became_synced());
    EXPECT_TRUE(values.set("tasklist", std::string("[]\0", 3)));
    EXPECT_TRUE(values.set("kv/ceph-version", "1"));
    EXPECT_TRUE(values.set("kv/gone", ""));
    ASSERT_EQ(sent.size(), 4U);
    for (std::size_t i = 0; i < sent.size(); ++i) {
        EXPECT_EQ(sent[i].subtype, recorded(i).subtype);
        EXPECT_EQ(test::to_hex(sent[i].body), test::to_hex(recorded(i).body)) << i;
    }
}

TEST_F(ValuesTest, AValueOfAnotherNodeIsReadByItsName) {
    receive(2, 1, body_of("kv/x", "one"));
    EXPECT_EQ(*values.get("node2", "kv/x"), "one");
    EXPECT_EQ(values.get("", "kv/x").error().code, Errno::NotFound);
    EXPECT_EQ(values.get("node3", "kv/x").error().code, Errno::NotFound);
    receive(3, 1, body_of("kv/x", "of a node that is not configured"));
    EXPECT_EQ(values.tables().size(), 2U);
    receive(2, 1, body_of("kv/x", ""));
    EXPECT_EQ(values.get("node2", "kv/x").error().code, Errno::NotFound);
}

TEST_F(ValuesTest, VersionsCountTheFurtherSetsOfAKey) {
    const auto version = [&] { return values.tables().front().second.at("kv/x").version; };
    EXPECT_TRUE(values.set("kv/x", "a"));
    EXPECT_EQ(version(), 0U);
    EXPECT_TRUE(values.set("kv/x", "a"));
    EXPECT_EQ(version(), 1U);
    EXPECT_TRUE(values.set("kv/x", ""));
    EXPECT_TRUE(values.set("kv/x", "b"));
    EXPECT_EQ(version(), 0U);
}

TEST_F(ValuesTest, WhatCannotBeUsedIsToldToNobody) {
    EXPECT_EQ(values.set("kv/x", std::string(kValueBytesMax + 1, 'x')).error().code,
              Errno::FileTooBig);
    EXPECT_EQ(values.set("rrd/pve2-node/a", "no end").error().code, Errno::Invalid);
    EXPECT_EQ(values.set("rrd/pve2-node/a", std::string(4095, 'x') + '\0').error().code,
              Errno::Invalid);
    EXPECT_EQ(values.set("nodeip", "").error().code, Errno::Invalid);
    EXPECT_TRUE(sent.empty());
    EXPECT_TRUE(values.set("kv/x", std::string(kValueBytesMax, 'x')));
}

TEST_F(ValuesTest, MalformedMessagesAreCountedAndIgnored) {
    receive(2, 1, "short");
    receive(2, 1, std::string(300, 'k'));
    receive(2, 3, "no entry");
    receive(2, 2, body_of("kv/x", "a type that nobody sends"));
    receive(2, 1, body_of("nodeip", "no end"));
    EXPECT_EQ(values.malformed(), 5U);
    EXPECT_EQ(values.tables().size(), 1U);
}

TEST_F(ValuesTest, AnAddressThatChangesIsNoticed) {
    receive(2, 1, body_of("nodeip", std::string("10.0.0.7\0", 9)));
    receive(2, 1, body_of("nodeip", std::string("10.0.0.2\0", 9)));
    EXPECT_EQ(values.address_of("node2"), "10.0.0.2");
    EXPECT_EQ(values.address_of("node1"), "10.0.0.1");
    EXPECT_TRUE(values.set("nodeip", std::string("10.9.9.9\0", 9)));
    EXPECT_NE(values.became_synced()->body.find("10.9.9.9"), std::string::npos);
}

TEST_F(ValuesTest, MetricsOfFiveMinutesAreShownAndMadeAnewAfterTwoSeconds) {
    std::vector<std::string> observed;
    values.observe_metrics([&](std::string_view key, std::string_view value) {
        observed.push_back(std::string(key) + "=" + std::string(value));
    });
    const std::string metric("1700000000:1000:500\0", 20);
    EXPECT_TRUE(values.set("rrd/pve-storage-9.0/node1/local", metric));
    const auto first = values.metrics();
    EXPECT_EQ(first.text, "pve-storage-9.0/node1/local:1700000000:1000:500\n");
    EXPECT_TRUE(first.fresh);
    receive(2, 1, body_of("rrd/pve-storage-9.0/node2/local", metric));
    ++now;
    EXPECT_EQ(values.metrics().text, first.text);
    EXPECT_FALSE(values.metrics().fresh);
    ++now;
    EXPECT_NE(values.metrics().text.find("node2"), std::string::npos);
    now += 301;
    EXPECT_EQ(values.metrics().text, "");
    EXPECT_EQ(observed,
              (std::vector<std::string>{"pve-storage-9.0/node1/local=1700000000:1000:500",
                                        "pve-storage-9.0/node2/local=1700000000:1000:500"}));
}

TEST_F(ValuesTest, MetricsAreCollectedInsteadOfSent) {
    const std::string metric("1\0", 2);
    EXPECT_TRUE(values.set("rrd/pve2-node/node1", metric));
    EXPECT_TRUE(sent.empty());
    EXPECT_EQ(values.take_metric_messages(), std::vector{body_of("rrd/pve2-node/node1", metric)});
    EXPECT_TRUE(values.take_metric_messages().empty());
}

TEST_F(ValuesTest, AfterAMergeTheOthersGetThisNodesValues) {
    EXPECT_TRUE(values.set("tasklist", "[]"));
    EXPECT_TRUE(values.set("rrd/pve2-node/node1", std::string("1\0", 2)));
    Values other("node2", "10.0.0.2", [this] { return now; });
    const Member self{NodeId(1), 1};
    const std::string own = values.state();
    sent.clear();
    values.merge({{self, own}, {Member{NodeId(2), 2}, other.state()}}, self);
    ASSERT_EQ(sent.size(), 1U);
    EXPECT_EQ(sent[0].body, body_of("tasklist", "[]"));
    EXPECT_EQ(values.log().newest(10).size(), 2U);
    values.merge({{self, own}, {Member{NodeId(2), 2}, "too short"}}, self);
    EXPECT_EQ(values.malformed(), 1U);
    EXPECT_EQ(values.log().newest(10).size(), 2U);
}

TEST_F(ValuesTest, AfterAMergeTheOthersHearOfKeysThatWereRemoved) {
    EXPECT_TRUE(values.set("kv/again", ""));
    EXPECT_TRUE(values.set("kv/gone", "1"));
    EXPECT_TRUE(values.set("kv/gone", ""));
    EXPECT_TRUE(values.set("kv/again", "2"));
    sent.clear();
    const Member self{NodeId(1), 1};
    values.merge({{self, values.state()}}, self);
    ASSERT_EQ(sent.size(), 2U);
    EXPECT_EQ(sent[0].body, body_of("kv/gone", ""));
    EXPECT_EQ(sent[1].body, body_of("kv/again", "2"));
}

}  // namespace
}  // namespace cfsgate::replication
