// SPDX-License-Identifier: Apache-2.0
// Fixed samples of formats that pass between releases without being part of a store. A sample is
// never edited: a new format gets a new number and a new sample. See tests/data/releases/README.md.
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstring>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "clients/cluster/formats/invitation.h"
#include "gateway/fuse/mount_memory.h"
#include "gateway/fuse/name_table.h"

namespace cfsgate {
namespace {

using gateway::fuse::MountMemory;

TEST(ReleasedFormats, JoinTokenVersion2) {
    const auto token = clients::read_invitation(
        "cfsgate-invitation:"
        "eyJjbHVzdGVyIjoibGFiIiwibWVtYmVycyI6WyIxOTIuMC4yLjE6ODAxMCIsIlsyMDAxOmRiODo6Ml06"
        "ODAxMCJdLCJub2RlIjoibjMiLCJwaW4iOiJzaGEyNTYvL2RHVnpkQT09Iiwic2VjcmV0IjoidGVzdC1v"
        "bmx5IiwidW50aWwiOjE4MDAwMDAwMDAsInZlcnNpb24iOjJ9");
    ASSERT_TRUE(token) << token.error().detail;
    EXPECT_EQ(token->node, "n3");
    EXPECT_EQ(token->cluster, "lab");
    EXPECT_EQ(token->members, (std::vector<std::string>{"192.0.2.1:8010", "[2001:db8::2]:8010"}));
    EXPECT_EQ(token->pin, "sha256//dGVzdA==");
    EXPECT_EQ(token->secret, "test-only");
    EXPECT_EQ(token->until, 1'800'000'000);
}

TEST(ReleasedFormats, JoinTokenRecord) {
    const auto record = clients::read_invitation_record(
        "n3", R"({"until":1800000600,"is_member":true,"made_on":"n1","secret_sha256":)"
              R"("bb310ae75eb4a77421ea0d52b9db9a10d93be149185126cbfdada35d55c970e9"})");
    ASSERT_TRUE(record) << record.error().detail;
    EXPECT_EQ(record->made_on, "n1");
    EXPECT_TRUE(record->is_member);
    EXPECT_TRUE(clients::admits(*record, "test-only", 1'799'999'999, ""));
    EXPECT_FALSE(clients::admits(*record, "test-only", 1'800'000'000, ""));
}

/// The memory of a mount in layout 1. Except for the header, each 32-bit word holds its own offset,
/// so the low word of a field shows where the field was read from.
class HandoverLayout1 : public ::testing::Test {
protected:
    static constexpr std::size_t kSlotBytes = 8'638'976;
    static constexpr off_t kTotalBytes = kSlotBytes + (1L << 30);

    void SetUp() override {
        std::vector<std::uint32_t> words(kSlotBytes / 4);
        for (std::uint32_t i = 0; i < words.size(); ++i) words[i] = 4 * i;
        std::memcpy(words.data(), "cfsmount\1\0\0\0", 12);
        std::iota(&words[6], &words[10], 1);  // 1 handle, 2 locks, 3 removed files, 4 gaps
        UniqueFd file(::memfd_create("layout-1", MFD_CLOEXEC));
        ASSERT_EQ(::ftruncate(file.get(), kTotalBytes), 0);
        ASSERT_EQ(::pwrite(file.get(), words.data(), kSlotBytes, 0), ssize_t{kSlotBytes});
        auto opened = MountMemory::open(std::move(file));
        ASSERT_TRUE(opened) << opened.error().detail;
        memory = std::move(*opened);
    }

    template <class... Fields>
    static std::vector<std::uint32_t> offsets(std::uint32_t base, const Fields&... fields) {
        return {(static_cast<std::uint32_t>(fields) - base)...};
    }
    template <class Slot>
    static std::vector<Slot*> used(const gateway::fuse::Slots<Slot>& slots) {
        std::vector<Slot*> found;
        slots.for_each([&](Slot& slot) { found.push_back(&slot); });
        return found;
    }

    using Offsets = std::vector<std::uint32_t>;
    std::unique_ptr<MountMemory> memory;
};

TEST_F(HandoverLayout1, Header) {
    EXPECT_EQ(offsets(0, memory->next_handle() - 1, memory->begin_gap(0), memory->last_request()),
              (Offsets{16, 296, 304}));
    std::vector<Offsets> gaps;
    memory->any_gap([&](const gateway::fuse::Gap& gap) {
        gaps.push_back(offsets(0, gap.ended_at, gap.began_at));
        return false;
    });
    EXPECT_EQ(gaps, (std::vector<Offsets>{{40, 48}, {56, 64}, {72, 80}, {88, 96}}));
    const auto& name = memory->name();
    std::uint32_t place = 0;
    std::memcpy(&place, name.place.data(), sizeof(place));
    EXPECT_EQ(
        offsets(0, name.file_system, place, name.served_by, name.successor, name.unserved_since),
        (Offsets{312, 320, 4416, 4420, 4424}));
    const auto& init = memory->greeting();
    EXPECT_EQ(offsets(0, init.header.len, init.request.major, init.answer.major, init.answered),
              (Offsets{4432, 4472, 4536, 4600}));
}

TEST_F(HandoverLayout1, Requests) {
    const auto& slot = memory->requests()[1];
    EXPECT_EQ(offsets(4608 + 48, slot.number, slot.version, slot.file, slot.bytes, slot.operation,
                      slot.since, slot.ends, slot.is_left),
              (Offsets{0, 8, 16, 24, 28, 32, 40, 44}));
}

TEST_F(HandoverLayout1, Handles) {
    using Slot = gateway::fuse::HandleSlot;
    const auto slots = used(memory->handles());
    ASSERT_EQ(slots.size(), 1U);
    const Slot& slot = *slots.back();
    EXPECT_EQ(offsets(201'216, slot.number, slot.node, slot.version, slot.opened_by, slot.flags,
                      slot.uid, slot.gid, slot.pid, slot.hold),
              (Offsets{0, 8, 16, 24, 32, 36, 40, 44, 48}));
    EXPECT_EQ((Offsets{Slot::kRead, Slot::kWrite, Slot::kCached, Slot::kSilentClose}),
              (Offsets{1, 2, 4, 8}));
}

/// Name table 1, in the last 8 MiB. It has one node, and was written after the fourth gap.
class NameTable1 : public HandoverLayout1 {
protected:
    void write_table(std::uint32_t gaps) {
        const std::vector<std::uint32_t> words{1, gaps, 1, 0, 0, 0, 0, 0, 7, 0, 5, 0, 11, 0, 2, 3};
        ASSERT_EQ(::pwrite(memory->descriptor(), words.data(), 64, kTotalBytes - (8 << 20)), 64);
    }
};

TEST_F(NameTable1, IsRead) {
    write_table(4);
    const auto slots = used(memory->names());
    ASSERT_EQ(slots.size(), 1U);
    const auto& slot = *slots.back();
    EXPECT_EQ(offsets(0, slot.number, slot.parent, slot.name_hash, slot.references, slot.flags),
              (Offsets{7, 5, 11, 2, 3}));
    EXPECT_EQ(gateway::fuse::hash_name("foobar"), 0x85944171f73967e8U);
    EXPECT_EQ(offsetof(gateway::fuse::HandleSlot, bound_node), 56U);
}

TEST_F(NameTable1, IsDiscardedIfAReleaseWithoutItHasServedSince) {
    write_table(3);
    EXPECT_TRUE(used(memory->names()).empty());
}

TEST_F(NameTable1, YieldsToRemovedFilesOfAReleaseWithoutIt) {
    write_table(4);
    const std::uint32_t removed_files = 1017;
    ASSERT_EQ(::pwrite(memory->descriptor(), &removed_files, 4, 32), 4);
    EXPECT_EQ(memory->names().take(), nullptr);
}

TEST_F(HandoverLayout1, Locks) {
    const auto slots = used(memory->locks());
    ASSERT_EQ(slots.size(), 2U);
    const auto& slot = *slots.back();
    EXPECT_EQ(offsets(4'395'520 + 64, slot.number, slot.file, slot.handle, slot.owner, slot.first,
                      slot.last, slot.uid, slot.pid, slot.is_whole_file, slot.is_exclusive),
              (Offsets{0, 8, 16, 24, 32, 40, 48, 52, 56, 60}));
}

TEST_F(HandoverLayout1, RemovedFiles) {
    const auto slots = used(memory->removed());
    ASSERT_EQ(slots.size(), 3U);
    auto& slot = *slots.back();
    EXPECT_EQ(offsets(8'589'824 + 2 * 48, slot.number, slot.file, slot.version, slot.bytes,
                      slot.mode, slot.gid, slot.mtime, slot.writes),
              (Offsets{0, 8, 16, 24, 32, 36, 40, 44}));
    slot.bytes = 4;
    ASSERT_EQ(::pwrite(memory->descriptor(), "kept", 4, kSlotBytes + (2 << 20)), 4);
    EXPECT_EQ(memory->read_content(slot).value(), "kept");
}

}  // namespace
}  // namespace cfsgate
