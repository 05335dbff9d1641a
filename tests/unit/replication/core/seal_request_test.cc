// SPDX-License-Identifier: Apache-2.0
// Which requests to seal the members carry out.
#include <gtest/gtest.h>

#include "replication/core/epoch_protocol.h"

namespace cfsgate::replication {
namespace {

/// Three members in an epoch that begins at version 10. Node 1 writes version 11.
class SealRequestTest : public testing::Test {
protected:
    using Nodes = std::set<std::uint32_t>;
    static constexpr std::uint64_t kEpoch = 7;

    SealRequestTest() {
        EpochStart start;
        start.id = kEpoch;
        start.next.emplace();
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            start.members.insert(member(node));
            start.electorate.voters[NodeId(node)] = 1;
        }
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            EpochProtocol& protocol = protocols_.try_emplace(node, member(node)).first->second;
            protocol.note_quorum(true);
            protocol.conclude(start);
            protocol.activate();
        }
        for (const std::uint32_t node : {1U, 2U, 3U}) report(node, 10);
        sealers.clear();
    }

    static Member member(std::uint32_t node) { return {NodeId(node), {}}; }
    void establish() {
        for (const std::uint32_t node : {1U, 2U, 3U}) report(node, 10, 10);
    }
    void report(std::uint32_t node, std::uint64_t flushed, std::uint64_t sealed = 0) {
        deliver(node, feed(node, Flushed{kEpoch, Version(flushed), Version(sealed)}).at(0));
    }
    void flush_own(std::uint32_t node, std::uint64_t version) {
        EXPECT_TRUE(feed(node, Flushed{kEpoch, Version(version), {}, true}).empty());
    }
    std::string request() { return feed(1, SealWanted{kEpoch, Version(11)}).at(0); }
    void deliver(std::uint32_t from, const std::string& message) {
        for (auto& [node, protocol] : protocols_)
            observe(node, protocol.on_aside(member(from), decode_aside(message)));
    }

    Nodes sealers;
    Version confirmed;  ///< to the writer
    int echoes = 0;

private:
    std::vector<std::string> feed(std::uint32_t node, const EpochEvent& event) {
        const EpochProtocol::Output output = protocols_.at(node).on_event(event);
        observe(node, output);
        return output.asides;
    }
    void observe(std::uint32_t node, const EpochProtocol::Output& output) {
        for (const EpochEffect& effect : output.effects) {
            if (std::holds_alternative<Seal>(effect)) sealers.insert(node);
            if (std::holds_alternative<SealEchoed>(effect)) ++echoes;
            const auto* const news = std::get_if<Confirmed>(&effect);
            if (news != nullptr && node == 1) confirmed = news->version;
        }
    }

    std::map<std::uint32_t, EpochProtocol> protocols_;
};

TEST_F(SealRequestTest, NobodySealsIfTheLastReportOvertakesTheRequest) {
    establish();
    flush_own(1, 11);
    report(2, 11);
    const std::string message = request();
    report(3, 11);
    deliver(1, message);
    EXPECT_EQ(sealers, Nodes());
    EXPECT_EQ(confirmed, Version(11));
    EXPECT_EQ(echoes, 1);
}

TEST_F(SealRequestTest, AllSealIfAReportWasNotDelivered) {
    establish();
    flush_own(1, 11);
    report(2, 11);
    flush_own(3, 12);
    deliver(1, request());
    EXPECT_EQ(sealers, (Nodes{1, 2, 3}));
    report(1, 11, 11);
    EXPECT_EQ(confirmed, Version(10));
    report(2, 11, 11);
    EXPECT_EQ(confirmed, Version(11));
}

TEST_F(SealRequestTest, AllSealIfTheWriterHasNotCountedItsFlush) {
    establish();
    report(2, 11);
    report(3, 11);
    deliver(1, request());
    EXPECT_EQ(sealers, (Nodes{1, 2, 3}));
    EXPECT_EQ(confirmed, Version(10));
}

TEST_F(SealRequestTest, AllSealBeforeAMajorityHasSealedTheEpoch) {
    flush_own(1, 11);
    report(2, 11);
    report(3, 11);
    deliver(1, request());
    EXPECT_EQ(sealers, (Nodes{1, 2, 3}));
    EXPECT_EQ(confirmed, Version());
}

TEST_F(SealRequestTest, AllSealForAnOlderWriter) {
    establish();
    flush_own(1, 11);
    report(2, 11);
    report(3, 11);
    ByteWriter payload;
    payload.put(std::uint64_t{11});
    deliver(1, encode_aside({AsideKind::Seal, kEpoch, payload.bytes()}));
    EXPECT_EQ(sealers, (Nodes{1, 2, 3}));
}

}  // namespace
}  // namespace cfsgate::replication
