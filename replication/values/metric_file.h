// SPDX-License-Identifier: Apache-2.0
// Which round-robin file a metric belongs to, and the line that updates it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::replication {

enum class MetricKind : std::uint8_t { Node, Guest, Storage };

/// The files that the graphs of the management stack read: those of release 9.0 have more columns, and reach
/// further back.
enum class MetricFormat : std::uint8_t { Release8, Release9 };

struct MetricUpdate {
    MetricKind kind = MetricKind::Node;
    MetricFormat format = MetricFormat::Release9;
    std::string file;    ///< below the directory of all metrics
    std::string update;  ///< "TIME:VALUE:VALUE..."
};

/// `key` as programs send it, without "rrd/". Old and newer ones are brought to `format`. None where the key
/// names no file, or the value lacks columns.
std::optional<MetricUpdate> metric_update(std::string_view key, std::string_view value,
                                          MetricFormat format = MetricFormat::Release9);

/// Whether keys that begin with `type` and a slash have a file, also if its version is newer.
bool is_known_metric_type(std::string_view type);

/// The structure of the file, as arguments of `rrdtool create`: data sources, then archives.
std::vector<std::string> metric_file_layout(MetricKind kind, MetricFormat format);

/// The directories that programs look for before they send metrics in the format of release 9.0.
inline constexpr const char* kMetricDirectories[] = {"pve-node-9.0", "pve-vm-9.0",
                                                     "pve-storage-9.0"};
inline constexpr const char* kOldMetricDirectories[] = {"pve2-node", "pve2-vm", "pve2-storage"};

}  // namespace cfsgate::replication
