// SPDX-License-Identifier: Apache-2.0
#include "clients/host/corosync_settings.h"

#include <algorithm>

namespace cfsgate::clients {
namespace {

// corosync.conf(5)
constexpr std::uint64_t kTokenMs = 3000;
constexpr std::uint64_t kTokenCoefficientMs = 650;
constexpr std::uint64_t kTimeMsMax = 1000ULL * 60 * 60 * 24;  // so that sums do not overflow

/// Explicit values win over what `secauth` implies; only knet encrypts.
bool is_encrypted(const ConfSection& totem) {
    if (totem.value("transport", "knet") != "knet") return false;
    const bool implied = totem.value("secauth", "off") == "on";
    return totem.value("crypto_cipher", implied ? "aes256" : "none") != "none" ||
           totem.value("crypto_hash", implied ? "sha256" : "none") != "none";
}

std::uint64_t time_of(const ConfSection& totem, std::string_view key, std::uint64_t fallback) {
    return std::min(totem.number(key, fallback), kTimeMsMax);
}

}  // namespace

CorosyncSettings corosync_settings(const ConfSection& conf) {
    const ConfSection& totem = conf.section("totem");
    CorosyncSettings settings;
    settings.cluster_name = totem.value("cluster_name");
    settings.config_version = totem.number("config_version", 0);
    for (const ConfSection& node : conf.section("nodelist").sections) {
        if (node.name == "node") settings.node_names.push_back(node.value("name"));
    }
    const std::uint64_t nodes = settings.node_names.size();
    settings.token_ms = time_of(totem, "token", kTokenMs);
    if (nodes > 2) {
        settings.token_ms += time_of(totem, "token_coefficient", kTokenCoefficientMs) * (nodes - 2);
    }
    settings.consensus_ms = time_of(totem, "consensus", settings.token_ms * 6 / 5);
    settings.encrypted = is_encrypted(totem);
    settings.key_file = totem.value("keyfile");
    settings.key_in_text = settings.key_file.empty() && !totem.value("key").empty();
    if (settings.key_file.empty()) settings.key_file = kRingKey;
    return settings;
}

}  // namespace cfsgate::clients
