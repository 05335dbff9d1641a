// SPDX-License-Identifier: Apache-2.0
#include "replication/values/metric_file.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "store/base/text.h"

namespace cfsgate::replication {
namespace {

constexpr std::size_t kAll = SIZE_MAX;

/// Columns of each kind in the files of release 8: the first ones of today's.
constexpr std::array<std::size_t, 3> kOldColumns{12, 10, 2};

/// How the metrics of one kind of key are brought to the format of release 9.0.
struct Form {
    std::string_view start;  ///< of the key, up to its first slash or version
    bool any_version;        ///< whatever follows up to the slash
    MetricKind kind;
    std::size_t dropped;  ///< columns before the time
    std::size_t kept;     ///< columns behind the time
    std::size_t unknown;  ///< columns that the old format lacks
};

// The first that fits counts.
constexpr std::array<Form, 9> kForms{{
    {"pve-node-9.0", false, MetricKind::Node, 2, kAll, 0},
    {"pve2-node", false, MetricKind::Node, 2, kAll, 7},
    {"pve-node-", true, MetricKind::Node, 2, 19, 0},
    {"pve-vm-9.0", false, MetricKind::Guest, 4, kAll, 0},
    {"pve2.3-vm", false, MetricKind::Guest, 4, kAll, 7},
    {"pve-vm-", true, MetricKind::Guest, 4, 17, 0},
    {"pve-storage-9.0", false, MetricKind::Storage, 0, kAll, 0},
    {"pve2-storage", false, MetricKind::Storage, 0, kAll, 0},
    {"pve-storage-", true, MetricKind::Storage, 0, 2, 0},
}};

const Form* form_of(std::string_view type) {
    for (const Form& form : kForms) {
        if (form.any_version ? type.starts_with(form.start) : type == form.start) return &form;
    }
    return nullptr;
}

/// One name of a file: "." and ".." would lead elsewhere.
bool is_part(std::string_view name) {
    return !name.empty() && name != "." && name != ".." &&
           name.find('/') == std::string_view::npos && name.find('\0') == std::string_view::npos;
}

bool is_name_of(MetricKind kind, std::string_view name) {
    if (kind != MetricKind::Storage) return is_part(name);
    const auto slash = name.find('/');
    return slash != std::string_view::npos && is_part(name.substr(0, slash)) &&
           is_part(name.substr(slash + 1));
}

}  // namespace

std::optional<MetricUpdate> metric_update(std::string_view key, std::string_view value,
                                          MetricFormat format) {
    const auto slash = key.find('/');
    if (slash == std::string_view::npos) return {};
    const Form* const form = form_of(key.substr(0, slash));
    const std::string_view name = key.substr(slash + 1);
    if (form == nullptr || !is_name_of(form->kind, name)) return {};
    for (std::size_t i = 0; i < form->dropped; ++i) {
        const auto colon = value.find(':');
        if (colon == std::string_view::npos) return {};
        value.remove_prefix(colon + 1);
    }
    const auto kind = static_cast<std::size_t>(form->kind);
    const bool is_old = format == MetricFormat::Release8;
    const std::size_t kept = is_old ? kOldColumns.at(kind) : form->kept;
    if (kept != kAll) {
        std::size_t end = value.find(':');  // behind the time
        for (std::size_t i = 0; i < kept && end != std::string_view::npos; ++i) {
            end = value.find(':', end + 1);
        }
        value = value.substr(0, end);
    }
    MetricUpdate update{form->kind, format, {}, std::string(value)};
    update.file = std::string(is_old ? kOldMetricDirectories[kind] : kMetricDirectories[kind]) +
                  "/" + std::string(name);
    for (std::size_t i = 0; i < form->unknown && !is_old; ++i) update.update += ":U";
    return update;
}

bool is_known_metric_type(std::string_view type) { return form_of(type) != nullptr; }

std::vector<std::string> metric_file_layout(MetricKind kind, MetricFormat format) {
    // A name that ends in "+" counts up, and is shown as a rate.
    constexpr std::array<std::string_view, 3> kColumns{
        "loadavg maxcpu cpu iowait memtotal memused swaptotal swapused roottotal rootused netin+ "
        "netout+ memavailable arcsize pressurecpusome pressureiosome pressureiofull "
        "pressurememorysome pressurememoryfull",
        "maxcpu cpu maxmem mem maxdisk disk netin+ netout+ diskread+ diskwrite+ memhost "
        "pressurecpusome pressurecpufull pressureiosome pressureiofull pressurememorysome "
        "pressurememoryfull",
        "total used"};
    const auto index = static_cast<std::size_t>(kind);
    const bool is_old = format == MetricFormat::Release8;
    std::vector<std::string> layout;
    for (std::string_view rest = kColumns.at(index); !rest.empty();) {
        if (is_old && layout.size() == kOldColumns.at(index)) break;
        std::string name(take_until(rest, ' '));
        const bool rate = name.back() == '+';
        if (rate) name.pop_back();
        layout.push_back("DS:" + name + (rate ? ":DERIVE" : ":GAUGE") + ":120:0:U");
    }
    const auto archives = is_old ? std::vector{"1:70", "30:70", "180:70", "720:70", "10080:70"}
                                 : std::vector{"1:1440", "30:1440", "360:1440", "10080:570"};
    for (const char* function : {"AVERAGE", "MAX"}) {
        for (const char* rows : archives) {
            layout.push_back(std::string("RRA:") + function + ":0.5:" + rows);
        }
    }
    return layout;
}

}  // namespace cfsgate::replication
