// SPDX-License-Identifier: Apache-2.0
#include "store/live/checkpoints.h"

#include <algorithm>
#include <utility>

namespace cfsgate::store {
namespace {

constexpr std::chrono::seconds kRetriedEvery{10};
/// Few enough for the memory layers, so that no writer has to wait for a checkpoint.
constexpr std::uint64_t kRuntimeRecordsMax = 256;

}  // namespace

void Checkpoints::start(Sequence last, std::function<Status()> mend) {
    written_ = last.value();
    mend_ = std::move(mend);
    worker_.start("checkpoint", "writing a checkpoint", [this] { run(); });
}

void Checkpoints::committed(Sequence record, bool is_in_memory, bool has_configuration) {
    if (!is_in_memory) {
        written_ = record.value();
        return;
    }
    const bool is_due = has_configuration || record.value() >= written_ + kRuntimeRecordsMax;
    if (is_due && !awaited_.exchange(true)) worker_.wake();
}

Status Checkpoints::write() {
    CFSGATE_TRY(files_.check_files());
    const Sequence published = CFSGATE_TRY(tree_.read())->journal();
    CFSGATE_TRY(tree_.environment().checkpoint());
    std::uint64_t known = written_;
    while (known < published.value() && !written_.compare_exchange_weak(known, published.value())) {
    }
    return {};
}

/// A failure loses nothing: the journal has the changes, and the next one tries again before it is accepted.
void Checkpoints::run() {
    if (!worker_.pause(after_)) return;
    awaited_ = false;
    if (write()) return;
    auto pause = after_;
    while (!mend_() && worker_.pause(pause)) {
        pause = std::min<std::chrono::milliseconds>(2 * pause, kRetriedEvery);
    }
}

}  // namespace cfsgate::store
