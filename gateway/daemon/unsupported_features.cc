// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/unsupported_features.h"

#include <algorithm>
#include <cstddef>
#include <ctime>
#include <map>
#include <utility>

#include "gateway/health/proxmox_features.h"
#include "replication/values/metric_file.h"
#include "store/base/text.h"
#include "store/files/reported.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kOperationNoticePrefix = "ipc-";
constexpr std::string_view kMetricNoticePrefix = "metric-";
constexpr std::size_t kUnknownMetricTypesMax = 8;
constexpr std::size_t kMetricTypeBytesMax = 64;

/// As much of the type as a notice ID can hold.
std::string metric_type_id(std::string_view type) {
    std::string id(type.substr(0, kMetricTypeBytesMax));
    std::ranges::replace_if(
        id, [](char letter) { return !is_letter(letter) && !is_digit(letter) && letter != '.'; },
        '-');
    return id;
}

}  // namespace

UnsupportedFeatures::UnsupportedFeatures(std::string state_directory, Logger log)
    : directory_(std::move(state_directory)), log_(std::move(log)) {}

void UnsupportedFeatures::note_metric(std::string_view key) {
    const std::string_view type = take_until(key, '/');
    if (replication::is_known_metric_type(type)) return;
    const std::string id = metric_type_id(type);
    // A malformed key of a known type is no new feature.
    if (id.empty() || replication::is_known_metric_type(id)) return;
    const MutexLock lock(metrics_mutex_);
    if (metric_types_.size() < kUnknownMetricTypesMax && metric_types_.insert(id).second)
        log_->warn("unknown kind of metric: {}; its samples are not written to RRD files", id);
}

void UnsupportedFeatures::settle(std::vector<store::Notice>& notices) {
    std::map<std::string, std::string> messages;  // by ID
    const auto operations = health::missing_ipc_operations(health::kIpcConstantsFile);
    const bool knows_operations = operations || operations.error().code == Errno::NotFound;
    if (operations) {
        for (const health::IpcOperation& operation : *operations) {
            messages[std::string(kOperationNoticePrefix) + std::to_string(operation.id)] =
                "The installed Proxmox VE can request the IPC operation " + operation.name + " (" +
                std::to_string(operation.id) + "), which cfsgate lacks";
        }
    }
    {
        const MutexLock lock(metrics_mutex_);
        for (const std::string& type : metric_types_) {
            messages[std::string(kMetricNoticePrefix) + type] =
                "Proxmox VE sends metrics of the unknown kind " + type +
                ", which cfsgate does not store for graphs";
        }
    }
    const auto has_ended = [&](const std::string& id) {
        if (id.starts_with(kOperationNoticePrefix))
            return knows_operations && !messages.contains(id);
        return id.starts_with(kMetricNoticePrefix) &&
               replication::is_known_metric_type(id.substr(kMetricNoticePrefix.size()));
    };

    const MutexLock lock(mutex_);
    for (store::Notice& notice : std::exchange(notices, {})) {
        if (notice.kind == health::kUnsupportedFeatureNotice && has_ended(notice.id)) {
            withdraw(notice.id);
        } else {
            notices.push_back(std::move(notice));
        }
    }
    for (const auto& [id, message] : messages) {
        if (store::was_reported(directory_, id)) continue;
        const store::Notice notice{id, health::kUnsupportedFeatureNotice, std::time(nullptr), "",
                                   message};
        post(notice);
        if (std::ranges::count(notices, id, &store::Notice::id) == 0) notices.push_back(notice);
    }
}

void UnsupportedFeatures::post(const store::Notice& notice) {
    Status posted = store::post_notice(directory_, notice);
    if (posted) posted = store::mark_reported(directory_, notice.id);
    if (posted) {
        log_->warn("unsupported feature: {}", notice.message);
    } else if (failed_.insert(notice.id).second) {
        log_->warn("cannot record an unsupported feature: {}", posted.error().detail);
    }
}

void UnsupportedFeatures::withdraw(const std::string& id) {
    Status removed = store::forget_reported(directory_, id);
    if (removed) removed = store::acknowledge_notice(directory_, id);
    if (!removed && removed.error().code != Errno::NotFound && failed_.insert(id).second)
        log_->warn("cannot clear a notice: {}", removed.error().detail);
}

}  // namespace cfsgate::gateway::daemon
