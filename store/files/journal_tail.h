// SPDX-License-Identifier: Apache-2.0
// Follows a journal that is being written, without reading anything twice.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/files/segment.h"

namespace cfsgate::store {

/// Threads: one at a time.
class JournalTail {
public:
    /// Begins behind record `after`.
    JournalTail(std::string directory, std::uint64_t store_id, Sequence after, SharedIndex index)
        : directory_(std::move(directory)),
          store_id_(store_id),
          last_(after),
          index_(std::move(index)) {}

    /// The last record that was handed over, or was known at the beginning.
    Sequence last() const { return last_; }
    /// Continues behind that record.
    void skip_to(Sequence after) {
        last_ = after;
        place_ = {};
    }
    /// Hands over the next `most` records up to `upto`, which must have been written.
    /// Errors: NotFound where they are pruned; Corrupt; those of the sink, which gets that record again.
    Status read(Sequence upto, std::size_t most, const RecordSink& sink);

private:
    struct Stretch {
        SegmentReader reader;
        Sequence end;  ///< where the next segment begins
    };
    /// The segment in which the next record counts, read up to there.
    Result<Stretch> find_next() const;

    std::string directory_;
    std::uint64_t store_id_;
    Sequence last_;
    SharedIndex index_;
    SegmentPlace place_;  ///< behind `last_`; without a number: not known
};

}  // namespace cfsgate::store
