// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal_reader.h"

#include <sys/stat.h>

#include <gtest/gtest.h>

#include "store/files/journal.h"
#include "tests/support/failing_disk.h"
#include "tests/support/open_journal.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {
namespace {

using test::take;
using Payloads = std::vector<std::string>;

/// Segment 1 has records 1 to 4. Those from 3 on were taken back, and still are in the file; segment 2
/// goes on with another record 3.
class JournalReaderTest : public testing::Test {
protected:
    JournalReaderTest() {
        JournalOptions options;
        options.directory = directory.path();
        options.store_id = kStore;
        options.segment_bytes = 4096;
        const auto journal = take(test::open_journal(options));
        for (const char* payload : {"one", "two"}) journal->add(payload);
        take(journal->write());
        for (const char* payload : {"taken back", "this too"}) journal->add(payload);
        take(journal->write());
        const std::string whole = test::read_file(segment_path(directory.path(), 1));
        take(journal->undo_write());
        take(journal->go_on_after(Sequence(2)));
        journal->add("three");
        take(journal->write());
        test::write_file(segment_path(directory.path(), 1), whole);
    }
    JournalReader open() const { return take(JournalReader::open(directory.path(), kStore)); }
    static RecordSink into(Payloads& payloads) {
        return [&](Sequence, std::string_view payload) {
            payloads.emplace_back(payload);
            return Status();
        };
    }

    static constexpr std::uint64_t kStore = 77;
    test::TempDirectory directory;
};

TEST_F(JournalReaderTest, RecordsCountUpToTheOneWithWhichTheNextSegmentBegins) {
    const JournalReader journal = open();
    Payloads all;
    take(journal.read(Sequence(0), Sequence(UINT64_MAX), into(all)));
    EXPECT_EQ(all, (Payloads{"one", "two", "three"}));
    Payloads some;
    take(journal.read(Sequence(1), Sequence(2), into(some)));
    EXPECT_EQ(some, Payloads{"two"});
    Payloads of_one;
    EXPECT_EQ(take(journal.scan(journal.segments().front(), into(of_one))).records, 4U);
    EXPECT_EQ(of_one, (Payloads{"one", "two"}));
}

TEST_F(JournalReaderTest, AChangedSegmentHasNoneOfTheRecordsThatDoNotCount) {
    const JournalReader journal = open();
    const auto bytes =
        take(journal.change(journal.segments().front(), [](Sequence, std::string_view payload) {
            return Result<std::string>(payload);
        }));
    ASSERT_TRUE(bytes);
    EXPECT_EQ(bytes->find("taken back"), std::string::npos);
    EXPECT_NE(bytes->find("two"), std::string::npos);
}

TEST_F(JournalReaderTest, ASegmentWithoutAGoodHeaderEndsNothing) {
    test::write_file(segment_path(directory.path(), 2), std::string(4096, 'x'));
    const JournalReader journal = open();
    ASSERT_EQ(journal.unreadable().size(), 1U);
    EXPECT_EQ(journal.unreadable().front().number, 2U);
    EXPECT_EQ(journal.find(2), nullptr);
    Payloads all;
    take(journal.read(Sequence(0), Sequence(UINT64_MAX), into(all)));
    EXPECT_EQ(all, (Payloads{"one", "two", "taken back", "this too"}));
}

TEST(JournalFaultTest, RecordsThatTheDiskCannotReadAreNotPassedOver) {
    const test::TempDirectory directory;
    JournalOptions options;
    options.directory = directory.path();
    options.segment_bytes = 16384;
    const auto journal = take(test::open_journal(options));
    for (const auto& payload : {std::string("one"), std::string(5000, 'x'), std::string("three")}) {
        journal->add(payload);
    }
    take(journal->write());
    take(journal->go_on_after(Sequence(3)));
    journal->add("four");
    take(journal->write());
    struct stat info{};
    ASSERT_EQ(::stat(segment_path(directory.path(), 1).c_str(), &info), 0);
    Payloads payloads;
    const auto read = [&](Sequence upto) {
        payloads.clear();
        const JournalReader reader = take(JournalReader::open(directory.path(), 0));
        return reader.read(Sequence(0), upto, [&](Sequence, std::string_view payload) -> Status {
            payloads.emplace_back(payload);
            return {};
        });
    };
    test::unreadable_at = 4096;
    test::unreadable_file = info.st_ino;
    EXPECT_EQ(read(Sequence(4)).error().code, Errno::InputOutput);
    EXPECT_EQ(payloads, Payloads{"one"});
    take(read(Sequence(1)));
    EXPECT_EQ(payloads, Payloads{"one"});
    EXPECT_TRUE(take(scan_segment(directory.path(), 1, 0, nullptr)).fault);
    test::unreadable_at = 0;  // the whole segment is left out, as a damaged one
    take(read(Sequence(4)));
    EXPECT_EQ(payloads, Payloads{"four"});
    test::mend_disk();
    take(read(Sequence(4)));
    EXPECT_EQ(payloads.size(), 4U);
}

TEST_F(JournalReaderTest, ASegmentOfAnotherStoreIsNotRead) {
    const JournalReader other = take(JournalReader::open(directory.path(), kStore + 1));
    EXPECT_TRUE(other.segments().empty());
    EXPECT_EQ(other.unreadable().size(), 2U);
}

}  // namespace
}  // namespace cfsgate::store
