// SPDX-License-Identifier: Apache-2.0
#include "replication/core/state_sync.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "replication/core/message.h"
#include "store/base/bytes.h"
#include "store/model/digest.h"
#include "tests/unit/replication/core/members.h"
#include "tests/unit/replication/core/recorded_messages.h"

namespace cfsgate::replication {
namespace {

using test::to_hex;
using test::with_u32;

constexpr std::size_t kSizeOffset = 32;
constexpr std::size_t kNameSizeOffset = 36;
constexpr std::size_t kTypeOffset = 40;
constexpr std::size_t kNameOffset = 41;

/// Inodes, each with a word that stands for its content.
using Content = std::vector<std::pair<std::uint64_t, std::string>>;

std::string index(std::uint64_t version, std::uint32_t mtime, const Content& content) {
    Index made;
    made.head = {Version(version), NodeId(1), mtime};
    for (const auto& [inode, word] : content) {
        made.entries.push_back({InodeNumber(inode), Sha256::of(word)});
        made.last_inode = InodeNumber(inode);
    }
    return encode_index(made);
}

SyncDecision decide(const std::map<Member, std::string>& indexes) {
    auto decision = decide_sync(indexes);
    if (!decision) throw std::runtime_error(decision.error().detail);
    return std::move(*decision);
}

std::vector<std::uint64_t> numbers(const std::vector<InodeNumber>& inodes) {
    std::vector<std::uint64_t> all;
    for (const InodeNumber inode : inodes) all.push_back(inode.value());
    return all;
}

using Numbers = std::vector<std::uint64_t>;

// --- Decisions ---

/// What one recorded round shows: every state of its last epoch, and who sent which update.
struct RecordedRound {
    std::map<Member, std::string> states{};
    Member leader{};
    std::set<Member> synced{};
    std::vector<InodeNumber> sent{};
};

RecordedRound read_round(const nlohmann::json& trace) {
    RecordedRound round;
    for (const auto& row : trace) {
        const auto recorded = test::recorded(row);
        const Member from{NodeId(row.at("sender_nodeid").get<std::uint32_t>()),
                          row.at("sender_pid").get<std::uint32_t>()};
        const auto name = row.at("type_name").get<std::string>();
        if (name == "SYNC_START") round.states.clear();
        if (name == "STATE") round.states[from] = recorded.body(test::kSyncHeaderBytes);
        if (name == "UPDATE_COMPLETE") round.leader = from;
        if (name == "UPDATE") {
            round.sent.push_back(
                decode_update(recorded.body(test::kSyncHeaderBytes)).value().inode.number);
        }
    }
    std::sort(round.sent.begin(), round.sent.end());
    for (const auto& [from, state] : round.states) {
        if (state == round.states.at(round.leader)) round.synced.insert(from);
    }
    return round;
}

TEST(StateSyncTest, RecordedRoundsAreDecidedAsRecorded) {
    for (const char* name : {"dcdb-sync-traces.json", "dcdb-queue-order.json"}) {
        const auto vectors = test::load_vectors(name);
        for (const auto& scenario : vectors.at("scenarios")) {
            const RecordedRound round = read_round(scenario.at("trace"));
            const SyncDecision decision = decide(round.states);
            EXPECT_EQ(decision.leader, round.leader) << scenario["name"];
            EXPECT_EQ(decision.synced, round.synced) << scenario["name"];
            EXPECT_EQ(decision.send, round.sent) << scenario["name"];
        }
    }
}

TEST(StateSyncTest, TheHighestVersionLeads) {
    const auto decision = decide({{member(1), index(9, 500, {{0, "a"}})},
                                  {member(2), index(10, 1, {{0, "b"}})},
                                  {member(3), index(9, 900, {{0, "c"}})}});
    EXPECT_EQ(decision.leader, member(2));
    EXPECT_EQ(decision.synced, std::set{member(2)});
}

TEST(StateSyncTest, VersionsAreUnsignedAndSixtyFourBitsWide) {
    const auto decision = decide({{member(1), index(1ULL << 32, 1, {{0, "a"}})},
                                  {member(2), index(1ULL << 63, 1, {{0, "b"}})},
                                  {member(3), index(UINT32_MAX, 1, {{0, "c"}})}});
    EXPECT_EQ(decision.leader, member(2));
}

TEST(StateSyncTest, AmongEqualVersionsTheLatestMtimeLeads) {
    const auto decision = decide({{member(1), index(9, 500, {{0, "a"}})},
                                  {member(2), index(9, 501, {{0, "b"}})},
                                  {member(3), index(9, 499, {{0, "c"}})}});
    EXPECT_EQ(decision.leader, member(2));
}

TEST(StateSyncTest, MtimesAreUnsigned) {
    const auto decision = decide(
        {{member(1), index(9, 1, {{0, "a"}})}, {member(2), index(9, UINT32_MAX, {{0, "b"}})}});
    EXPECT_EQ(decision.leader, member(2));
}

TEST(StateSyncTest, AmongEqualHeadsTheLowestMemberLeads) {
    const Member process_7{NodeId(2), 7};
    const Member process_8{NodeId(2), 8};
    const auto decision = decide({{process_8, index(9, 500, {{0, "a"}})},
                                  {member(3), index(9, 500, {{0, "b"}})},
                                  {process_7, index(9, 500, {{0, "c"}})}});
    EXPECT_EQ(decision.leader, process_7);
    EXPECT_EQ(decision.synced, std::set{process_7}) << "an equal head is not an equal tree";
}

TEST(StateSyncTest, SyncedAreThoseWithTheLeadersIndexToTheByte) {
    const std::string best = index(9, 500, {{0, "a"}, {2, "b"}});
    const std::string other_head = with_u32(best, 16, 77);  // the last writer
    const auto decision = decide({{member(1), best}, {member(2), other_head}, {member(3), best}});
    EXPECT_EQ(decision.leader, member(1));
    EXPECT_EQ(decision.synced, (std::set{member(1), member(3)}));
    EXPECT_TRUE(decision.send.empty()) << "it has every entry";
}

TEST(StateSyncTest, EqualMembersGetNothing) {
    const std::string same = index(9, 500, {{0, "a"}, {2, "b"}});
    const auto decision = decide({{member(1), same}, {member(2), same}});
    EXPECT_EQ(decision.synced, (std::set{member(1), member(2)}));
    EXPECT_TRUE(decision.send.empty());
}

TEST(StateSyncTest, AMemberAloneLeads) {
    const auto decision = decide({{member(4), index(1, 0, {{0, "a"}})}});
    EXPECT_EQ(decision.leader, member(4));
    EXPECT_EQ(decision.synced, std::set{member(4)});
}

TEST(StateSyncTest, SentIsWhatSomeMemberLacksOrHasOtherwise) {
    const auto decision =
        decide({{member(1), index(9, 1, {{0, "root 9"}, {2, "b"}, {5, "e"}, {7, "g"}, {8, "h"}})},
                {member(2), index(8, 1, {{0, "root 8"}, {2, "b"}, {5, "old"}, {7, "g"}, {8, "h"}})},
                {member(3), index(7, 1, {{0, "root 7"}, {2, "b"}, {5, "e"}, {8, "h"}})}});
    EXPECT_EQ(numbers(decision.send), (Numbers{0, 5, 7})) << "each once, ascending";
}

TEST(StateSyncTest, WhatOnlyOthersHaveIsNotSent) {
    const auto decision =
        decide({{member(1), index(9, 1, {{0, "r"}, {6, "f"}})},
                {member(2), index(8, 1, {{0, "r"}, {2, "x"}, {3, "x"}, {6, "f"}, {9, "x"}})}});
    EXPECT_TRUE(decision.send.empty());
    EXPECT_EQ(decision.synced, std::set{member(1)});
}

TEST(StateSyncTest, AnEmptyTreeGetsEverything) {
    const auto decision =
        decide({{member(1), index(1, 0, {{0, "fresh"}})},
                {member(2), index(9, 1, {{0, "r"}, {2, "a"}, {1ULL << 63, "b"}})}});
    EXPECT_EQ(decision.leader, member(2));
    EXPECT_EQ(numbers(decision.send), (Numbers{0, 2, 1ULL << 63}));
}

TEST(StateSyncTest, AnIndexThatDoesNotDecodeCountsForNothing) {
    const std::string good = index(9, 500, {{0, "a"}, {2, "b"}});
    const std::string states[] = {"", good.substr(0, 32), good + 'x', with_u32(good, 24, 1)};
    for (const std::string& bad : states) {
        const auto decision = decide({{member(1), bad}, {member(2), good}});
        EXPECT_EQ(decision.leader, member(2)) << to_hex(bad);
        EXPECT_EQ(decision.synced, std::set{member(2)});
        EXPECT_TRUE(decision.send.empty());
        ASSERT_EQ(decision.left_out.size(), 1U);
        EXPECT_TRUE(decision.left_out.contains(member(1)));
        EXPECT_FALSE(decide_sync({{member(1), bad}}));
    }
    EXPECT_FALSE(decide_sync({}));
}

// --- Updates ---

Entry sample_file() {
    Entry entry;
    entry.inode.number = InodeNumber(18);
    entry.inode.parent = InodeNumber(4);
    entry.inode.version = Version(21);
    entry.inode.writer = NodeId(3);
    entry.inode.mtime = 1700000003;
    entry.inode.name = "storage.cfg";
    entry.content = std::string("dir: \0local", 11);
    entry.inode.size = 11;
    return entry;
}

void expect_comes_back(const Entry& entry) {
    const std::string bytes = encode_update(entry);
    const auto decoded = decode_update(bytes);
    ASSERT_TRUE(decoded) << decoded.error().detail;
    EXPECT_EQ(*decoded, entry);
    EXPECT_EQ(encode_update(*decoded), bytes);
}

void expect_refused(std::string_view body) {
    const auto decoded = decode_update(body);
    ASSERT_FALSE(decoded) << to_hex(body.substr(0, 100));
    EXPECT_EQ(decoded.error().code, Errno::BadMessage);
}

std::vector<std::string> recorded_updates() {
    std::vector<std::string> all;
    for (const auto& recorded : test::recorded_rounds()) {
        if (recorded.row.at("type_name") == "UPDATE") {
            all.push_back(recorded.body(test::kSyncHeaderBytes));
        }
    }
    return all;
}

TEST(UpdateTest, RecordedUpdatesDecodeAndEncodeToTheByte) {
    const auto updates = recorded_updates();
    ASSERT_GT(updates.size(), 20U);
    for (const std::string& update : updates) {
        const auto entry = decode_update(update);
        ASSERT_TRUE(entry) << to_hex(update);
        EXPECT_EQ(to_hex(encode_update(*entry)), to_hex(update));
    }
}

TEST(UpdateTest, RecordedUpdatesHaveTheDigestsOfTheLeadersIndex) {
    const auto vectors = test::load_vectors("dcdb-sync-traces.json");
    for (const auto& scenario : vectors.at("scenarios")) {
        const RecordedRound round = read_round(scenario.at("trace"));
        const Index leader = decode_index(round.states.at(round.leader)).value();
        for (const auto& row : scenario["trace"]) {
            if (row["type_name"] != "UPDATE") continue;
            const Entry entry =
                decode_update(test::recorded(row).body(test::kSyncHeaderBytes)).value();
            const IndexEntry expected{entry.inode.number, index_digest(entry.inode, entry.content)};
            EXPECT_NE(std::find(leader.entries.begin(), leader.entries.end(), expected),
                      leader.entries.end())
                << row;
        }
    }
}

TEST(UpdateTest, TheRootIsAnOrdinaryEntry) {
    Entry root;
    root.inode.type = EntryType::Directory;
    root.inode.version = Version(7);
    expect_comes_back(root);
    EXPECT_EQ(encode_update(root).size() + test::kSyncHeaderBytes, 74U);
}

TEST(UpdateTest, ExtremesComeBack) {
    expect_comes_back(sample_file());
    Entry entry = sample_file();
    entry.inode.name = std::string(1024, 'n');
    expect_comes_back(entry);
    entry.inode.number = InodeNumber(UINT64_MAX);
    entry.inode.parent = InodeNumber(UINT64_MAX);
    entry.inode.version = Version(UINT64_MAX);
    entry.inode.writer = NodeId(UINT32_MAX);
    entry.inode.mtime = UINT32_MAX;
    expect_comes_back(entry);
    for (const std::size_t size : {std::size_t{0}, std::size_t{1}, std::size_t{1} << 20}) {
        entry.content = std::string(size, '\xa5');
        entry.inode.size = static_cast<std::uint32_t>(size);
        expect_comes_back(entry);
    }
    Entry directory = sample_file();
    directory.inode.type = EntryType::Directory;
    directory.content.clear();
    directory.inode.size = 0;
    expect_comes_back(directory);
}

// The size counts for the digest, so it must be kept; and a message carries as many bytes as it says.
// Whoever takes the entry over finds out by the digest.
TEST(UpdateTest, AFileWithoutStoredBytesIsSentWithZerosInTheirPlace) {
    Entry entry = sample_file();
    entry.inode.unbacked = true;
    entry.inode.size = 4;
    entry.content.clear();
    const auto decoded = decode_update(encode_update(entry));
    ASSERT_TRUE(decoded);
    EXPECT_EQ(decoded->inode.size, 4U);
    EXPECT_EQ(decoded->content, std::string(4, '\0'));
}

TEST(UpdateTest, EveryPrefixIsABadMessage) {
    auto updates = recorded_updates();
    updates.push_back(encode_update(sample_file()));
    for (const std::string& update : updates) {
        for (std::size_t size = 0; size < update.size(); ++size) {
            expect_refused(std::string_view(update).substr(0, size));
        }
    }
}

TEST(UpdateTest, BytesLeftOverAreRefused) {
    expect_refused(encode_update(sample_file()) + 'x');
    expect_refused(encode_update(sample_file()) + '\0');
}

TEST(UpdateTest, EachLengthAtItsMaximumIsRefused) {
    const std::string update = encode_update(sample_file());
    for (const std::size_t offset : {kSizeOffset, kNameSizeOffset}) {
        for (const std::uint32_t size : {UINT32_MAX, UINT32_MAX - 1, std::uint32_t{1} << 31}) {
            expect_refused(with_u32(update, offset, size));
        }
    }
    // Right only if the two lengths were added up in 32 bits.
    expect_refused(with_u32(with_u32(update, kSizeOffset, UINT32_MAX), kNameSizeOffset, 24));
}

TEST(UpdateTest, UnknownTypesAreRefused) {
    for (int type = 0; type < 256; ++type) {
        std::string update = encode_update(sample_file());
        update[kTypeOffset] = static_cast<char>(type);
        EXPECT_EQ(decode_update(update).has_value(), type == 4 || type == 8) << type;
    }
}

TEST(UpdateTest, ANameMustEndInNul) {
    std::string update = encode_update(sample_file());
    update[kNameOffset + sample_file().inode.name.size()] = 'x';
    expect_refused(update);
    Entry nameless = sample_file();
    nameless.inode.name.clear();
    update = encode_update(nameless);
    update.erase(kNameOffset, 1);
    expect_refused(with_u32(update, kNameSizeOffset, 0));
}

TEST(UpdateTest, ANameEndsAtItsFirstNul) {
    std::string update = encode_update(sample_file());
    update[kNameOffset + 7] = '\0';
    const auto decoded = decode_update(update);
    ASSERT_TRUE(decoded);
    EXPECT_EQ(decoded->inode.name, "storage");
    EXPECT_EQ(decoded->content, sample_file().content);
}

// --- Indexes of the recorded trees ---

TEST(StateSyncTest, RecordedTreesDecideAgainstEachOther) {
    const auto load = [](const char* name) {
        return test::from_hex(test::load_vectors(name).at("index_hex").get<std::string>());
    };
    const auto decision =
        decide({{member(1), load("tree-fresh.json")}, {member(2), load("tree-basic.json")}});
    EXPECT_EQ(decision.leader, member(2));
    EXPECT_EQ(numbers(decision.send), (Numbers{0, 2, 3, 4, 6}));
}

}  // namespace
}  // namespace cfsgate::replication
