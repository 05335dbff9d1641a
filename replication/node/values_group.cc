// SPDX-License-Identifier: Apache-2.0
#include "replication/node/values_group.h"

#include <utility>

namespace cfsgate::replication {
namespace {

constexpr std::size_t kLogEntriesHeld = 256;
/// Each has little more than 4 KiB at most.
constexpr std::size_t kMetricsPerMessage = 128;

}  // namespace

void ValuesGroup::perform(Effect effect) {
    if (const auto* read = std::get_if<ReadState>(&effect)) {
        ports_.post([this, round = read->round] {
            const GroupMachine& machine = *link_.machine();
            link_.feed(StateRead{.round = round,
                                 .state = values_.state(),
                                 .items = values_.items(machine.view(), machine.self())});
            link_.flush();
        });
    } else if (const auto* message = std::get_if<ApplyValue>(&effect)) {
        values_.receive(*message);
    } else if (const auto* merge = std::get_if<MergeStates>(&effect)) {
        if (merge->reconciled.empty()) {
            held_values_.clear();  // all values are sent again
            values_.merge(merge->states, link_.machine()->self());
        } else {
            values_.merge(merge->reconciled, link_.machine()->self());
        }
    } else if (std::holds_alternative<BecameSynced>(effect)) {
        ports_.post([this] {
            if (const auto address = values_.became_synced()) send(*address);
            for (const auto& entry : std::exchange(held_log_entries_, {})) send(entry);
            for (const auto& value : std::exchange(held_values_, {})) send(value.second);
        });
    }
}

/// What is set or logged during a state sync may come after this node has sent its state, so it is
/// held until the end. A held value also overrides older messages that are delivered after the sync.
void ValuesGroup::send(const SubmitValue& message) {
    const std::optional<std::string> key = Values::reconciled_key(message);
    if (link_.can_send()) {
        if (key) held_values_.erase(*key);
        link_.feed(message);
        link_.flush();
    } else if (key) {
        held_values_.insert_or_assign(*key, message);
    } else if (message.subtype == Values::kLogEntry && held_log_entries_.size() < kLogEntriesHeld) {
        held_log_entries_.push_back(message);
    }
}

void ValuesGroup::send_metrics() {
    SubmitValues batch;
    std::vector<std::string> bodies = values_.take_metric_messages();
    for (std::string& body : bodies) {
        batch.bodies.push_back(std::move(body));
        if (batch.bodies.size() < kMetricsPerMessage && &body != &bodies.back()) continue;
        if (!link_.can_send()) return;
        link_.feed(std::exchange(batch, {}));
        link_.flush();
    }
}

}  // namespace cfsgate::replication
