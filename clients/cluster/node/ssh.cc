// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/ssh.h"

#include <filesystem>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/text/json_fields.h"
#include "store/base/quoting.h"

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

    std::mutex mutex;
    std::map<std::string, Route> by_host;
};

SshClient::SshClient() : verified_(std::make_shared<VerifiedRoutes>()) {}

SshClient::SshClient(const std::string& local_configuration, const ReadFile& read) : SshClient() {
    for (const std::string& text : {local_configuration, read("corosync.conf")}) {
        const auto configuration = parse_corosync_conf(text);
        if (!configuration) continue;
        for (const ListedNode& member : members_of(*configuration)) {
            host_keys_.try_emplace(member.name);
            members_[member.name] = member.name;
            for (const auto& [link, address] : member.addresses) members_[address] = member.name;
        }
    }
    if (host_keys_.empty()) return;
    const auto membership = nlohmann::json::parse(read(".members"), nullptr, false);
    // Before Proxmox VE 8.2, one file held the keys of all nodes.
    const std::string shared_keys = read("priv/known_hosts");
    for (auto& [name, keys] : host_keys_) {
        keys = read("nodes/" + name + "/ssh_known_hosts");
        if (keys.empty() && may_list_host(shared_keys, name)) keys = shared_keys;
        const std::string address = text_field(membership, {"nodelist", name.c_str(), "ip"});
        if (!address.empty()) members_.try_emplace(address, name);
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

Result<ProgramOutput> SshClient::probe(std::vector<Route>& routes, std::chrono::seconds limit) {
    auto first = routes.front().run({"true"}, limit, {});
    if (!lacks_host_key(first)) return first;
    for (std::size_t i = 1; i < routes.size(); ++i) {
        auto done = routes[i].run({"true"}, limit, {});
        if (lacks_host_key(done)) continue;
        std::swap(routes.front(), routes[i]);
        return done;
    }
    return first;
}

Result<ProgramOutput> SshClient::run(const std::string& host, const std::vector<std::string>& words,
                                     std::chrono::seconds limit, std::string_view input) const {
    if (const auto route = verified_->find(host)) return route->run(words, limit, input);
    const auto member = members_.find(host);
    auto routes = routes_to(member == members_.end() ? "" : member->second, host);
    if (routes.size() > 1) {
        auto probed = probe(routes, limit);
        if (!ssh_failure(probed).empty()) return probed;
        verified_->add(host, routes.front());
    }
    return routes.front().run(words, limit, input);
}

Result<ProgramOutput> SshClient::run(const ListedNode& member,
                                     const std::vector<std::string>& words,
                                     std::chrono::seconds limit, std::string_view input) const {
    Result<ProgramOutput> first = fail(Errno::NotFound, member.name + " has no address");
    for (const auto& [link, address] : member.addresses) {
        auto routes = routes_to(member.name, address);
        auto probed = probe(routes, limit);
        if (ssh_failure(probed).empty()) return routes.front().run(words, limit, input);
        if (link == member.addresses.begin()->first) first = std::move(probed);
    }
    return first;
}

std::string reason_of_ssh(const ProgramOutput& said) {
    const std::string lines = said.errors.substr(0, said.errors.find_last_not_of("\r\n") + 1);
    return lines.empty() ? "no answer" : lines.substr(lines.rfind('\n') + 1);
}

std::string ssh_failure(const Result<ProgramOutput>& done) {
    if (!done) return done.error().detail;
    return done->code == kSshFailed ? reason_of_ssh(*done) : "";
}

std::string quoted(const std::string& word) { return shell_quote(word); }

}  // namespace cfsgate::clients
