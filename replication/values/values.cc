// SPDX-License-Identifier: Apache-2.0
#include "replication/values/values.h"

#include <algorithm>
#include <utility>

#include "replication/values/state_items.h"

namespace cfsgate::replication {
namespace {

constexpr std::size_t kKeyFieldBytes = kValueKeyBytesMax + 1;
constexpr std::size_t kAddressBytesMax = 255;
constexpr std::size_t kMetricBytesMax = 4095;
constexpr std::string_view kAddressKey = "nodeip";
constexpr std::string_view kMetricPrefix = "rrd/";
constexpr std::uint32_t kMetricSeconds = 300;
constexpr std::uint32_t kDumpSeconds = 2;

SubmitValue set_message(std::string_view key, std::string_view value) {
    std::string body(key.substr(0, kValueKeyBytesMax));
    body.resize(kKeyFieldBytes);
    body += value;
    return {Values::kSetValue, std::move(body)};
}

/// Text with its NUL, and with anything before it.
bool is_text(std::string_view value, std::size_t bytes_max) {
    return !value.empty() && value.size() <= bytes_max && value.back() == '\0';
}

std::string without_end(std::string_view value) {
    return std::string(value.substr(0, value.find('\0')));
}

}  // namespace

Values::Values(std::string node, std::string address, WallClock clock)
    : node_(std::move(node)),
      address_(std::move(address)),
      clock_(std::move(clock)),
      log_(node_, clock_) {
    if (!address_.empty()) addresses_[node_] = address_;
    tables_[node_];
}

// --- Callers ---

Status Values::set(std::string_view key, std::string_view value) {
    if (value.size() > kValueBytesMax) {
        return fail(Errno::FileTooBig,
                    std::string(key) + ": the value exceeds the limit of 32 KiB");
    }
    key = key.substr(0, kValueKeyBytesMax);
    MetricObserver observer;
    {
        const MutexLock lock(mutex_);
        const bool was_there = tables_.find(node_)->second.contains(key);
        if (!apply(node_, key, value)) {
            return fail(Errno::Invalid, std::string(key) + ": invalid value");
        }
        if (!value.empty()) {
            removed_.erase(std::string(key));
        } else if (was_there) {
            removed_.emplace(key);
        }
        if (key.starts_with(kMetricPrefix)) {
            if (send_) metric_messages_.push_back(set_message(key, value).body);
            observer = metric_observer_;
        } else if (send_) {
            send_(set_message(key, value));
        }
    }
    if (observer) observer(key.substr(kMetricPrefix.size()), without_end(value));
    return {};
}

void Values::withdraw(const std::string& key) {
    const MutexLock lock(mutex_);
    tables_.find(node_)->second.erase(key);
    removed_.insert(key);
    if (send_) send_(set_message(key, {}));
}

Result<std::string> Values::get(std::string_view node, std::string_view key,
                                Orphans orphans) const {
    const MutexLock lock(mutex_);
    const auto table = tables_.find(node.empty() ? std::string_view(node_) : node);
    if (table != tables_.end()) {
        const auto value = table->second.find(key);
        if (value != table->second.end() &&
            (orphans == Orphans::Include || !value->second.is_orphaned))
            return value->second.bytes;
    }
    return fail(Errno::NotFound, std::string(key) + ": not set");
}

std::vector<std::pair<std::string, Values::Table>> Values::tables() const {
    const MutexLock lock(mutex_);
    std::vector<std::pair<std::string, Table>> all{*tables_.find(node_)};
    for (const auto& one : tables_) {
        if (one.first != node_) all.push_back(one);
    }
    return all;
}

std::vector<std::pair<std::string, Values::Versions>> Values::versions() const {
    const MutexLock lock(mutex_);
    std::vector<std::pair<std::string, Versions>> all{{node_, {}}};
    for (const auto& [node, table] : tables_) {
        if (node != node_) all.emplace_back(node, Versions());
        Versions& versions = node == node_ ? all.front().second : all.back().second;
        for (const auto& [key, value] : table) versions.emplace_back(key, value.version);
    }
    return all;
}

void Values::report(LogReport report) {
    std::string body = log_.add(std::move(report));
    const MutexLock lock(mutex_);
    if (send_) send_({kLogEntry, std::move(body)});
}

Values::Dump Values::metrics() {
    const MutexLock lock(mutex_);
    const std::uint32_t now = clock_();
    if (dumped_at_ != 0 && now - dumped_at_ < kDumpSeconds) return {dump_, false};
    dumped_at_ = now;
    std::erase_if(metrics_, [&](const auto& one) {
        return one.second.time + kMetricSeconds < now;  // also after the clock was set back
    });
    dump_.clear();
    for (const auto& [key, metric] : metrics_) dump_ += key + ":" + metric.value + "\n";
    return {dump_, true};
}

std::string Values::current_metrics() const {
    const MutexLock lock(mutex_);
    std::string text;
    for (const auto& [key, metric] : metrics_) {
        if (metric.time + kMetricSeconds >= clock_()) text += key + ":" + metric.value + "\n";
    }
    return text;
}

void Values::observe_metrics(MetricObserver observer) {
    const MutexLock lock(mutex_);
    metric_observer_ = std::move(observer);
}

// --- The group ---

void Values::connect(Send send) {
    const MutexLock lock(mutex_);
    send_ = std::move(send);
}

std::vector<std::string> Values::take_metric_messages() {
    const MutexLock lock(mutex_);
    return std::exchange(metric_messages_, {});
}

void Values::set_nodes(std::vector<NodeName> nodes) {
    const MutexLock lock(mutex_);
    nodes_ = std::move(nodes);
}

const std::string* Values::name_of(NodeId id) const {
    const auto found = std::find_if(nodes_.begin(), nodes_.end(),
                                    [&](const NodeName& node) { return node.id == id; });
    return found == nodes_.end() ? nullptr : &found->name;
}

std::string Values::describe(NodeId node) const {
    const MutexLock lock(mutex_);
    const std::string* const name = name_of(node);
    return name != nullptr ? *name : "node " + std::to_string(node.value());
}

bool Values::apply(const std::string& node, std::string_view key, std::string_view value) {
    if (key.starts_with(kMetricPrefix)) {
        if (!is_text(value, kMetricBytesMax)) return false;
        metrics_.insert_or_assign(std::string(key.substr(kMetricPrefix.size())),
                                  Metric{clock_(), without_end(value)});
        return true;
    }
    if (key == kAddressKey) {
        if (!is_text(value, kAddressBytesMax)) return false;
        addresses_[node] = without_end(value);
        return true;
    }
    Table& table = tables_[node];
    const auto found = table.find(key);
    if (value.empty()) {
        if (found != table.end()) table.erase(found);
    } else if (found == table.end()) {
        table.emplace(key, Value{0, std::string(value)});
    } else {
        ++found->second.version;
        found->second.bytes = value;
        found->second.is_orphaned = false;
    }
    return true;
}

void Values::receive(const ApplyValue& message) {
    if (message.own) return;  // done when it was set
    const std::string_view body = message.body;
    if (message.subtype == kLogEntry) {
        if (log_.receive(body)) return;
        const MutexLock lock(mutex_);
        ++malformed_;
        return;
    }
    const std::string_view field = body.substr(0, kKeyFieldBytes);
    const auto end = field.find('\0');
    MetricObserver observer;
    std::string_view key;
    std::string_view value;
    {
        const MutexLock lock(mutex_);
        if (message.subtype != kSetValue || field.size() < kKeyFieldBytes ||
            end == std::string_view::npos || body.size() > kKeyFieldBytes + kValueBytesMax) {
            ++malformed_;
            return;
        }
        const std::string* const node = name_of(message.from.node);
        if (node == nullptr) return;
        key = field.substr(0, end);
        value = body.substr(kKeyFieldBytes);
        if (!apply(*node, key, value)) {
            ++malformed_;
            return;
        }
        if (key.starts_with(kMetricPrefix)) observer = metric_observer_;
    }
    if (observer) observer(key.substr(kMetricPrefix.size()), without_end(value));
}

void Values::merge(const std::map<Member, std::string>& states, Member self) {
    std::vector<std::optional<LogRing>> rings;
    std::uint64_t unreadable = 0;
    for (const auto& [member, state] : states) {
        if (member == self) {
            rings.emplace_back();  // as it is now, not as it was sent
        } else if (auto ring = LogRing::read(state)) {
            rings.emplace_back(std::move(*ring));
        } else {
            ++unreadable;
        }
    }
    log_.merge(rings);
    const MutexLock lock(mutex_);
    malformed_ += unreadable;
    if (!send_) return;
    for (const std::string& key : removed_) send_(set_message(key, {}));
    for (const auto& [key, value] : tables_.find(node_)->second) {
        send_(set_message(key, value.bytes));
    }
}

Items Values::items(const View& view, Member self) {
    ValuesState state{log_.newest(kLogRingBytes), {}};
    const MutexLock lock(mutex_);
    for (const Member& member : view.members()) {
        const std::string* const name = member.node == self.node ? &node_ : name_of(member.node);
        const auto table = name != nullptr ? tables_.find(*name) : tables_.end();
        if (table == tables_.end()) continue;
        for (const auto& [key, value] : table->second) {
            if (!value.is_orphaned) state.values[member.node][key] = value.bytes;
        }
    }
    return to_items(state);
}

void Values::merge(const std::vector<SharedState>& states, Member self) {
    std::vector<std::optional<LogRing>> rings;
    for (const SharedState& shared : states) {
        auto state = from_items(shared.items);
        const MutexLock lock(mutex_);
        if (!state) {
            ++malformed_;
            continue;
        }
        rings.emplace_back();
        if (!shared.members.contains(self)) rings.back() = sorted_ring(std::move(state->log));
        for (const Member& member : shared.members) {
            if (member.node != self.node) take_values(member.node, state->values[member.node]);
        }
    }
    log_.merge(rings);
    const MutexLock lock(mutex_);
    if (!send_) return;
    for (const std::string& key : removed_) send_(set_message(key, {}));
}

void Values::take_values(NodeId id, const std::map<std::string, std::string>& values) {
    const std::string* const name = name_of(id);
    if (name == nullptr || *name == node_ || (values.empty() && !tables_.contains(*name))) return;
    Table& table = tables_[*name];
    for (auto& [key, value] : table) value.is_orphaned = !values.contains(key);
    for (const auto& [key, bytes] : values) {
        const auto known = table.find(key);
        if (known == table.end() || known->second.bytes != bytes) apply(*name, key, bytes);
    }
}

std::optional<std::string> Values::reconciled_key(const SubmitValue& message) {
    std::string key = without_end(message.body);
    if (message.subtype != kSetValue || key == kAddressKey) return {};
    return key;
}

std::optional<SubmitValue> Values::became_synced() {
    const MutexLock lock(mutex_);
    const auto known = addresses_.find(node_);
    if (known == addresses_.end()) return {};
    return set_message(kAddressKey, known->second + '\0');
}

std::string Values::address_of(std::string_view node) const {
    const MutexLock lock(mutex_);
    const auto found = addresses_.find(node);
    return found == addresses_.end() ? std::string() : found->second;
}

std::uint64_t Values::malformed() const {
    const MutexLock lock(mutex_);
    return malformed_;
}

}  // namespace cfsgate::replication
