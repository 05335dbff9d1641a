// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/web_texts.h"

#include <algorithm>

#include "clients/terminal/json_fields.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// Fields that the API adds to what is in the file.
bool is_added(const std::string& key) {
    return key == "digest" || key == "pve_fp" || key == "pve_addr";
}

ConfSection section_of_web(const std::string& name, const json& object) {
    ConfSection section;
    section.name = name;
    for (const auto& [key, value] : object.items()) {
        if (!value.is_structured() && !is_added(key))
            section.values.push_back({key, text_field(object, {key.c_str()})});
    }
    return section;
}

/// The device, as `pvecm qdevice setup` writes it.
ConfSection device_of_web(const json& device) {
    const std::string witness = text_field(device, {"QNetd host"});
    const bool splits = text_field(device, {"Algorithm"}).starts_with("Fifty-Fifty");
    ConfSection section{"device", {{"model", "net"}}, {}};
    if (splits) section.values.push_back({"votes", "1"});
    section.sections.push_back({"net", {{"host", witness.substr(0, witness.rfind(':'))}}, {}});
    return section;
}

}  // namespace

std::string corosync_conf_of_web(const json& information, const json& device) {
    ConfSection totem = section_of_web("totem", field(information, {"totem"}));
    for (const json& link : field(information, {"totem", "interface"})) {
        totem.sections.push_back(section_of_web("interface", link));
    }
    ConfSection nodes{"nodelist", {}, {}};
    for (const json& node : list_field(information, {"nodelist"})) {
        nodes.sections.push_back(section_of_web("node", node));
    }
    ConfSection quorum{"quorum", {{"provider", "corosync_votequorum"}}, {}};
    if (!device.empty()) quorum.sections.push_back(device_of_web(device));
    return to_text(ConfSection{"", {}, {totem, nodes, quorum}});
}

std::string storages_of_web(const json& storages) {
    std::string text;
    for (const json& storage : storages) {
        text += text_field(storage, {"type"}) + ": " + text_field(storage, {"storage"}) + "\n";
        for (const ConfValue& value : section_of_web("", storage).values) {
            if (value.key == "type" || value.key == "storage") continue;
            text += "\t" + value.key + " " + value.value + "\n";
        }
        text += "\n";
    }
    return text;
}

std::string datacenter_of_web(const json& options) {
    std::string range;
    for (const ConfValue& value : section_of_web("", field(options, {"next-id"})).values) {
        range += (range.empty() ? "" : ",") + value.key + "=" + value.value;
    }
    return range.empty() ? "" : "next-id: " + range + "\n";
}

bool lists_node(const json& nodes, const std::string& name, const std::string& address) {
    return std::any_of(nodes.begin(), nodes.end(), [&](const json& node) {
        return text_field(node, {"name"}) == name &&
               std::find(node.begin(), node.end(), json(address)) != node.end();
    });
}

Result<std::string> bytes_of_web(std::string_view text) {
    std::string bytes;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const auto letter = static_cast<unsigned char>(text[i]);
        if (letter < 0x80) {
            bytes += text[i];
            continue;
        }
        // U+0080 to U+00FF, in UTF-8.
        const bool is_byte = (letter == 0xC2 || letter == 0xC3) && i + 1 < text.size();
        if (!is_byte)
            return fail(Errno::BadMessage, "cannot decode a file from the Proxmox VE API");
        const auto rest = static_cast<unsigned char>(text[++i]);
        bytes += static_cast<char>(((letter & 0x03U) << 6U) | (rest & 0x3FU));
    }
    return bytes;
}

}  // namespace cfsgate::clients
