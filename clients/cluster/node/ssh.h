// SPDX-License-Identifier: Apache-2.0
// Runs commands on other hosts over SSH. Only this module decides how a member is reached.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cluster/formats/configuration.h"
#include "clients/host/command_process.h"

namespace cfsgate::clients {

/// Runs commands as root, with public key authentication only.
///
/// A member is tried at the requested address first, and then at its address in `.members`, under
/// its name and at its other link addresses. A stale name or `.members` entry can lead to another
/// host, so the host found there must report the member's name.
///
/// At each address, the host key is looked up in this order:
///   1. in the cluster file system, under the node name, as Proxmox VE does;
///   2. in the known_hosts files of this host, under the address;
///   3. in the same files, under the node name.
/// The first lookup follows the host's ssh_config. Later ones never accept an unknown key. The
/// route is chosen with a command that changes nothing, so the real command is sent at most once.
///
/// Holds copies of the host keys, so it keeps working when a plan deletes them.
/// Threads: any thread may call run().
class SshClient {
public:
    /// Returns a file of the cluster file system; empty if it is missing or unreadable.
    using ReadFile = std::function<std::string(const std::string& path)>;

    /// Knows no members.
    SshClient();
    /// Knows the members in `local_configuration` (this host's corosync.conf) and those in the
    /// cluster file system. `read` is not kept.
    SshClient(const std::string& local_configuration, const ReadFile& read);

    /// `host` is a name or an address, with or without "root@", and need not be a member's.
    /// The remote shell parses
    /// `words` again, so special characters must be quoted(). The exit code is kSshFailed if the
    /// host was not reached. Errors: those of read_program().
    Result<ProgramOutput> run(const std::string& host, const std::vector<std::string>& words,
                              std::chrono::seconds limit, std::string_view input = {}) const;
    /// The same, beginning at the first address of `member`. If no route works, returns the failure
    /// of that address.
    Result<ProgramOutput> run(const ListedNode& member, const std::vector<std::string>& words,
                              std::chrono::seconds limit, std::string_view input = {}) const;

    /// Finds a route as run() does, without running a command.
    Result<ProgramOutput> probe(const ListedNode& member, std::chrono::seconds limit) const;
    /// Tries only the route that Proxmox VE uses: the address in `.members`, and the node name as
    /// the alias for the host key.
    Result<ProgramOutput> probe_like_proxmox(const ListedNode& member,
                                             std::chrono::seconds limit) const;

private:
    struct Route;
    struct Attempt;
    struct VerifiedRoutes;

    std::vector<Route> routes_to(const std::string& member, const std::string& address) const;
    /// `first`, and then the other addresses of `member` without duplicates.
    std::vector<std::string> addresses_of(const ListedNode& member, const std::string& first) const;
    /// Runs `words` over the first route to `address` that passes host key verification.
    Attempt try_address(const std::string& member, const std::string& address,
                        const std::vector<std::string>& words, std::chrono::seconds limit) const;
    Attempt find_route(const ListedNode& member, const std::string& first,
                       std::chrono::seconds limit) const;
    Result<ProgramOutput> run_at(const ListedNode& member, const std::string& first,
                                 const std::vector<std::string>& words, std::chrono::seconds limit,
                                 std::string_view input) const;

    std::map<std::string, ListedNode> members_;     ///< by name and by each address
    std::map<std::string, std::string> node_ips_;   ///< from `.members`, by node name
    std::map<std::string, std::string> host_keys_;  ///< in known_hosts format, by node name
    std::shared_ptr<VerifiedRoutes> verified_;      ///< saves a probe before each command
};

/// "n1" for "root@n1"; any other text unchanged.
std::string without_root_user(const std::string& host);

/// Quotes `word` for the remote shell.
std::string quoted(const std::string& word);

/// The exit code of ssh if it did not reach the host.
inline constexpr int kSshFailed = 255;
/// The last line that ssh printed, which is the reason for a failure.
std::string reason_of_ssh(const ProgramOutput& said);
/// Why ssh did not reach the host; empty if it did.
std::string ssh_failure(const Result<ProgramOutput>& done);

}  // namespace cfsgate::clients
