// SPDX-License-Identifier: Apache-2.0
#include "gateway/p9/session.h"

#include <sys/stat.h>

#include <set>

#include "tests/unit/gateway/p9/session_fixture.h"

namespace cfsgate::gateway::p9 {
namespace {

std::string version_of(const P9Reply& reply) {
    ByteReader in(reply.body);
    in.take<std::uint32_t>();
    return std::string(take_text(in));
}

// --- Version, users, fids ---

TEST_F(SessionTest, AnotherVersionIsUnknown) {
    for (const char* const version : {"9P2000", "9P2000.u", "", "9P2000.Lx"}) {
        const auto reply = client->ask(Type::Tversion, Fields().u32(8192).text(version));
        EXPECT_EQ(version_of(reply), "unknown") << version;
    }
    EXPECT_EQ(version_of(client->ask(Type::Tversion, Fields().u32(4095).text("9P2000.L"))),
              "unknown");
    const auto reply = client->ask(Type::Tversion, Fields().u32(1U << 30).text("9P2000.L"));
    EXPECT_EQ(version_of(reply), "9P2000.L");
    EXPECT_EQ(ByteReader(reply.body).take<std::uint32_t>(), 1U << 20);
}

TEST_F(SessionTest, ANewVersionEndsAllThatWasBefore) {
    ASSERT_EQ(walk(2, {"d"}), 0);
    client->ask(Type::Tversion, Fields().u32(8192).text("9P2000.L"));
    EXPECT_EQ(clunk(2), EBADF);
    EXPECT_EQ(clunk(kRoot), EBADF);
}

TEST_F(SessionTest, OnlyRootAttachesAsSomebodyElse) {
    for (const uid_t other : {0U, 33U, 1001U}) {
        const auto user = connect(1000, other);
        EXPECT_EQ(attached, EACCES) << other;
        EXPECT_EQ(walk(*user, 2, {}), EBADF) << other;
    }
    const auto user = connect(1000);
    EXPECT_EQ(attached, 0);
    EXPECT_EQ(attach(*user, 9, UINT32_MAX, "root"), EACCES);
    for (const uid_t other : {0U, 33U, 1001U, 4711U}) {
        const auto root = connect(0, other);
        EXPECT_EQ(attached, 0) << other;
    }
}

TEST_F(SessionTest, MessagesAreSmallUntilSomebodyHasAttached) {
    const auto user = connect(1000, 0);
    ASSERT_EQ(attached, EACCES);
    EXPECT_EQ(user->session().message_bytes_max(), 4096U);
    ASSERT_EQ(attach(*user, kRoot, 1000), 0);
    EXPECT_EQ(user->session().message_bytes_max(), 1U << 20);
}

TEST_F(SessionTest, AUserWhoAttachesAgainCostsNoMoreThanAFid) {
    const auto cost_of = [&](const std::function<int()>& request) {
        const std::size_t before = client->session().memory();
        EXPECT_EQ(request(), 0);
        return client->session().memory() - before;
    };
    const std::size_t fid = cost_of([&] { return walk(10, {}); });
    EXPECT_GT(cost_of([&] { return attach(*client, 11, 33); }), fid);
    EXPECT_EQ(cost_of([&] { return attach(*client, 12, 33); }), fid);
}

TEST_F(SessionTest, AnAttachWaitsForTheUserDatabaseOnlySoLong) {
    const SteadyTime start = std::chrono::steady_clock::now();
    client->tick(start);
    client->set_groups_hang(true);
    client->send(Type::Tattach, 1, Fields().u32(5).u32(UINT32_MAX).text("").text("").u32(33));
    client->tick(start + std::chrono::seconds(30));
    EXPECT_FALSE(client->has_answer(1));
    client->tick(start + std::chrono::seconds(31));
    EXPECT_EQ(client->receive(1).error(), 0);
    // Without groups he is nobody's friend.
    ASSERT_EQ(client->ask(Type::Twalk, Fields().u32(5).u32(6).u16(2).text("d").text("f")).error(),
              0);
    EXPECT_EQ(open(6, 0), EACCES);
}

TEST_F(SessionTest, EachUserSeesWhatItMay) {
    const auto reads = [&](uid_t as, const std::vector<std::string>& path) {
        const auto user = connect(0, as);
        const int found = walk(*user, 2, path);
        return found != 0 ? found : open(*user, 2, 0);
    };
    for (const uid_t member : {33U, 1000U}) {  // by its first group, and by another
        EXPECT_EQ(reads(member, {"d", "f"}), 0);
        EXPECT_EQ(reads(member, {"d"}), 0);
        EXPECT_EQ(reads(member, {"priv"}), EACCES);
        EXPECT_EQ(reads(member, {"priv", "secret"}), ENOENT);  // found in part
    }
    EXPECT_EQ(reads(1001, {"d", "f"}), EACCES);
    EXPECT_EQ(reads(4711, {"d", "f"}), EACCES);
    EXPECT_EQ(reads(0, {"priv", "secret"}), 0);
    const auto member = connect(33);
    ASSERT_EQ(walk(*member, 2, {"d", "f"}), 0);
    EXPECT_EQ(open(*member, 2, kOpenWriteOnly), EACCES);
    ASSERT_EQ(walk(*member, 3, {"priv"}), 0);
    const auto deeper = Fields().u32(3).u32(4).u16(1).text("secret");
    EXPECT_EQ(member->ask(Type::Twalk, deeper).error(), EACCES);
}

TEST_F(SessionTest, AMountWithoutAUserIsNobodys) {
    ASSERT_EQ(attach(*client, 5, UINT32_MAX, "nobody"), 0);
    EXPECT_EQ(client->ask(Type::Tgetattr, Fields().u32(5).u64(0)).error(), 0);
    ASSERT_EQ(client->ask(Type::Twalk, Fields().u32(5).u32(6).u16(2).text("d").text("f")).error(),
              0);
    EXPECT_EQ(open(6, 0), EACCES);
    EXPECT_EQ(attach(*client, 7, UINT32_MAX, "root"), 0);
    ASSERT_EQ(client->ask(Type::Twalk, Fields().u32(7).u32(8).u16(2).text("d").text("f")).error(),
              0);
    EXPECT_EQ(open(8, 0), 0);
}

TEST_F(SessionTest, AnotherHostGetsWhatItsRuleAdmits) {
    const ExportRule rule = take(parse_export_rule("192.0.2.0/24 ro squash=none"));
    DrivenSession remote(*files, RemotePeer{&rule, true}, {{33, {kGroup, {}}}}, 99);
    remote.ask(Type::Tversion, Fields().u32(8192).text("9P2000.L"));
    ASSERT_EQ(attach(remote, kRoot, 0), 0);
    EXPECT_EQ(walk(remote, 2, {"priv"}), ENOENT);
    ASSERT_EQ(walk(remote, 2, {"d", "f"}), 0);
    EXPECT_EQ(open(remote, 2, kOpenReadWrite), EROFS);
    ASSERT_EQ(open(remote, 2, 0), 0);
    EXPECT_EQ(read(remote, 2), "1234567");
    EXPECT_EQ(remote.ask(Type::Tmkdir, Fields().u32(kRoot).text("x").u32(0).u32(0)).error(), EROFS);
    const ExportRule squashed = take(parse_export_rule("192.0.2.0/24 rw"));
    DrivenSession guest(*files, RemotePeer{&squashed, true}, {{33, {kGroup, {}}}}, 98);
    guest.ask(Type::Tversion, Fields().u32(8192).text("9P2000.L"));
    ASSERT_EQ(attach(guest, kRoot, 0), 0);  // as nobody
    ASSERT_EQ(walk(guest, 2, {"d", "f"}), 0);
    EXPECT_EQ(open(guest, 2, 0), EACCES);
    ASSERT_EQ(attach(guest, 3, 33), 0);
    ASSERT_EQ(guest.ask(Type::Twalk, Fields().u32(3).u32(4).u16(2).text("d").text("f")).error(), 0);
    EXPECT_EQ(open(guest, 4, 0), 0);
}

TEST_F(SessionTest, AWalkFindsAllOrSaysHowFarItCame) {
    const auto reply =
        client->ask(Type::Twalk, Fields().u32(kRoot).u32(2).u16(2).text("d").text("x"));
    EXPECT_EQ(reply.body.size(), 2 + kQidBytes);
    EXPECT_EQ(clunk(2), EBADF);
    EXPECT_EQ(walk(2, {"x"}), ENOENT);
    EXPECT_EQ(walk(2, {"d", "e", "..", "f"}), 0);
    EXPECT_EQ(walk(2, {}), EBADF);  // in use
    EXPECT_EQ(
        client->ask(Type::Twalk, Fields().u32(kRoot).u32(3).u16(2).text("..").text("d")).error(),
        0);
    EXPECT_EQ(client->ask(Type::Twalk, Fields().u32(3).u32(3).u16(1).text("f")).error(), 0);
    EXPECT_EQ(size_of(3), 7U);
    EXPECT_EQ(client->ask(Type::Twalk, Fields().u32(3).u32(4).u16(1).text("..")).error(), ENOTDIR);
}

TEST_F(SessionTest, TheQidTellsOfChanges) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(walk(3, {"d"}), 0);
    const auto file = attribute(2, kVersionAt, 4);
    const auto names = attribute(3, kVersionAt, 4);
    ASSERT_EQ(walk(4, {"d", "f"}), 0);
    ASSERT_EQ(open(4, kOpenWriteOnly), 0);
    ASSERT_EQ(write(4, 0, "x"), 0);
    EXPECT_NE(attribute(2, kVersionAt, 4), file);
    EXPECT_EQ(attribute(3, kVersionAt, 4), names);
    ASSERT_EQ(client->ask(Type::Tmkdir, Fields().u32(3).text("new").u32(0).u32(0)).error(), 0);
    EXPECT_NE(attribute(3, kVersionAt, 4), names);
    ASSERT_EQ(walk(5, {".version"}), 0);
    EXPECT_EQ(attribute(5, kVersionAt, 4), 0U);  // must not be cached
}

// --- Reading ---

TEST_F(SessionTest, AttributesAreThoseOfTheOtherDoors) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    const Attributes expected = take(files->attributes(take(files->resolve("d/f"))));
    const P9Reply reply = client->ask(Type::Tgetattr, Fields().u32(2).u64(0));
    const std::string around = Fields().u64(4096).u64(expected.blocks);
    const std::string time = Fields().u64(expected.mtime).u64(0);
    const std::string wanted = Fields()
                                   .u64(kAttributesBasic | kAttributesVersion)
                                   .u8(0)
                                   .u32(static_cast<std::uint32_t>(expected.version.value()))
                                   .u64(expected.id.value())
                                   .u32(S_IFREG | 0640)
                                   .u32(0)
                                   .u32(kGroup)
                                   .u64(1)
                                   .u64(0)
                                   .u64(7)
                                   .bytes(around)
                                   .bytes(time)
                                   .bytes(time)
                                   .u64(expected.mtime)
                                   .u64(expected.ctime_nanoseconds())
                                   .bytes(std::string(24, '\0'))
                                   .u64(expected.version.value());
    EXPECT_EQ(reply.body, wanted);
}

/// Names and cookies of one answer.
std::vector<std::pair<std::string, std::uint64_t>> entries_of(const P9Reply& reply) {
    std::vector<std::pair<std::string, std::uint64_t>> entries;
    ByteReader in(reply.body);
    const auto size = in.take<std::uint32_t>();
    EXPECT_EQ(size, in.remaining());
    while (in.remaining() > 0) {
        in.take_bytes(kQidBytes);
        const auto cookie = in.take<std::uint64_t>();
        in.take<std::uint8_t>();
        entries.emplace_back(take_text(in), cookie);
    }
    EXPECT_FALSE(in.failed());
    return entries;
}

TEST_F(SessionTest, AListingGoesOnBehindItsCookiesWhileEntriesGo) {
    make(MakeDirectory{"many"});
    for (int i = 0; i < 100; ++i) make(CreateFile{"many/" + std::to_string(i)});
    ASSERT_EQ(walk(2, {"many"}), 0);
    EXPECT_EQ(client->ask(Type::Treaddir, Fields().u32(2).u64(0).u32(4096)).error(), EBADF);
    ASSERT_EQ(open(2, 0200000), 0);
    std::vector<std::string> names;
    for (std::uint64_t cookie = 0;;) {
        const auto reply = client->ask(Type::Treaddir, Fields().u32(2).u64(cookie).u32(300));
        EXPECT_LE(reply.body.size(), 304U);
        const auto entries = entries_of(reply);
        if (entries.empty()) break;
        for (const auto& [name, next] : entries) names.push_back(name);
        cookie = entries.back().second;
        if (entries.back().first != "..") make(Delete{"many/" + entries.back().first});
    }
    ASSERT_EQ(names.size(), 102U);
    EXPECT_EQ(names[0], ".");
    EXPECT_EQ(std::set(names.begin(), names.end()).size(), 102U);
    EXPECT_EQ(client->ask(Type::Treaddir, Fields().u32(2).u64(0).u32(10)).error(), EINVAL);
}

/// Linux fails the whole listing for such a name.
TEST_F(SessionTest, AListingLeavesOutNamesThatClientsCannotTake) {
    make(MakeDirectory{"long"});
    for (const std::size_t length : {255U, 256U, 4095U})
        make(CreateFile{"long/" + std::string(length, 'n')});
    ASSERT_EQ(walk(2, {"long"}), 0);
    ASSERT_EQ(open(2, 0200000), 0);
    const auto entries = entries_of(client->ask(Type::Treaddir, Fields().u32(2).u64(0).u32(4096)));
    ASSERT_EQ(entries.size(), 3U);
    EXPECT_EQ(entries[2].first.size(), 255U);
}

TEST_F(SessionTest, LinksAndTheFileSystemItself) {
    ASSERT_EQ(walk(2, {"local"}), 0);
    EXPECT_EQ(client->ask(Type::Treadlink, Fields().u32(2)).body,
              std::string(Fields().text("nodes/node1")));
    EXPECT_EQ(open(2, 0), ELOOP);
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    EXPECT_EQ(client->ask(Type::Treadlink, Fields().u32(3)).error(), EINVAL);
    const FileSystemStatistics statistics = files->statfs();
    const auto reply = client->ask(Type::Tstatfs, Fields().u32(3));
    ByteReader in(reply.body);
    in.take<std::uint32_t>();
    EXPECT_EQ(in.take<std::uint32_t>(), statistics.block_bytes);
    EXPECT_EQ(in.take<std::uint64_t>(), statistics.blocks);
    EXPECT_EQ(reply.body.size(), 4 * 3 + 8 * 6U);
}

TEST_F(SessionTest, AVirtualFileIsThatOfItsOpening) {
    ASSERT_EQ(walk(2, {".version"}), 0);
    ASSERT_EQ(open(2, 0), 0);
    const std::string before = read(2);
    make_file("user.cfg", "x");
    EXPECT_EQ(read(2), before);
    ASSERT_EQ(walk(3, {".version"}), 0);
    ASSERT_EQ(open(3, 0), 0);
    EXPECT_NE(read(3), before);
}

// --- Requests that cannot be served ---

TEST_F(SessionTest, WhatTheTreeHasNotIsRefused) {
    ASSERT_EQ(walk(2, {"d"}), 0);
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    EXPECT_EQ(client->ask(Type::Tsymlink, Fields().u32(2).text("s").text("f").u32(0)).error(),
              EPERM);
    EXPECT_EQ(client->ask(Type::Tlink, Fields().u32(2).u32(3).text("l")).error(), EPERM);
    const auto pipe = Fields().u32(2).text("p").u32(S_IFIFO | 0600).u32(0).u32(0).u32(0);
    EXPECT_EQ(client->ask(Type::Tmknod, pipe).error(), EPERM);
    EXPECT_EQ(client->ask(Type::Txattrwalk, Fields().u32(3).u32(9).text("user.x")).error(),
              EOPNOTSUPP);
    EXPECT_EQ(client->ask(static_cast<Type>(200), "").error(), EOPNOTSUPP);
    const auto mode = Fields().u32(3).u32(kSetMode).u32(0777).bytes(std::string(48, '\0'));
    EXPECT_EQ(client->ask(Type::Tsetattr, mode).error(), EPERM);
    EXPECT_EQ(client->malformed(), 0U);
}

TEST_F(SessionTest, EveryShorterOrLongerMessageIsMalformed) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, kOpenReadWrite), 0);
    const std::vector<std::pair<Type, std::string>> whole{
        {Type::Tversion, Fields().u32(8192).text("9P2000.L")},
        {Type::Tattach, Fields().u32(9).u32(0).text("a").text("b").u32(0)},
        {Type::Twalk, Fields().u32(1).u32(9).u16(1).text("d")},
        {Type::Tgetattr, Fields().u32(2).u64(0)},
        {Type::Tlcreate, Fields().u32(1).text("n").u32(0).u32(0).u32(0)},
        {Type::Twrite, write_fields(2, 0, "abc")},
        {Type::Tread, Fields().u32(2).u64(0).u32(1)},
        {Type::Tsetattr, set_size_fields(2, 1)},
        {Type::Trenameat, Fields().u32(1).text("d").u32(1).text("n")},
        {Type::Tunlinkat, Fields().u32(1).text("d").u32(0)},
        {Type::Tlock, Fields().u32(2).u8(0).u32(0).u64(0).u64(0).u32(1).text("c")},
        {Type::Tgetlock, Fields().u32(2).u8(0).u64(0).u64(0).u32(1).text("c")},
        {Type::Tclunk, Fields().u32(2)},
    };
    const auto version = tree_version();
    for (const auto& [type, body] : whole) {
        for (std::size_t size = 0; size < body.size(); ++size) {
            EXPECT_EQ(client->ask(type, body.substr(0, size)).error(), EPROTO)
                << static_cast<int>(type) << " cut to " << size;
        }
        EXPECT_EQ(client->ask(type, body + "x").error(), EPROTO) << static_cast<int>(type);
    }
    EXPECT_EQ(tree_version(), version);
    EXPECT_EQ(read(2), "1234567");
}

}  // namespace
}  // namespace cfsgate::gateway::p9
