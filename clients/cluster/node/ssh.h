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
#include "clients/command_process.h"

namespace cfsgate::clients {

/// Runs commands as root, with public key authentication only.
///
/// A member's host key is looked up in this order:
///   1. in the cluster file system, under the node name, as Proxmox VE does;
///   2. in the known_hosts files of this host, under the address;
///   3. in the same files, under the node name.
/// The first lookup follows the host's ssh_config. Later ones never accept an unknown key. The
/// lookup and the address are chosen by running `true`, so a command is sent at most once.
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

    /// `host` is a name or an address, and need not belong to a member. The remote shell parses
    /// `words` again, so special characters must be quoted(). The exit code is kSshFailed if the
    /// host was not reached. Errors: those of read_program().
    Result<ProgramOutput> run(const std::string& host, const std::vector<std::string>& words,
                              std::chrono::seconds limit, std::string_view input = {}) const;
    /// The same at the first reachable address of `member`. If there is none, returns the failure
    /// of the first address.
    Result<ProgramOutput> run(const ListedNode& member, const std::vector<std::string>& words,
                              std::chrono::seconds limit, std::string_view input = {}) const;

private:
    struct Route;
    struct VerifiedRoutes;

    std::vector<Route> routes_to(const std::string& member, const std::string& address) const;
    /// Moves the first route that passes host key verification to the front.
    static Result<ProgramOutput> probe(std::vector<Route>& routes, std::chrono::seconds limit);

    std::map<std::string, std::string> members_;    ///< node names, by name and by address
    std::map<std::string, std::string> host_keys_;  ///< in known_hosts format, by node name
    std::shared_ptr<VerifiedRoutes> verified_;      ///< saves a probe before each command
};

/// For a shell it is one word, whatever is in it.
std::string quoted(const std::string& word);

/// The exit code of ssh itself, where it has not reached the host.
inline constexpr int kSshFailed = 255;
/// The last line of ssh: the reason, where it has not reached the host.
std::string reason_of_ssh(const ProgramOutput& said);
/// Why ssh did not reach the host; empty if it did.
std::string ssh_failure(const Result<ProgramOutput>& done);

}  // namespace cfsgate::clients
