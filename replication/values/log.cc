// SPDX-License-Identifier: Apache-2.0
#include "replication/values/log.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "replication/values/text.h"
#include "store/base/fnv1a.h"

namespace cfsgate::replication {

ClusterLog::ClusterLog(std::string node, WallClock clock)
    : node_(std::move(node)), clock_(std::move(clock)) {
    add({6, "root", "cluster", "starting cluster log", ::getpid()});
}

bool ClusterLog::is_new(Latest& latest, const LogEntry& entry) {
    const std::pair here(entry.time, entry.uid);
    const auto [place, first] = latest.try_emplace(entry.node_digest, here);
    if (!first && place->second >= here) return false;
    place->second = here;
    return true;
}

std::string ClusterLog::add(LogReport report) {
    LogEntry entry;
    entry.time = clock_();
    entry.pid = static_cast<std::uint32_t>(report.pid);
    entry.priority = report.priority;
    entry.node = node_;
    entry.user = std::move(report.user);
    entry.tag = std::move(report.tag);
    entry.message = std::move(report.message);
    const MutexLock lock(mutex_);
    entry.uid = ++last_uid_;
    entry = make_log_entry(std::move(entry));
    if (is_new(latest_, entry)) ring_.append(entry);
    return encode_log_entry(entry);
}

Status ClusterLog::receive(std::string_view body) {
    const LogEntry entry = CFSGATE_TRY(decode_log_entry(body));
    const MutexLock lock(mutex_);
    if (is_new(latest_, entry)) ring_.append(entry);
    return {};
}

std::string ClusterLog::state() {
    const MutexLock lock(mutex_);
    ring_ = sorted_ring(ring_.entries());
    return ring_.bytes();
}

void ClusterLog::merge(const std::vector<std::optional<LogRing>>& rings) {
    const MutexLock lock(mutex_);
    std::vector<const LogRing*> all;
    for (const auto& ring : rings) all.push_back(ring ? &*ring : &ring_);
    ring_ = merge_rings(all);
    latest_.clear();
    for (const LogEntry& entry : ring_.entries()) is_new(latest_, entry);
}

std::vector<LogEntry> ClusterLog::newest(std::size_t count, std::string_view user) const {
    std::vector<LogEntry> entries;
    {
        const MutexLock lock(mutex_);
        entries = ring_.entries();
    }
    if (!user.empty()) {
        const std::uint64_t digest = fnv1a(std::string(user) + '\0');
        std::erase_if(entries, [&](const LogEntry& one) { return one.user_digest != digest; });
    }
    entries.resize(std::min(entries.size(), count));
    return entries;
}

std::string to_json(const std::vector<LogEntry>& entries) {
    std::string text = "{\n\"data\": [\n";
    const char* separator = "";
    for (const LogEntry& entry : entries) {
        text += separator;
        text += "{\"uid\": " + std::to_string(entry.uid);
        text += ", \"time\": " + std::to_string(entry.time);
        text += ", \"pri\": " + std::to_string(entry.priority);
        text += ", \"tag\": " + to_json_string(entry.tag);
        text += ", \"pid\": " + std::to_string(entry.pid);
        text += ", \"node\": " + to_json_string(entry.node);
        text += ", \"user\": " + to_json_string(entry.user);
        text += ", \"msg\": " + log_text_to_json(entry.message) + "}";
        separator = ",\n";
    }
    return text + (entries.empty() ? "]\n}\n" : "\n]\n}\n");
}

}  // namespace cfsgate::replication
