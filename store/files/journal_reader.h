// SPDX-License-Identifier: Apache-2.0
// The journal as its files have it, and the one place that knows which records of it count.
//
// A record can be in the files and not count: its write was taken back, and could not be erased. The
// journal then goes on in a new segment, which begins with the number of the first such record. So a
// segment's records count up to the one with which the next segment begins.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/files/segment.h"

namespace cfsgate::store {

/// How far a journal had got for certain. One that ends before that has lost its end.
struct JournalMark {
    std::uint64_t segment = 0;  ///< the last segment that was begun; 0: not known
    Sequence last;              ///< a record that was written, and what is before it

    friend bool operator==(const JournalMark&, const JournalMark&) = default;
};

/// A segment's place among the others.
struct JournalSegment {
    std::uint64_t number = 0;
    Sequence first = {};  ///< its first record
    Sequence end =
        Sequence(UINT64_MAX);  ///< where the next segment begins; nothing counts from there
    std::uint64_t file_bytes = 0;
};
/// Puts a newer segment behind the others, which ends the last one of them.
void add_segment(std::vector<JournalSegment>& segments, JournalSegment newer);

/// Again, where a file of the journal has gone away or was written anew meanwhile.
template <class F>
auto persistently(const F& read) -> decltype(read()) {
    constexpr int kTries = 3;
    auto result = read();
    for (int tries = 1; !result && tries < kTries; ++tries) {
        const Errno why = result.error().code;
        if (why != Errno::NotFound && why != Errno::Corrupt) break;
        result = read();
    }
    return result;
}

/// Gets a record, whose payload is valid during the call. Returns whether reading continues.
using RecordVisitor = std::function<Result<bool>(Sequence, std::string_view payload)>;

/// Where a segment's good records end, if a reader has found that before the next segment's first one.
struct EarlyEnd {
    Sequence next;           ///< the first record that it lacks
    bool is_abrupt = false;  ///< see SegmentReader::ends_abruptly()
};

/// Reads the journal of a directory, also while a daemon appends to it. With the store's index, it reads
/// little more than the records that it hands over, and so does not notice damage before them.
/// Threads: any.
class JournalReader {
public:
    /// Looks at the headers alone. Errors: NotFound for a segment that is pruned meanwhile.
    static Result<JournalReader> open(const std::string& directory, std::uint64_t store_id,
                                      SharedIndex index = {});
    /// The same for these segments only, ascending.
    static Result<JournalReader> open(const std::string& directory, std::uint64_t store_id,
                                      const std::vector<std::uint64_t>& numbers);
    /// For the one who writes the journal, and knows its segments.
    JournalReader(std::string directory, std::uint64_t store_id,
                  std::vector<JournalSegment> segments, SharedIndex index = {})
        : directory_(std::move(directory)),
          store_id_(store_id),
          segments_(std::move(segments)),
          index_(index ? std::move(index) : std::make_shared<JournalIndex>()) {}

    /// Oldest first.
    const std::vector<JournalSegment>& segments() const { return segments_; }
    /// The journal has the store's first record, and not only what followed a snapshot.
    bool begins_with_first_record() const {
        return !segments_.empty() && segments_.front().first == Sequence(1);
    }
    /// Null for a segment that is not there or not readable.
    const JournalSegment* find(std::uint64_t number) const;
    /// A file without a good header, or with that of another store: damaged, or only being begun; or the disk
    /// cannot read it.
    struct Unreadable {
        std::uint64_t number = 0;
        Error why;
    };
    const std::vector<Unreadable>& unreadable() const { return unreadable_; }
    JournalIndex& index() const { return *index_; }

    /// Verifies one segment and hands over its records that count. The result is about the whole file.
    /// Errors: those of scan_segment().
    Result<SegmentInfo> scan(const JournalSegment& segment, const RecordSink& sink) const;
    /// Visits a segment's records from `from` on, oldest first. Errors: NotFound, Corrupt for its header;
    /// InputOutput; those of the visitor.
    Result<std::optional<EarlyEnd>> read_forward(const JournalSegment& segment, Sequence from,
                                                 const RecordVisitor& visit) const;
    /// Visits its records before `before`, newest first, and holds one indexed block of them at a time.
    /// Errors: the same; Corrupt if it meets damage that the index has led it past.
    Result<std::optional<EarlyEnd>> read_backward(const JournalSegment& segment, Sequence before,
                                                  const RecordVisitor& visit) const;
    /// Hands over every record behind `after` and up to `upto`, in order. Where some are missing, that
    /// shows in their numbers.
    Status read(Sequence after, Sequence upto, const RecordSink& sink) const;
    /// change_segment() for those of its records that count.
    Result<std::optional<std::string>> change(const JournalSegment& segment,
                                              const PayloadChange& change) const;

private:
    std::string directory_;
    std::uint64_t store_id_;
    std::vector<JournalSegment> segments_;
    SharedIndex index_;
    std::vector<Unreadable> unreadable_;
};

}  // namespace cfsgate::store
