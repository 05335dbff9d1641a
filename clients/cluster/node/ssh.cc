// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/ssh.h"

#include <algorithm>
#include <filesystem>
#include <future>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/root_ssh.h"
#include "clients/terminal/json_fields.h"
#include "store/base/json.h"
#include "store/base/quoting.h"
#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

bool lacks_host_key(const Result<ProgramOutput>& done) {
    return done && done->code == kSshFailed &&
           done->errors.find("Host key verification failed") != std::string::npos;
}

/// A hashed entry can be that of any host.
bool may_list_host(const std::string& known_hosts, const std::string& name) {
    return known_hosts.find(name) != std::string::npos ||
           known_hosts.find("|1|") != std::string::npos;
}

std::string last_line_of(const std::string& text) {
    const std::string lines = text.substr(0, text.find_last_not_of("\r\n") + 1);
    return lines.substr(lines.rfind('\n') + 1);
}

/// `output` is that of `uname -n`, possibly after a greeting from the shell.
bool reports_host_name(const std::string& output, const std::string& name) {
    const std::string full_name = last_line_of(output);
    return pve::to_lower(full_name.substr(0, full_name.find('.'))) == pve::to_lower(name);
}

/// ssh closes the descriptors that it inherits, so it has to open those of this process.
Result<std::string> path_for_ssh(const UniqueFd& file) {
    std::error_code error;
    const auto process = std::filesystem::canonical("/proc/self", error);
    if (error) return fail_posix(error.value(), "cannot pass host keys to ssh: /proc/self");
    return process.string() + "/fd/" + std::to_string(file.get());
}

}  // namespace

/// An address, and how to verify the host key there.
struct SshClient::Route {
    std::string address;
    std::string alias = {};      ///< the name under which the key is listed; empty: the address
    std::string host_keys = {};  ///< replaces the known_hosts files unless empty
    bool is_fallback = false;

    Result<ProgramOutput> run(const std::vector<std::string>& words, std::chrono::seconds limit,
                              std::string_view input) const {
        // ssh disconnects after three unanswered keepalives.
        std::vector<std::string> options{"BatchMode=yes", "ConnectTimeout=10",
                                         "ServerAliveInterval=5"};
        if (!alias.empty()) options.push_back("HostKeyAlias=" + alias);
        // With accept-new in ssh_config, ssh would trust a key that only another file contradicts.
        if (is_fallback || !host_keys.empty()) options.emplace_back("StrictHostKeyChecking=yes");
        UniqueFd keys;
        if (!host_keys.empty()) {
            keys = CFSGATE_TRY(make_memory_file(host_keys));
            const std::string path = CFSGATE_TRY(path_for_ssh(keys));
            append(options, {"UserKnownHostsFile=" + path, "GlobalKnownHostsFile=none",
                             "UpdateHostKeys=no"});
        }
        std::vector<std::string> call{"ssh"};
        for (const std::string& option : options) append(call, {"-o", option});
        append(call, {"root@" + address, "--"});
        append(call, words);
        return read_program(call, limit, input);
    }
};

struct SshClient::Attempt {
    Route route;
    Result<ProgramOutput> result;

    bool has_connected() const { return ssh_failure(result).empty(); }
};

struct SshClient::VerifiedRoutes {
    std::optional<Route> find(const std::string& host) {
        const std::lock_guard lock(mutex);
        const auto found = by_host.find(host);
        return found == by_host.end() ? std::nullopt : std::optional(found->second);
    }
    void add(const std::string& host, const Route& route) {
        const std::lock_guard lock(mutex);
        by_host.insert_or_assign(host, route);
    }

    void forget(const std::string& host) {
        const std::lock_guard lock(mutex);
        by_host.erase(host);
    }

    std::mutex mutex;
    std::map<std::string, Route> by_host;
};

SshClient::SshClient() : verified_(std::make_shared<VerifiedRoutes>()) {}

SshClient::SshClient(const std::string& local_configuration, const ReadFile& read) : SshClient() {
    for (const std::string& text : {local_configuration, read("corosync.conf")}) {
        for (const ListedNode& member : members_in(text)) {
            host_keys_.try_emplace(member.name);
            members_[member.name] = member;
            for (const auto& [link, address] : member.addresses) members_[address] = member;
        }
    }
    if (host_keys_.empty()) return;
    const auto membership = parse_json(read(".members"));
    // Before Proxmox VE 8.2, one file held the keys of all nodes.
    const std::string shared_keys = read("priv/known_hosts");
    for (auto& [name, keys] : host_keys_) {
        keys = read(host_key_file(name));
        if (keys.empty() && may_list_host(shared_keys, name)) keys = shared_keys;
        const std::string address = text_field(membership, {"nodelist", name.c_str(), "ip"});
        if (address.empty()) continue;
        node_ips_[name] = address;
        members_.try_emplace(address, members_.at(name));
    }
}

std::vector<SshClient::Route> SshClient::routes_to(const std::string& member,
                                                   const std::string& address) const {
    std::vector<Route> routes;
    const auto keys = host_keys_.find(member);
    if (keys != host_keys_.end() && !keys->second.empty()) {
        routes.push_back({.address = address, .alias = member, .host_keys = keys->second});
    }
    routes.push_back({.address = address, .is_fallback = !routes.empty()});
    if (!member.empty() && member != address) {
        routes.push_back({.address = address, .alias = member, .is_fallback = true});
    }
    return routes;
}

std::vector<std::string> SshClient::addresses_of(const ListedNode& member,
                                                 const std::string& first) const {
    std::vector<std::string> addresses{first};
    const auto add = [&](const std::string& address) {
        if (!contains(addresses, address)) addresses.push_back(address);
    };
    if (const auto ip = node_ips_.find(member.name); ip != node_ips_.end()) add(ip->second);
    add(member.name);
    for (const auto& [link, address] : member.addresses) add(address);
    return addresses;
}

SshClient::Attempt SshClient::try_address(const std::string& member, const std::string& address,
                                          const std::vector<std::string>& words,
                                          std::chrono::seconds limit) const {
    const std::vector<Route> routes = routes_to(member, address);
    Attempt first{routes.front(), routes.front().run(words, limit, {})};
    for (std::size_t i = 1; i < routes.size() && lacks_host_key(first.result); ++i) {
        Attempt next{routes[i], routes[i].run(words, limit, {})};
        if (!lacks_host_key(next.result)) return next;
    }
    return first;
}

SshClient::Attempt SshClient::find_route(const ListedNode& member, const std::string& first,
                                         std::chrono::seconds limit) const {
    // The other addresses are tried concurrently, so an offline node costs only one timeout.
    constexpr std::chrono::seconds kHeadStart{2};
    const auto start = [&](const std::string& address, const std::vector<std::string>& words) {
        return std::async(std::launch::async, &SshClient::try_address, this, member.name, address,
                          words, limit);
    };
    const std::shared_future<Attempt> preferred = start(first, {"true"});
    if (preferred.wait_for(kHeadStart) == std::future_status::ready &&
        preferred.get().has_connected()) {
        return preferred.get();
    }
    std::vector<std::future<Attempt>> others;
    for (const std::string& address : addresses_of(member, first)) {
        if (address != first) others.push_back(start(address, {"uname", "-n"}));
    }
    if (preferred.get().has_connected()) return preferred.get();
    for (std::future<Attempt>& other : others) {
        Attempt attempt = other.get();
        if (!attempt.has_connected()) continue;
        const bool is_link =
            std::any_of(member.addresses.begin(), member.addresses.end(),
                        [&](const auto& link) { return link.second == attempt.route.address; });
        if (is_link || reports_host_name(attempt.result->output, member.name)) return attempt;
    }
    return preferred.get();
}

Result<ProgramOutput> SshClient::run_at(const ListedNode& member, const std::string& first,
                                        const std::vector<std::string>& words,
                                        std::chrono::seconds limit, std::string_view input) const {
    const std::string key = member.name + " " + first;
    std::optional<Route> route = verified_->find(key);
    if (!route) {
        Attempt found = find_route(member, first, limit);
        if (!found.has_connected()) return std::move(found.result);
        route = std::move(found.route);
        verified_->add(key, *route);
    }
    auto done = route->run(words, limit, input);
    // The next command may get through on another link.
    if (!ssh_failure(done).empty()) verified_->forget(key);
    return done;
}

Result<ProgramOutput> SshClient::run(const std::string& host, const std::vector<std::string>& words,
                                     std::chrono::seconds limit, std::string_view input) const {
    const std::string address = without_root_user(host);
    const auto member = members_.find(address);
    if (member == members_.end()) return Route{.address = address}.run(words, limit, input);
    return run_at(member->second, address, words, limit, input);
}

Result<ProgramOutput> SshClient::run(const ListedNode& member,
                                     const std::vector<std::string>& words,
                                     std::chrono::seconds limit, std::string_view input) const {
    return run_at(member, address_of(member), words, limit, input);
}

Result<ProgramOutput> SshClient::probe(const ListedNode& member, std::chrono::seconds limit) const {
    return find_route(member, address_of(member), limit).result;
}

Result<ProgramOutput> SshClient::probe_like_proxmox(const ListedNode& member,
                                                    std::chrono::seconds limit) const {
    const auto ip = node_ips_.find(member.name);
    const auto keys = host_keys_.find(member.name);
    const Route route{.address = ip == node_ips_.end() ? member.name : ip->second,
                      .alias = member.name,
                      .host_keys = keys == host_keys_.end() ? "" : keys->second};
    return route.run({"true"}, limit, {});
}

std::string without_root_user(const std::string& host) {
    constexpr std::string_view kRootUser = "root@";
    return host.starts_with(kRootUser) ? host.substr(kRootUser.size()) : host;
}

std::string reason_of_ssh(const ProgramOutput& said) {
    const std::string line = last_line_of(said.errors);
    return line.empty() ? "no response" : line;
}

std::string ssh_failure(const Result<ProgramOutput>& done) {
    if (!done) return done.error().detail;
    return done->code == kSshFailed ? reason_of_ssh(*done) : "";
}

std::string quoted(const std::string& word) { return shell_quote(word); }

}  // namespace cfsgate::clients
