// SPDX-License-Identifier: Apache-2.0
// The purpose of a reader of the tree. A reader who stays makes tree.mdb grow (store/lmdb/readers.h), so
// `cfsgate status` names the oldest one.
#pragma once

#include <cstdint>
#include <string>

#include "store/base/fields.h"

namespace cfsgate {

/// Names the purpose of what this thread reads, until the end of the scope. Without one the thread's name
/// stands for it.
class ReadingFor {
public:
    /// `purpose` must last as long.
    explicit ReadingFor(const char* purpose);
    ~ReadingFor();
    ReadingFor(const ReadingFor&) = delete;
    ReadingFor& operator=(const ReadingFor&) = delete;

    /// The purpose of this thread's reading; null without one.
    static const char* present();

private:
    const char* const before_;
};

/// The read transaction that keeps old pages of tree.mdb in use.
struct OldestReader {
    std::int64_t age_ms = 0;
    std::string purpose;

    CFSGATE_FIELDS(age_ms, purpose);
};

}  // namespace cfsgate
