// SPDX-License-Identifier: Apache-2.0
#include "store/model/path_rules.h"

#include <algorithm>
#include <array>
#include <concepts>

#include "store/base/numbers.h"
#include "store/model/cluster_id.h"
#include "store/model/corosync_conf.h"
#include "store/model/path.h"

namespace cfsgate {
namespace {

/// In `pattern`, each `*` stands for part of one component. In the other texts, it stands for what
/// the last one has matched.
struct PathRule {
    std::string_view pattern;
    PathClass kind = PathClass::Configuration;
    unsigned traits = 0;
    /// Empty: the cluster lock that is named after the file. With a leading slash: a local one.
    std::string_view lock = {};
    std::string_view partner = {};
    std::string_view owner = {};
};

constexpr unsigned trait_set(std::same_as<PathTrait> auto... traits) {
    return (static_cast<unsigned>(traits) | ...);
}

constexpr auto make_path_rules() {
    using enum PathClass;
    using enum PathTrait;
    constexpr unsigned kTicketKey = trait_set(Routine, OfCluster);
    constexpr unsigned kIdentity = trait_set(OfCluster);
    constexpr unsigned kNodeKey = trait_set(OfCluster, Issued);
    constexpr unsigned kLasting = trait_set(Lasting);
    constexpr unsigned kOfGuest = trait_set(UnderGuestLock);
    // The first match applies.
    // clang-format off
    return std::to_array<PathRule>({
        {"nodes/*/lrm_status", Runtime, trait_set(Heartbeat, HaStatus)},
        {"ha/manager_status", Runtime, trait_set(OfCluster, HaStatus), "domain-ha"},
        {"ha/crm_commands", Runtime, trait_set(HaStatus), "domain-ha"},
        {"ha/*", Configuration, 0, "domain-ha"},

        {"nodes/*/qemu-server/*.conf", Configuration, kOfGuest, "/var/lock/qemu-server/lock-*.conf"},
        {"nodes/*/lxc/*.conf", Configuration, kOfGuest, "/run/lock/lxc/pve-config-*.lock"},
        {"nodes/*/config", Configuration, 0, "/var/lock/pvenode.lock"},
        {"nodes/*/qemu-server", Configuration, kLasting},
        {"nodes/*/lxc", Configuration, kLasting},
        {"nodes/*/openvz", Configuration, kLasting},
        {"nodes/*/priv", Credentials, kLasting},
        {kUsedGuestIdsFile, State, trait_set(OnlyGrows)},

        {"firewall/cluster.fw", Configuration, 0, "firewall-cluster"},
        {"firewall/*.fw", Configuration, 0, "firewall-vm-*"},
        {"nodes/*/host.fw", Configuration, 0, "firewall-host-*"},
        {"sdn/firewall/*.fw", Configuration, 0, "firewall-vnet-*"},

        {"sdn/.lock", Runtime, 0, "domain-sdn"},
        {"sdn/.running-config", State, 0, "domain-sdn"},
        {"sdn/pve-ipam-state.json", State, kOfGuest},
        {"sdn/mac-cache.json", State, kOfGuest | trait_set(Routine)},
        {"sdn/*.cfg", Configuration, 0, "domain-sdn"},
        {"priv/wg-keys.cfg", Credentials, 0, "domain-sdn"},

        {kCorosyncConfFile, Configuration, trait_set(OnlyByName, OfCluster)},
        {kClusterIdFile, Configuration, trait_set(Fixed, Routine, OfCluster)},
        {kLockDirectory, Credentials, trait_set(Routine, OfCluster, Lasting)},
        {"priv/.cfsgate-trial.*", Runtime, kIdentity},

        {"priv/authkey.key", Credentials, kTicketKey, "authkey", "authkey.pub"},
        {"authkey.pub", Credentials, kTicketKey, "authkey", "priv/authkey.key"},
        // It would make old tickets valid again.
        {"authkey.pub.old", Credentials, kTicketKey | trait_set(OnlyByName), "authkey"},
        {"pve-www.key", Credentials, kIdentity},
        {kAuthorityKeyFile, Credentials, kIdentity, {}, "pve-root-ca.pem"},
        {"pve-root-ca.pem", Credentials, kIdentity, {}, kAuthorityKeyFile},
        {"priv/pve-root-ca.srl", Credentials, kIdentity},
        {"nodes/*/pve-ssl.key", Credentials, kNodeKey, {}, "nodes/*/pve-ssl.pem"},
        {"nodes/*/pve-ssl.pem", Credentials, kNodeKey, {}, "nodes/*/pve-ssl.key"},
        {"nodes/*/pveproxy-ssl.key", Credentials, 0, {}, "nodes/*/pveproxy-ssl.pem"},
        {"nodes/*/pveproxy-ssl.pem", Credentials, 0, {}, "nodes/*/pveproxy-ssl.key"},
        {"nodes/*/ssh_known_hosts", Credentials},
        {"ceph/ceph.client.crash.keyring", Credentials},

        {"notifications.cfg", Configuration, 0, {}, "priv/notifications.cfg"},
        {"priv/notifications.cfg", Credentials, 0, {}, "notifications.cfg"},
        {kSecondFactorFile, Credentials, 0, {}, {}, "user.cfg"},
        {"priv/storage", Credentials, 0, {}, {}, "storage.cfg"},
        {"priv/storage/*", Credentials, 0, {}, {}, "storage.cfg"},
        {"priv/ceph", Credentials, 0, {}, {}, "storage.cfg"},
        {"priv/ceph/*", Credentials, 0, {}, {}, "storage.cfg"},
        {"priv/acme/plugins.cfg", Credentials},
        {"priv/acme/*", Credentials, 0, "acme-*"},
        {"priv/jobs/realm-sync-*.json", State, trait_set(Routine), "domain-realm-sync"},
        {"priv/jobs/*", Credentials, 0, "domain-realm-sync"},
    });
    // clang-format on
}

constexpr auto kPathRules = make_path_rules();

struct MatchedRule {
    PathRule rule;
    std::string_view star = {};

    std::string expand(std::string_view text) const {
        const std::size_t at = text.find('*');
        std::string result(text);
        return at == std::string_view::npos ? result : result.replace(at, 1, star);
    }
    std::optional<std::string> expand_if_set(std::string_view text) const {
        return text.empty() ? std::nullopt : std::optional(expand(text));
    }
};

bool matches_rule(std::string_view path, std::string_view pattern, std::string_view& star) {
    while (true) {
        const std::string_view wanted = take_component(pattern);
        const std::string_view found = take_component(path);
        if (wanted.empty() || found.empty()) return wanted == found;
        const std::size_t at = wanted.find('*');
        if (at == std::string_view::npos) {
            if (wanted != found) return false;
            continue;
        }
        if (found.size() < wanted.size() || !found.starts_with(wanted.substr(0, at)) ||
            !found.ends_with(wanted.substr(at + 1))) {
            return false;
        }
        star = found.substr(at, found.size() - wanted.size() + 1);
    }
}

MatchedRule rule_for(std::string_view path) {
    path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
    for (const PathRule& rule : kPathRules) {
        std::string_view star;
        if (path.starts_with(rule.pattern.front()) && matches_rule(path, rule.pattern, star))
            return {rule, star};
    }
    return {{{}, is_private_path(path) ? PathClass::Credentials : PathClass::Configuration}};
}

}  // namespace

PathClass classify_path(std::string_view path) {
    const std::string_view name = split_path(path).name;
    if (is_below_lock_directory(path) || original_name(name) || is_hidden_by_fuse(name))
        return PathClass::Runtime;
    return rule_for(path).rule.kind;
}

bool is_secret_path(std::string_view path) {
    return classify_path(path) == PathClass::Credentials || is_private_path(path);
}

bool changes_configuration(const Operation& operation) {
    const auto counts = [](const std::string& path) {
        return !path.starts_with("../") && classify_path(path) != PathClass::Runtime;
    };
    const auto* const rename = std::get_if<Rename>(&operation);
    return (rename != nullptr && counts(rename->target)) ||
           std::visit([&](const auto& one) { return counts(one.path); }, operation);
}

bool is_volatile(const Operation& operation) {
    const auto qualifies = [](std::string_view path) {
        if (is_below_lock_directory(path)) return true;
        if (is_temporary_name(split_path(path).name)) path = path.substr(0, path.rfind(".tmp."));
        return has_trait(path, PathTrait::Heartbeat);
    };
    const auto* const rename = std::get_if<Rename>(&operation);
    return (rename == nullptr || qualifies(rename->target)) &&
           std::visit([&](const auto& one) { return qualifies(one.path); }, operation);
}

bool takes_lock(const Operation& operation) {
    const auto* const make = std::get_if<MakeDirectory>(&operation);
    return make != nullptr && is_below_lock_directory(make->path);
}

bool has_trait(std::string_view path, PathTrait trait) {
    return (rule_for(path).rule.traits & trait_set(trait)) != 0;
}

bool is_routine_path(std::string_view path) {
    return classify_path(path) == PathClass::Runtime || has_trait(path, PathTrait::Routine);
}

PathLock lock_of(std::string_view path) {
    const MatchedRule match = rule_for(path);
    if (match.rule.lock.starts_with('/')) return {"", match.expand(match.rule.lock)};
    if (!match.rule.lock.empty()) return {match.expand(match.rule.lock), ""};
    std::string name = "file-" + std::string(path);
    std::ranges::replace_if(name, [](char letter) { return letter == '.' || letter == '/'; }, '_');
    return {name, ""};
}

std::optional<std::string> partner_of(std::string_view path) {
    const MatchedRule match = rule_for(path);
    return match.expand_if_set(match.rule.partner);
}

std::optional<std::string> owner_of(std::string_view path) {
    const MatchedRule match = rule_for(path);
    return match.expand_if_set(match.rule.owner);
}

std::optional<std::uint32_t> guest_of(std::string_view path) {
    if (const auto guest = parse_guest_path(path)) return guest->vmid;
    std::string_view vmid;
    if (!matches_rule(path, "firewall/*.fw", vmid) || vmid.starts_with('0')) return {};
    return parse_number<std::uint32_t>(vmid);
}

std::optional<std::string_view> original_name(std::string_view name) {
    if (is_temporary_name(name)) return name.substr(0, name.rfind(".tmp."));
    if (name.size() > 1 && name.ends_with('~')) return name.substr(0, name.size() - 1);
    if (name.size() > 2 && name.starts_with('#') && name.ends_with('#'))
        return name.substr(1, name.size() - 2);
    // vim counts down from .swp, and probes the directory with .swx.
    std::string_view original;
    if (!matches_rule(name.substr(0, name.size() - 1), ".*.sw", original)) return {};
    return original;
}

bool is_hidden_by_fuse(std::string_view name) {
    constexpr std::string_view kPrefix = ".fuse_hidden";
    constexpr std::size_t kDigits = 16;
    return name.size() == kPrefix.size() + kDigits && name.starts_with(kPrefix) &&
           name.find_first_not_of("0123456789abcdef", kPrefix.size()) == std::string_view::npos;
}

bool is_copy_of(std::string_view path, std::string_view original) {
    const SplitPath copy = split_path(path);
    const SplitPath file = split_path(original);
    const std::string directory = normalized_path(copy.directory);
    if (directory == normalized_path(file.directory)) return original_name(copy.name) == file.name;
    if (original_name(copy.name).value_or(copy.name) != file.name) return false;
    const std::string elsewhere = directory + "/" + std::string(file.name);
    const auto guest = parse_guest_path(original);
    const auto other = parse_guest_path(elsewhere);
    return guest && other && guest->type == other->type;
}

std::string_view obstacle_to_trial(std::string_view path) {
    const auto names = path_components(path);
    const bool in_guest_directory =
        names.size() >= 3 &&
        (names[2] == "qemu-server" || names[2] == "lxc" || names[2] == "openvz");
    if (names.empty() || (names[0] == "nodes" && (names.size() < 3 || in_guest_directory)))
        return "guest configurations, which must match the guests' disks";
    if (names[0] == "ha") return "HA files, which the HA manager acts on at once";
    if (path == kCorosyncConfFile) {
        return "corosync.conf, because an error in it can break the quorum that a rollback needs; "
               "use cfsgate cluster edit";
    }
    const bool is_runtime = path == kLockDirectory || classify_path(path) == PathClass::Runtime;
    return is_runtime || has_trait(path, PathTrait::Fixed) ? "runtime state" : "";
}

std::vector<std::string> companions_in_trial(std::string_view path,
                                             const std::vector<std::string>& nodes) {
    if (path != "firewall") return {};
    std::vector<std::string> paths{"sdn/firewall"};
    for (const std::string& node : nodes) paths.push_back("nodes/" + node + "/host.fw");
    return paths;
}

}  // namespace cfsgate
