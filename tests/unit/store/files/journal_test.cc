// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <thread>

#include <gtest/gtest.h>

#include "store/change/record.h"
#include "store/files/file_io.h"
#include "tests/support/open_journal.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {
namespace {

using test::take;
using Payloads = std::vector<std::string>;

class JournalTest : public testing::Test {
protected:
    JournalTest() {
        options.directory = directory.path();
        options.store_id = 77;
        options.segment_bytes = 4096;
    }
    std::unique_ptr<Journal> open() const { return take(test::open_journal(options)); }
    static void append(Journal& journal, const std::string& payload) {
        journal.add(payload);
        take(journal.write());
    }
    static Payloads read(const Journal& journal, std::uint64_t after = 0) {
        Payloads payloads;
        std::uint64_t expected = after;
        take(journal.read(Sequence(after), [&](Sequence sequence, std::string_view payload) {
            EXPECT_EQ(sequence.value(), ++expected);
            payloads.emplace_back(payload);
            return Status();
        }));
        return payloads;
    }
    std::string segment(std::uint64_t number) const {
        return segment_path(directory.path(), number);
    }

    test::TempDirectory directory;
    JournalOptions options;
};

TEST_F(JournalTest, RecordsComeBackInOrder) {
    {
        const auto journal = open();
        EXPECT_EQ(journal->add("one"), Sequence(1));
        EXPECT_EQ(journal->add(""), Sequence(2));
        EXPECT_EQ(journal->appended(), Sequence(0));
        take(journal->write());
        EXPECT_EQ(journal->appended(), Sequence(2));
        append(*journal, std::string("\0three", 6));
        EXPECT_EQ(read(*journal), (Payloads{"one", "", std::string("\0three", 6)}));
        EXPECT_EQ(read(*journal, 2), Payloads{std::string("\0three", 6)});
        EXPECT_EQ(read(*journal, 3), Payloads{});
        EXPECT_EQ(journal->synced(), Sequence(0));
        EXPECT_EQ(take(journal->sync()), Sequence(3));
        EXPECT_EQ(journal->synced(), Sequence(3));
    }
    const auto journal = open();
    EXPECT_EQ(journal->appended(), Sequence(3));
    append(*journal, "four");
    EXPECT_EQ(read(*journal).size(), 4U);
}

TEST_F(JournalTest, DiscardedRecordsLeaveNoGap) {
    const auto journal = open();
    append(*journal, "one");
    journal->add("never");
    journal->discard();
    take(journal->write());
    append(*journal, "two");
    EXPECT_EQ(read(*journal), (Payloads{"one", "two"}));
}

TEST_F(JournalTest, ManySegments) {
    Payloads expected;
    {
        const auto journal = open();
        for (int i = 0; i < 50; ++i) {
            expected.emplace_back(static_cast<std::size_t>(i * 37 % 900),
                                  static_cast<char>('a' + i % 26));
            append(*journal, expected.back());
            if (journal->spare_wanted()) take(journal->prepare_spare());
        }
        EXPECT_GT(journal->segment_count(), 3U);
        EXPECT_EQ(read(*journal), expected);
        EXPECT_EQ(read(*journal, 40), Payloads(expected.begin() + 40, expected.end()));
    }
    EXPECT_EQ(read(*open()), expected);
    EXPECT_EQ(std::filesystem::file_size(segment(2)), 4096U);
}

TEST_F(JournalTest, TheNextSegmentIsWrittenAheadWhereItsFlushesShallBeQuick) {
    const auto has_data = [&](const std::string& name) {
        const UniqueFd fd = take(open_file(directory.file(name), O_RDONLY));
        return ::lseek(fd.get(), 0, SEEK_DATA) == 0;
    };
    test::write_file(directory.file("zeros"), std::string(4096, '\0'));
    test::write_file(directory.file("hole"), "");
    std::filesystem::resize_file(directory.file("hole"), 4096);
    if (!has_data("zeros") || has_data("hole")) GTEST_SKIP() << "this file system does not tell";
    for (const bool flushes_often : {true, false}) {
        options.flushes_often = flushes_often;
        take(open()->prepare_spare());
        EXPECT_EQ(std::filesystem::file_size(directory.file("spare.journal")), 4096U);
        EXPECT_EQ(has_data("spare.journal"), flushes_often);
        std::filesystem::remove(directory.file("spare.journal"));
    }
}

TEST_F(JournalTest, ASegmentIsFilledToItsLastByte) {
    const std::string exact(4096 - 64 - 20, 'x');
    {
        const auto journal = open();
        append(*journal, exact);
        EXPECT_EQ(journal->segment_count(), 1U);
        append(*journal, "next");
        EXPECT_EQ(journal->segment_count(), 2U);
    }
    EXPECT_EQ(read(*open()), (Payloads{exact, "next"}));
}

TEST_F(JournalTest, ABatchLiesInOneSegment) {
    const auto journal = open();
    append(*journal, std::string(3000, 'a'));
    journal->add(std::string(600, 'b'));
    journal->add(std::string(600, 'c'));
    take(journal->write());
    EXPECT_EQ(take(scan_segment(directory.path(), 1, 77, nullptr)).records, 1U);
    EXPECT_EQ(take(scan_segment(directory.path(), 2, 77, nullptr)).records, 2U);
    // One that no segment holds gets one of its own.
    append(*journal, std::string(100000, 'd'));
    append(*journal, "e");
    EXPECT_EQ(read(*journal).size(), 5U);
    EXPECT_EQ(read(*open()).size(), 5U);
}

TEST_F(JournalTest, UndoneRecordsDoNotComeBack) {
    {
        const auto journal = open();
        append(*journal, "one");
        journal->add("first");
        journal->add("second");
        take(journal->write());
        take(journal->undo_write());
        EXPECT_EQ(journal->appended(), Sequence(1));
        EXPECT_EQ(read(*journal), Payloads{"one"});
        // The first of the two again, the same to the byte: the second stays dead.
        append(*journal, "first");
        EXPECT_EQ(read(*journal), (Payloads{"one", "first"}));
    }
    EXPECT_EQ(read(*open()), (Payloads{"one", "first"}));
}

TEST_F(JournalTest, UndoBehindAFlush) {
    const auto journal = open();
    append(*journal, "one");
    take(journal->sync());
    append(*journal, "two");
    take(journal->sync());
    take(journal->undo_write());
    EXPECT_EQ(journal->synced(), Sequence(1));
    append(*journal, "other");
    EXPECT_EQ(read(*journal), (Payloads{"one", "other"}));
}

TEST_F(JournalTest, ForeignSegmentsAreRefusedAndLeftAlone) {
    append(*open(), "one");
    options.store_id = 78;
    const auto journal = test::open_journal(options);
    ASSERT_FALSE(journal);
    EXPECT_EQ(journal.error().code, Errno::Corrupt);
    EXPECT_NE(journal.error().detail.find("another store"), std::string::npos);
    options.store_id = 77;
    // One that was copied to the wrong place.
    std::filesystem::copy_file(segment(1), segment(2));
    EXPECT_FALSE(test::open_journal(options));
    std::filesystem::remove(segment(2));
    EXPECT_EQ(read(*open()), Payloads{"one"});
}

TEST_F(JournalTest, AnUnknownFormatIsRefused) {
    append(*open(), "one");
    std::string bytes = test::read_file(segment(1));
    bytes[0] = 'X';
    test::write_file(segment(1), bytes);
    const auto journal = test::open_journal(options);
    ASSERT_FALSE(journal);
    EXPECT_NE(journal.error().detail.find(segment(1)), std::string::npos);
}

TEST_F(JournalTest, EveryDamagedByteOfARecordIsFound) {
    {
        const auto journal = open();
        append(*journal, "one");
        append(*journal, "two");
    }
    const std::string whole = test::read_file(segment(1));
    for (std::size_t at = 64; at < 64 + 2 * 23; ++at) {
        for (const char bit : {'\x01', '\x80'}) {
            std::string damaged = whole;
            damaged[at] = static_cast<char>(damaged[at] ^ bit);
            test::write_file(segment(1), damaged);
            const auto info = take(scan_segment(directory.path(), 1, 77, nullptr));
            EXPECT_EQ(info.records, at < 64 + 23 ? 0U : 1U) << at;
            EXPECT_TRUE(info.torn) << at;
        }
    }
    // And of the header, all of which counts.
    for (std::size_t at = 0; at < 64; ++at) {
        std::string damaged = whole;
        damaged[at] = static_cast<char>(damaged[at] ^ 1);
        test::write_file(segment(1), damaged);
        EXPECT_FALSE(scan_segment(directory.path(), 1, 77, nullptr)) << at;
    }
}

/// The zeros behind the last record are left out in blocks of 64 KiB when a segment is read; the
/// last record may end with such ones itself.
TEST_F(JournalTest, RecordsThatEndWithZeros) {
    constexpr std::size_t kBlock = 64U << 10U;
    options.segment_bytes = 6 * kBlock;
    // The second record begins so many bytes before the end of a block: with its header there, behind
    // it, or cut anywhere.
    for (std::size_t before = 0; before <= 44; ++before) {
        SCOPED_TRACE(before);
        std::filesystem::remove_all(segment(1));
        const std::string first(kBlock - 64 - 20 - before, 'x');
        for (const std::size_t zeros : {kBlock, 2 * kBlock + 77}) {
            const Payloads payloads{first, std::string(zeros, '\0')};
            std::filesystem::remove(segment(1));
            {
                const auto journal = open();
                for (const auto& payload : payloads) append(*journal, payload);
                take(journal->sync());
            }
            const auto journal = open();
            EXPECT_EQ(journal->appended(), Sequence(2));
            EXPECT_TRUE(read(*journal) == payloads);
            append(*journal, "behind");
            EXPECT_EQ(read(*open(), 2), Payloads{"behind"});
        }
    }
}

TEST_F(JournalTest, ZerosBehindDamageAreLookedAtToo) {
    constexpr std::size_t kBlock = 64U << 10U;
    options.segment_bytes = 8 * kBlock;
    {
        const auto journal = open();
        for (int i = 0; i < 3; ++i) {
            append(*journal, std::string(kBlock, '\0'));
            take(journal->sync());
        }
    }
    std::string bytes = test::read_file(segment(1));
    bytes[64 + 20 + 5] = 1;  // of the first; only the last one tells that the second was flushed
    test::write_file(segment(1), bytes);
    const auto info = take(scan_segment(directory.path(), 1, 77, nullptr));
    EXPECT_EQ(info.records, 0U);
    EXPECT_EQ(info.file_bytes, 8 * kBlock);
    EXPECT_TRUE(info.torn);
    EXPECT_TRUE(info.damaged);
}

/// A torn write and a record that went bad look alike, but for what was written behind it.
TEST_F(JournalTest, ADamagedRecordThatHadBeenFlushedIsNoTornWrite) {
    {
        const auto journal = open();
        for (const char* payload : {"one", "two", "tri", "for"}) {
            append(*journal, payload);
            take(journal->sync());
        }
    }
    const std::string whole = test::read_file(segment(1));
    for (std::size_t at = 64; at < 64 + 4 * 23; ++at) {
        SCOPED_TRACE(at);
        std::string damaged = whole;
        damaged[at] = static_cast<char>(damaged[at] ^ 4);
        test::write_file(segment(1), damaged);
        const std::size_t record = (at - 64) / 23;
        const auto info = take(scan_segment(directory.path(), 1, 77, nullptr));
        EXPECT_EQ(info.records, record);
        // Of the last one nothing tells.
        EXPECT_EQ(info.damaged, record < 3);
        const auto journal = test::open_journal(options);
        EXPECT_EQ(journal.has_value(), !info.damaged);
        if (journal) continue;
        EXPECT_EQ(test::read_file(segment(1)), damaged) << "the evidence is gone";
    }
    // What is known to have been written is not torn either, flushed or not.
    std::string damaged = whole;
    damaged[64 + 4 * 23 - 1] ^= 1;
    test::write_file(segment(1), damaged);
    options.known.last = Sequence(4);
    EXPECT_FALSE(test::open_journal(options));
    options.known.last = Sequence(3);
    EXPECT_TRUE(test::open_journal(options));
}

TEST_F(JournalTest, RecordsThatWereNotFlushedProveNothing) {
    {
        const auto journal = open();
        append(*journal, "one");
        take(journal->sync());
        for (const char* payload : {"two", "tri", "for"}) append(*journal, payload);
    }
    std::string bytes = test::read_file(segment(1));
    bytes[64 + 23 + 23 + 21] ^= 1;  // "tri": two marks the flush of one, and nothing that of two
    test::write_file(segment(1), bytes);
    EXPECT_EQ(read(*open()), (Payloads{"one", "two"}));
}

/// Of any record that was not flushed nothing behind it may say that it was: a start would be refused.
TEST_F(JournalTest, NoRecordSaysMoreThanHadBeenFlushed) {
    {
        const auto journal = open();
        append(*journal, "one");
        take(journal->sync());
        for (const char* payload : {"two", "tri", "for", "fiv"}) append(*journal, payload);
    }
    const std::string whole = test::read_file(segment(1));
    for (std::size_t record = 1; record < 5; ++record) {
        std::string bytes = whole;
        bytes[64 + record * 23 + 21] ^= 1;
        test::write_file(segment(1), bytes);
        EXPECT_EQ(read(*open()).size(), record);
    }
}

// --- The end of the journal ---

TEST_F(JournalTest, ASegmentIsAnnouncedBeforeItIsUsed) {
    std::vector<JournalMark> marks;
    options.announce = [&](const JournalMark& mark) -> Status {
        if (mark.segment == 3) return fail(Errno::NoSpace);
        marks.push_back(mark);
        EXPECT_EQ(take(scan_segment(directory.path(), mark.segment, 77, nullptr)).records, 0U);
        return {};
    };
    const auto journal = open();
    append(*journal, std::string(3000, 'a'));
    append(*journal, std::string(3000, 'b'));
    EXPECT_EQ(marks, (std::vector<JournalMark>{{1, Sequence(0)}, {2, Sequence(1)}}));
    EXPECT_EQ(journal->mark(), marks.back());
    journal->add(std::string(3000, 'c'));
    EXPECT_EQ(journal->write().error().code, Errno::NoSpace);
    journal->discard();
    EXPECT_EQ(journal->appended(), Sequence(2));
}

TEST_F(JournalTest, ALastSegmentThatIsMissingEmptyOrCutIsNoEnd) {
    {
        const auto journal = open();
        for (int i = 0; i < 3; ++i) append(*journal, std::string(3000, 'x'));
    }
    options.known = {3, Sequence(2)};
    const std::string whole = test::read_file(segment(3));
    const std::map<std::string, std::string> damages{
        {"empty", ""},
        {"zeros", std::string(4096, '\0')},
        {"its header alone", whole.substr(0, 64)},
        {"cut in the record", whole.substr(0, 1000)},
        {"cut behind the record", whole.substr(0, 3084)}};
    for (const auto& [how, bytes] : damages) {
        test::write_file(segment(3), bytes);
        const auto journal = test::open_journal(options);
        ASSERT_FALSE(journal) << how;
        EXPECT_EQ(journal.error().code, Errno::Corrupt) << how;
        EXPECT_EQ(test::read_file(segment(3)), bytes) << how << ": the evidence is gone";
    }
    std::filesystem::remove(segment(3));
    EXPECT_FALSE(test::open_journal(options));
    // One that was made and never announced holds nothing.
    test::write_file(segment(3), whole);
    test::write_file(segment(4), std::string(4096, '\0'));
    const auto journal = open();
    EXPECT_EQ(read(*journal).size(), 3U);
    EXPECT_EQ(journal->mark().segment, 4U);
}

TEST_F(JournalTest, LookingChangesNothing) {
    append(*open(), "one");
    std::string bytes = test::read_file(segment(1));
    bytes[64 + 23] = 'c';  // of a record that was not finished
    test::write_file(segment(1), bytes);
    const auto journal = take(Journal::look(options, null_logger()));
    EXPECT_EQ(read(*journal), Payloads{"one"});
    EXPECT_EQ(test::read_file(segment(1)), bytes);
    take(journal->begin_writing());
    EXPECT_NE(test::read_file(segment(1)), bytes);
    append(*journal, "two");
    EXPECT_EQ(read(*open()), (Payloads{"one", "two"}));
}

TEST_F(JournalTest, ItGoesOnBehindWhatCannotBeRead) {
    for (int i = 0; i < 3; ++i) append(*open(), std::string(3000, 'x'));
    std::string bytes = test::read_file(segment(2));
    bytes[20] ^= 1;
    test::write_file(segment(2), bytes);
    EXPECT_EQ(open()->segment_count(), 2U) << "whether it is needed shows when records are read";
    {
        const auto journal = take(Journal::look_behind(options, Sequence(7), null_logger()));
        take(journal->begin_writing());
        EXPECT_EQ(journal->appended(), Sequence(7));
        append(*journal, "next");
        EXPECT_EQ(read(*journal, 7), Payloads{"next"});
        EXPECT_EQ(journal->segment_count(), 3U);
    }
    EXPECT_EQ(test::read_file(segment(2)), bytes);
    options.store_id = 78;
    EXPECT_FALSE(Journal::look_behind(options, Sequence(7), null_logger()));
}

TEST_F(JournalTest, AJournalThatHasGoneFromItsPlaceIsNotWrittenTo) {
    for (const bool replaced : {false, true}) {
        const auto journal = open();
        append(*journal, "one");
        const Sequence before = journal->appended();
        std::filesystem::rename(segment(1), segment(1) + ".away");
        if (replaced) test::write_file(segment(1), "another");
        journal->add("two");
        const auto written = journal->write();
        ASSERT_FALSE(written);
        EXPECT_EQ(written.error().code, Errno::InputOutput);
        EXPECT_TRUE(journal->failed());
        EXPECT_EQ(journal->appended(), before);
        std::filesystem::rename(segment(1) + ".away", segment(1));
    }
}

/// The file of the new segment is there already, and records of the one before count up to its first one.
TEST_F(JournalTest, ASegmentThatCannotBeBegunTakesNothingFromWhatComesNext) {
    bool full = false;
    options.segment_bytes = 4096;
    options.announce = [&](const JournalMark&) -> Status {
        if (full) return fail(Errno::NoSpace);
        return {};
    };
    {
        const auto journal = open();
        append(*journal, "before");
        full = true;
        journal->add(std::string(4090, 'x'));
        ASSERT_FALSE(journal->write());
        journal->discard();
        full = false;
        append(*journal, "after");
    }
    EXPECT_EQ(read(*open(), 0), (Payloads{"before", "after"}));
}

TEST_F(JournalTest, ARecordOfAnotherChainDoesNotFollow) {
    const auto records_of = [&](const std::string& first) {
        std::filesystem::remove(segment(1));
        const auto journal = open();
        append(*journal, first);
        append(*journal, "second");
        return test::read_file(segment(1));
    };
    const std::string stale = records_of("one");
    std::string bytes = records_of("two");
    const std::size_t second = 64 + 20 + 3;
    bytes.replace(second, 26, stale.substr(second, 26));
    test::write_file(segment(1), bytes);
    EXPECT_EQ(take(scan_segment(directory.path(), 1, 77, nullptr)).records, 1U);
}

TEST_F(JournalTest, ContinuesAfterItsOldestSegmentsWereDeleted) {
    const auto journal = open();
    for (int i = 0; i < 10; ++i) append(*journal, std::string(3000, 'x'));
    ASSERT_EQ(journal->segment_count(), 10U);
    for (std::uint64_t number = 1; number <= 4; ++number) std::filesystem::remove(segment(number));
    journal->forget_segments(4);
    EXPECT_EQ(journal->segment_count(), 6U);
    EXPECT_EQ(read(*journal, 4).size(), 6U);
    append(*journal, "next");
    EXPECT_EQ(open()->appended(), Sequence(11));
}

TEST_F(JournalTest, KeepsAnInheritedSpareOnlyIfItIsWholeAndBlank) {
    const std::string spare = directory.file("spare.journal");
    const std::string blank(4096, '\0');
    for (const std::string& left : {blank, blank.substr(1), blank.substr(1) + "x"}) {
        const auto journal = open();
        test::write_file(spare, left);
        const UniqueFd before = take(open_file(spare, O_RDONLY));
        take(journal->prepare_spare());
        EXPECT_EQ(take(file_identity(spare)) == take(file_identity(before.get(), spare)),
                  left == blank);
        EXPECT_EQ(take(read_file(spare)), blank);
    }
}

/// An archiver can copy the spare while it becomes a segment.
TEST_F(JournalTest, DoesNotUseAnInheritedSpareThatContainsRecords) {
    for (const auto journal = open(); journal->segment_count() < 2;) {
        append(*journal, std::string(3000, 'x'));
        if (journal->segment_count() == 2) append(*journal, "stale");
    }
    std::filesystem::rename(segment(2), directory.file("spare.journal"));
    append(*open(), std::string(3000, 'x'));
    EXPECT_EQ(open()->appended(), Sequence(2));
}

TEST_F(JournalTest, FlushesRunBesideTheWriter) {
    const auto journal = open();
    std::atomic<bool> stop{false};
    std::thread flusher([&] {
        while (!stop) {
            const Sequence before = journal->appended();
            EXPECT_GE(take(journal->sync()), before);
        }
    });
    for (int i = 0; i < 100; ++i) append(*journal, std::string(500, 'x'));
    stop = true;
    flusher.join();
    EXPECT_EQ(read(*journal).size(), 100U);
}

// --- Records ---

std::vector<Operation> one_of_each() {
    Unlock unlock{"priv/lock/l", {}};
    for (std::size_t i = 0; i < unlock.checksum.size(); ++i) {
        unlock.checksum[i] = static_cast<unsigned char>(i * 9);
    }
    return {CreateFile{"a"},
            WriteFile{"a",
                      std::string("\0\xff"
                                  "data",
                                  6),
                      UINT32_MAX, true},
            WriteFile{"", "", 0, false},
            MakeDirectory{"d"},
            Delete{"d"},
            Rename{"a", "b"},
            SetMtime{"b", UINT32_MAX},
            unlock};
}

TEST(JournalRecordTest, EveryOperationComesBack) {
    for (const Operation& operation : one_of_each()) {
        const JournalRecord record{Version(1ULL << 40), {NodeId(9), 1700000000}, operation};
        const std::string bytes = encode_journal_record(record);
        const JournalRecord decoded = take(decode_journal_record(bytes));
        EXPECT_EQ(decoded.version, record.version);
        EXPECT_EQ(decoded.stamp.node, record.stamp.node);
        EXPECT_EQ(decoded.stamp.time, record.stamp.time);
        EXPECT_EQ(decoded.operation.index(), operation.index());
        EXPECT_EQ(encode_journal_record(decoded), bytes);
        for (std::size_t size = 0; size < bytes.size(); ++size) {
            const auto cut = decode_journal_record(std::string_view(bytes).substr(0, size));
            ASSERT_FALSE(cut) << size;
            EXPECT_EQ(cut.error().code, Errno::BadMessage);
        }
        EXPECT_FALSE(decode_journal_record(bytes + "x"));
    }
}

TEST(JournalRecordTest, ANoteComesBackWithItsOperation) {
    const JournalRecord record{
        Version(7), {NodeId(1), 9}, Rename{"a", "b"}, std::string("n\0te", 4)};
    const std::string bytes = encode_journal_record(record);
    const JournalRecord decoded = take(decode_journal_record(bytes));
    EXPECT_EQ(decoded.note, record.note);
    EXPECT_EQ(std::get<Rename>(decoded.operation).target, "b");
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        EXPECT_FALSE(decode_journal_record(std::string_view(bytes).substr(0, size))) << size;
    }
    EXPECT_FALSE(decode_journal_record(bytes + "x"));
}

TEST(JournalRecordTest, UnknownKindsAreRefused) {
    std::string bytes = encode_journal_record({Version(1), {}, CreateFile{"a"}});
    for (const std::size_t at : {0UL, 17UL}) {
        for (const char value : {'\0', '\x09', '\xff'}) {
            std::string other = bytes;
            other[at] = value;
            EXPECT_FALSE(decode_journal_record(other)) << at;
        }
    }
}

}  // namespace
}  // namespace cfsgate::store
