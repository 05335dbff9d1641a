// SPDX-License-Identifier: Apache-2.0
#include "gateway/api/responses_legacy.h"

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace cfsgate {
namespace {

using nlohmann::json;
using replication::GroupState;

constexpr const char* kModeKey = "mode";
constexpr const char* kDeviceStateKey = "device_state";

constexpr const char* kNewerProtocolText = "a member speaks a newer protocol";
constexpr const char* kDisabledText = "switched off";

struct ModeText {
    GroupState state;
    const char* text;
};
constexpr std::array kModeTexts{
    ModeText{GroupState::Disconnected, "not connected"},
    ModeText{GroupState::Joining, "joining"},
    ModeText{GroupState::CollectingIndexes, "collecting indexes"},
    ModeText{GroupState::AwaitingUpdates, "awaiting updates"},
    ModeText{GroupState::ApplyingUpdates, "taking updates over"},
    ModeText{GroupState::InSync, "synced"},
    ModeText{GroupState::Left, "left"},
};

std::optional<std::string> text_at(const json& object, const char* key) {
    const auto found = object.find(key);
    if (found == object.end() || !found->is_string()) return {};
    return found->get<std::string>();
}

/// Whether `item` is one of the items of a list such as "registered, alive, not voting".
bool has_item(const std::string& list, const std::string& item) {
    return (", " + list + ",").find(", " + item + ",") != std::string::npos;
}

}  // namespace

void replication::write_legacy_text(const GroupStatus& group, json& object) {
    for (const auto& [state, text] : kModeTexts) {
        if (state == group.state) object[kModeKey] = text;
    }
    if (group.newer_protocol) object[GroupStatus::kLastLeave] = kNewerProtocolText;
}

void replication::read_legacy_text(const json& object, GroupStatus& group) {
    const auto mode = text_at(object, kModeKey);
    for (const auto& [state, text] : kModeTexts) {
        if (mode == text) group.state = state;
    }
    group.newer_protocol = text_at(object, GroupStatus::kLastLeave) == kNewerProtocolText;
}

void replication::write_legacy_text(const Votes& votes, json& object) {
    object[kDeviceStateKey] = nullptr;
    if (!votes.device_flags) return;
    std::string text = "registered";
    text += votes.device_flags->alive ? ", alive" : ", not alive";
    text += votes.device_flags->casts_vote ? ", voting" : ", not voting";
    if (votes.device_flags->master_wins) text += ", master wins";
    object[kDeviceStateKey] = text;
}

void replication::read_legacy_text(const json& object, Votes& votes) {
    const std::string text = text_at(object, kDeviceStateKey).value_or("");
    if (!has_item(text, "registered")) return;
    votes.device_flags = QDeviceFlags{.alive = has_item(text, "alive"),
                                      .casts_vote = has_item(text, "voting"),
                                      .master_wins = has_item(text, "master wins")};
}

void responses::write_legacy_text(const NetworkServer& server, json& object) {
    if (!server.on && !server.enabled) object[NetworkServer::kWhy] = kDisabledText;
}

void responses::read_legacy_text(const json& object, NetworkServer& server) {
    server.enabled = text_at(object, NetworkServer::kWhy) != kDisabledText;
}

}  // namespace cfsgate
