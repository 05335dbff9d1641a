// SPDX-License-Identifier: Apache-2.0
// Counts the changes that callers have asked for, by kind and result, with the time until their answer.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "replication/sequencer.h"
#include "store/base/histogram.h"
#include "store/model/operation.h"

namespace cfsgate::gateway {

/// The names of the kinds, in the order of the variant's types.
inline constexpr std::array<std::string_view, std::variant_size_v<Operation>> kOperationNames{
    "create", "write", "mkdir", "delete", "rename", "mtime", "unlock"};

/// Threads: any. The completions that it has made keep it.
class OperationTimes : public std::enable_shared_from_this<OperationTimes> {
public:
    /// Calls `done`, and counts the change that it answers.
    replication::Completion measure(const Operation& operation, replication::Completion done) {
        return [self = shared_from_this(), kind = operation.index(),
                begin = std::chrono::steady_clock::now(),
                done = std::move(done)](Result<replication::Outcome> outcome) {
            if (outcome) {
                self->kinds_[kind].done.add(std::chrono::steady_clock::now() - begin);
            } else {
                self->kinds_[kind].failed.fetch_add(1, std::memory_order_relaxed);
            }
            done(std::move(outcome));
        };
    }

    std::vector<responses::OperationCounts> read() const {
        std::vector<responses::OperationCounts> counts;
        for (std::size_t i = 0; i < kinds_.size(); ++i) {
            counts.push_back({std::string(kOperationNames[i]), kinds_[i].done.read(),
                              kinds_[i].failed.load(std::memory_order_relaxed)});
        }
        return counts;
    }

private:
    struct Kind {
        Histogram done;
        std::atomic<std::uint64_t> failed{0};
    };
    std::array<Kind, kOperationNames.size()> kinds_;
};

}  // namespace cfsgate::gateway
