// SPDX-License-Identifier: Apache-2.0
// The formats are those that existing clients parse, byte for byte: docs/reference/files.md.
#include "gateway/file_system/virtual_files.h"

#include "replication/values/text.h"
#include "store/base/crc32c.h"

namespace cfsgate::gateway {
namespace {

constexpr std::size_t kLogEntriesShown = 50;
constexpr std::size_t kVersionBytes = 4096;  // usually; every program asks for it all the time

using replication::to_json_string;

}  // namespace

Version text_version(std::string_view text) { return Version(Crc32c::of(text)); }

std::string VirtualFiles::text(VirtualEntry entry) const {
    const std::string node = "nodes/" + options_.node_name;
    switch (entry) {
        case VirtualEntry::Local: return node;
        case VirtualEntry::QemuServer: return node + "/qemu-server";
        case VirtualEntry::OpenVz: return node + "/openvz";
        case VirtualEntry::Lxc: return node + "/lxc";
        case VirtualEntry::Version: return version_text();
        case VirtualEntry::Members: return members_text();
        case VirtualEntry::VmList: {
            const auto text = kept_texts_.get("guests", store_.guests().version(),
                                              [this] { return vm_list_text(); });
            return text ? **text : std::string();
        }
        case VirtualEntry::Rrd: return values_.metrics().text;
        case VirtualEntry::ClusterLog:
            return replication::to_json(values_.log().newest(kLogEntriesShown));
        case VirtualEntry::Debug:
            return options_.debug_enabled && options_.debug_enabled() ? "1\n" : "0\n";
    }
    return {};
}

KeptTexts::Text VirtualFiles::shared_text(VirtualEntry entry) const {
    auto current = std::make_shared<const std::string>(text(entry));
    const MutexLock lock(mutex_);
    auto& last = last_opened_.at(static_cast<std::size_t>(entry));
    if (auto shared = last.lock(); shared && *shared == *current) return shared;
    last = current;
    return current;
}

std::string VirtualFiles::version_text() const {
    std::string text = "{\n";
    text.reserve(kVersionBytes);
    const auto line = [&text](std::string_view key, std::uint64_t value) {
        text += '"';
        text += key;
        text += "\": ";
        text += std::to_string(value);
        text += ",\n";
    };
    line("starttime", options_.start_time);
    const auto cluster = options_.cluster ? options_.cluster() : std::nullopt;
    line("clinfo", cluster ? cluster->info_version : 0);
    line("vmlist", store_.guests().version());
    for (std::size_t i = 0; i < store::kObservedPaths.size(); ++i) {
        line(store::kObservedPaths[i], store_.change_counters().get(i));
    }
    text += "\"kvstore\": {\n";
    const char* node_separator = "";
    for (const auto& [node, table] : values_.versions()) {
        text += node_separator + to_json_string(node) + ": {\n";
        const char* separator = "";
        for (const auto& [key, version] : table) {
            text += separator + to_json_string(key) + ": " + std::to_string(version);
            separator = ",\n";
        }
        text += "}\n";
        node_separator = ",\n";
    }
    return text + "}\n}\n";
}

std::string VirtualFiles::members_text() const {
    const auto cluster = options_.cluster ? options_.cluster() : std::nullopt;
    std::string text =
        "{\n\"nodename\": " + to_json_string(options_.node_name) + ",\n\"version\": ";
    if (!cluster || cluster->name.empty()) {
        return text + std::to_string(cluster ? cluster->info_version : 0) + "\n}\n";
    }
    text += std::to_string(cluster->info_version) +
            ",\n\"cluster\": { \"name\": " + to_json_string(cluster->name) +
            ", \"version\": " + std::to_string(cluster->config_version) +
            ", \"nodes\": " + std::to_string(cluster->nodes.size()) +
            ", \"quorate\": " + (cluster->quorate ? "1" : "0") + " },\n\"nodelist\": {\n";
    const char* separator = "";
    for (const auto& node : cluster->nodes) {
        text += separator;
        text += "  " + to_json_string(node.name) + ": { \"id\": " + std::to_string(node.id) +
                ", \"online\": " + (node.in_last_view ? "1" : "0");
        if (node.ip) text += ", \"ip\": " + to_json_string(*node.ip);
        text += "}";
        separator = ",\n";
    }
    return text + "\n  }\n}\n";
}

std::string VirtualFiles::vm_list_text() const {
    const auto listing = store_.guests().list();
    std::string text = "{\n\"version\": " + std::to_string(listing.version);
    if (listing.guests.empty()) return text + "\n\n}\n";
    text += ",\n\"ids\": {\n";
    const char* separator = "";
    for (const auto& [vmid, guest] : listing.guests) {
        text += separator;
        text += "\"" + std::to_string(vmid) + "\": { \"node\": \"" + guest.node +
                "\", \"type\": \"" + std::string(to_string(guest.type)) +
                "\", \"version\": " + std::to_string(guest.version) + " }";
        separator = ",\n";
    }
    return text + "}\n\n}\n";
}

}  // namespace cfsgate::gateway
