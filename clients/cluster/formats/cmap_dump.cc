// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/cmap_dump.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {
namespace {

using CmapValues = std::map<std::string, std::string>;

/// Each line is "KEY (TYPE) = VALUE".
CmapValues parse_cmap_dump(std::string_view dump) {
    constexpr std::string_view kSeparator = ") = ";
    CmapValues values;
    for (const std::string_view line : split_words(dump, "\n")) {
        const std::size_t at = line.find(kSeparator);
        if (at == std::string_view::npos) continue;
        values.emplace(line.substr(0, line.find(' ')), line.substr(at + kSeparator.size()));
    }
    return values;
}

/// corosync numbers the nodes by their position, and the interfaces by their link.
bool is_section_loaded(const ConfSection& section, const std::string& path,
                       const CmapValues& loaded) {
    for (const ConfValue& one : section.values) {
        if (one.key == "linknumber" || one.key == "ringnumber") continue;
        const auto found = loaded.find(path + "." + one.key);
        if (found == loaded.end() || found->second != section.value(one.key)) return false;
    }
    std::size_t nodes = 0;
    for (const ConfSection& inner : section.sections) {
        std::string name = path + "." + inner.name;
        if (inner.name == "node") name += "." + std::to_string(nodes++);
        if (inner.name == "interface")
            name += "." + inner.value("linknumber", inner.value("ringnumber", "0"));
        if (!is_section_loaded(inner, name, loaded)) return false;
    }
    return !loaded.contains(path + ".node." + std::to_string(nodes) + ".nodeid");
}

}  // namespace

std::vector<std::string> cmap_dump_command() {
    return {"corosync-cmapctl", "totem.", "nodelist.", "quorum."};
}

std::uint64_t config_version_in_dump(std::string_view dump) {
    return parse_number(parse_cmap_dump(dump)["totem.config_version"]).value_or(0);
}

bool is_loaded(std::string_view text, std::string_view dump) {
    const auto parsed = parse_as_corosync(text);
    const std::uint64_t version = config_version_in_dump(dump);
    if (!parsed || config_version_of(text) != version) return false;
    const CmapValues loaded = parse_cmap_dump(dump);
    const std::vector<std::string> names{"totem", "nodelist", "quorum"};
    return std::ranges::all_of(names, [&](const std::string& name) {
        return is_section_loaded(parsed->section(name), name, loaded);
    });
}

}  // namespace cfsgate::clients
