// SPDX-License-Identifier: Apache-2.0
#include "tests/fuzz/pve_invariants.h"

#include <algorithm>
#include <initializer_list>
#include <map>

#include "store/pve/ceph_config.h"
#include "store/pve/datacenter.h"
#include "store/pve/firewall.h"
#include "store/pve/guest_import.h"
#include "store/pve/guest_recovery.h"
#include "store/pve/guest_resources.h"
#include "store/pve/ha_config.h"
#include "store/pve/hosts_file.h"
#include "store/pve/node_removal.h"
#include "store/pve/property_string.h"
#include "store/pve/references.h"
#include "store/pve/section_config.h"
#include "store/pve/text.h"

namespace cfsgate::fuzz {
namespace {

using pve::Object;
using pve::Syntax;

constexpr const char* kFreshName = "fresh";

std::string check_edits_of(const pve::FileRule& rule, const std::string& input, bool is_json) {
    for (const auto& [object, name] :
         {std::pair{Object::Node, "n1"}, {Object::Guest, "100"}, {Object::Storage, "nas"}}) {
        const auto removed = pve::edit_references(rule.path, input, {object, {name}});
        if (!removed && removed.error().detail.find(rule.path) == std::string::npos) {
            return "an error names the file";
        }
        if (removed && !is_json && removed->text.size() > input.size()) {
            return "a removal adds nothing";
        }
        if (input.find(kFreshName) != std::string::npos || is_json) continue;
        const auto renamed = pve::edit_references(rule.path, input, {object, {name}, kFreshName});
        if (!renamed) continue;
        std::string restored = renamed->text;
        for (auto at = restored.find(kFreshName); at != std::string::npos;
             at = restored.find(kFreshName)) {
            restored.replace(at, std::string_view(kFreshName).size(), name);
        }
        if (restored != input) return "a rename changes nothing but the name";
    }
    return "";
}

std::string check_edits(std::initializer_list<Syntax> syntaxes, const std::string& input) {
    const bool is_json = *syntaxes.begin() == Syntax::SdnRunningConfig;
    for (const pve::FileRule& rule : pve::file_rules()) {
        if (std::find(syntaxes.begin(), syntaxes.end(), rule.syntax) == syntaxes.end()) continue;
        if (std::string violated = check_edits_of(rule, input, is_json); !violated.empty()) {
            return violated;
        }
    }
    return "";
}

/// The input serves as every file of the joining host, and as every file of the cluster.
std::string check_import(const std::string& input) {
    pve::Files files{{"storage.cfg", input}};
    for (const std::string& path : pve::files_for_import(input)) files[path] = input;
    const pve::Guest guest{"100", "qemu-server", "scsi0: nas:a\nhostpci0: mapping=gpu\n"};
    for (const auto& addition : pve::plan_guest_import("n1", {guest}, {}, files, "").additions) {
        const auto once = pve::merge_addition(addition, "n1", input);
        if (!once) continue;
        const auto twice = pve::merge_addition(addition, "n1", *once);
        if (!twice || *twice != *once) return "merging " + addition.path + " is idempotent";
    }
    const auto removal = pve::plan_node_removal({"n1"}, files, {{"n2", {guest}}});
    return removal.result.size() == files.size() ? "" : "a removal keeps the files";
}

std::string check_section_config(const std::string& input) {
    const std::string appended = pve::append_section(input, "dir: added\n\tpath /a");
    const auto config = pve::parse_section_config(appended);
    if (!appended.starts_with(input) ||
        config.sections.size() != pve::parse_section_config(input).sections.size() + 1 ||
        config.sections.back().value("path") != "/a") {
        return "an appended section stands alone";
    }
    return check_edits({Syntax::Sections, Syntax::MappingSections}, input) + check_import(input);
}

std::string check_property_string(const std::string& input) {
    const auto parsed = pve::parse_property_string(input, "file");
    if (!parsed) return parsed.error().detail.empty() ? "an error has a reason" : "";
    for (const auto& item : parsed->items) {
        if (parsed->value(item.key) != item.value) return "keys are unique";
    }
    return "";
}

std::string check_list(const std::string& input) {
    if (input.find('\0') != std::string::npos) return "";  // a single item is split differently
    auto items = pve::split_list(input);
    std::erase(items, "n1");
    const std::string rest = pve::without_items(input, [](auto item) { return item == "n1"; });
    return pve::split_list(rest) == items ? "" : "the other items stay";
}

std::string check_guest_config(const std::string& input) {
    for (const char* const folder : {"qemu-server", "lxc"}) {
        const pve::Guest guest{"100", folder, input};
        const auto resources = pve::resources_of(guest);
        const bool has_disk = std::any_of(resources.begin(), resources.end(), [](const auto& one) {
            return one.kind == pve::Resource::Kind::Volume && one.is_disk() && one.is_active &&
                   !one.is_cloud_init();
        });
        if (has_disk && pve::check_recovery(guest, "n2", {}).obstacles.empty()) {
            return "without shared storage, every disk is an obstacle";
        }
        if (has_disk && pve::owned_volumes(guest).empty()) return "a disk has an owner";
    }
    return "";
}

std::string check_datacenter(const std::string& input) {
    return pve::vmid_range(input + "\nnext-id: lower=7\n").lower == 7 ? "" : "the last line counts";
}

std::string check_hosts(const std::string& input) {
    const std::string renamed = pve::rename_in_hosts(input, "n1", "n9", {"192.0.2.1"});
    if (renamed.size() != input.size()) return "only names change";
    for (const pve::HostsEntry& entry : pve::parse_hosts(renamed)) {
        if (entry.has_name("n1")) return "the old name is gone";
    }
    return "";
}

std::string check_json(const std::string& input) {
    const auto renamed =
        pve::edit_references(pve::kHaManagerFile, input, {Object::Node, {"n1"}, kFreshName});
    if (renamed && renamed->text != input && !pve::ha_services_on(kFreshName, renamed->text)) {
        return "an edit leaves valid JSON";
    }
    return check_edits({Syntax::SdnRunningConfig, Syntax::ManagerStatus, Syntax::IpamState}, input);
}

std::string check_ceph(const std::string& input) {
    const auto config = pve::parse_ceph_config(input + "\n\n[mon.a]\nhost = n1\n");
    return pve::ceph_references(config, "n1").empty() ? "a monitor is found" : "";
}

std::string check_firewall(const std::string& input) {
    const auto config = pve::parse_firewall_config(input + "\n[RULES]\nIN DROP -dest +dc/x\n");
    return config.external.contains("IP set x") ? "" : "a reference to the cluster is found";
}

std::string check_user_config(const std::string& input) {
    return check_edits({Syntax::UserConfig}, input);
}

std::string check_vzdump_cron(const std::string& input) {
    return check_edits({Syntax::VzdumpCron}, input) + check_import(input);
}

std::string check_node_lines(const std::string& input) {
    return check_edits({Syntax::FenceConfig, Syntax::AuthorizedKeys, Syntax::KnownHosts}, input);
}

}  // namespace

std::string violated_pve_invariant(std::string_view format, const std::string& input) {
    static const std::map<std::string_view, std::string (*)(const std::string&)> checks{
        {"ceph_config", check_ceph},
        {"datacenter", check_datacenter},
        {"firewall", check_firewall},
        {"guest_config", check_guest_config},
        {"hosts", check_hosts},
        {"json", check_json},
        {"list", check_list},
        {"node_lines", check_node_lines},
        {"property_string", check_property_string},
        {"section_config", check_section_config},
        {"user_config", check_user_config},
        {"vzdump_cron", check_vzdump_cron}};
    const auto check = checks.find(format);
    return check == checks.end() ? "the format is known" : check->second(input);
}

}  // namespace cfsgate::fuzz
