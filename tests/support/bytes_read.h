// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <fstream>
#include <string>

#include "store/base/check.h"

namespace cfsgate::test {

/// The bytes that `work` reads from files in this thread, as the kernel counts them.
template <class F>
std::uint64_t bytes_read_by(const F& work) {
    const auto so_far = [] {
        std::string key;
        std::uint64_t bytes = 0;
        std::ifstream("/proc/thread-self/io") >> key >> bytes;
        CFSGATE_CHECK(key == "rchar:");
        return bytes;
    };
    const std::uint64_t before = so_far();
    work();
    return so_far() - before;
}

}  // namespace cfsgate::test
