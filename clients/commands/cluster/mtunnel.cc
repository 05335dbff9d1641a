// SPDX-License-Identifier: Apache-2.0
// The far end of a migration: the management stack calls it by ssh, under the name `pvecm`.
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <iostream>
#include <memory>

#include "clients/cluster/node/tree_files.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/host_names.h"
#include "clients/instance/control_client.h"
#include "clients/instance/status_client.h"
#include "store/base/process.h"
#include "store/base/unique_fd.h"
#include "store/pve/datacenter.h"

namespace cfsgate::clients {
namespace {

constexpr Option kAskAddress{.name = "get_migration_ip",
                             .help = "print this node's address in the migration network"};
constexpr Option kNetwork{.name = "migration_network",
                          .value = "CIDR",
                          .help = "migration network (default: from datacenter.cfg)"};
constexpr Option kRunCommand{.name = "run-command",
                             .help =
                                 "print an address and port, then run COMMAND with the connection "
                                 "as its standard input and output"};

constexpr unsigned kFirstPort = 60000;
constexpr unsigned kPorts = 50;
constexpr int kForConnectionMs = 30'000;

bool has_quorum(const Arguments& arguments) {
    const auto status = ask_status(arguments.control).status;
    return status && (!status->cluster || status->cluster->quorate);
}

/// Empty where no network is set.
Result<std::string> migration_address(const Arguments& arguments) {
    std::string network = arguments.text(kNetwork);
    if (network.empty()) {
        const std::string text = CFSGATE_TRY(TreeFiles(arguments.control).read("datacenter.cfg"));
        network = pve::datacenter_setting(text, "migration", "network");
    }
    if (network.empty()) return std::string();
    return address_in(network, interface_addresses());
}

Result<UniqueFd> listen_at(const std::string& address, unsigned port) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    const int error = ::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found);
    if (error != 0)
        return fail(Errno::Invalid,
                    "invalid migration address '" + address + "': " + ::gai_strerror(error));
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, &::freeaddrinfo);
    UniqueFd socket(::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int yes = 1;
    const bool listens =
        socket.valid() &&
        ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
        ::bind(socket.get(), found->ai_addr, found->ai_addrlen) == 0 &&
        ::listen(socket.get(), 1) == 0;
    if (listens) return socket;
    return fail_posix(errno, "cannot listen on " + address + " port " + std::to_string(port));
}

/// Says where to connect, and waits for one who does.
Result<UniqueFd> await_connection(const std::string& address) {
    unsigned port = kFirstPort;
    auto listening = listen_at(address, port);
    while (!listening && ++port < kFirstPort + kPorts) listening = listen_at(address, port);
    if (!listening) return listening;
    std::printf("%s\n%u\n", address.c_str(), port);
    std::fflush(stdout);
    pollfd wanted{listening->get(), POLLIN, 0};
    if (::poll(&wanted, 1, kForConnectionMs) != 1) {
        return fail(Errno::TimedOut,
                    "timed out after 30 s waiting for the migration source to connect");
    }
    UniqueFd connection(::accept4(listening->get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!connection.valid()) return fail_posix(errno, "cannot accept the migration connection");
    return connection;
}

/// Returns only if it fails.
Error run_with_connection(const Arguments& arguments) {
    auto address = migration_address(arguments);
    if (!address) return address.error();
    if (address->empty()) {
        const auto own = resolve(host_name());
        for (const std::string& one : own.value_or(std::vector<std::string>())) {
            if (address->empty() && !is_loopback(one)) *address = one;
        }
    }
    const auto connection = await_connection(*address);
    if (!connection) return connection.error();
    ::dup2(connection->get(), STDIN_FILENO);
    ::dup2(connection->get(), STDOUT_FILENO);
    std::vector<std::string> words = arguments.operands;
    ::execvp(words[0].c_str(), pointers_to(words).data());
    return fail_posix(errno, "cannot run " + arguments.operands[0]).value();
}

int run_cluster_mtunnel(const Arguments& arguments) {
    if (!has_quorum(arguments)) {
        std::puts("no quorum");
        return kOk;
    }
    if (arguments.has(kRunCommand)) {
        if (arguments.has(kAskAddress) || arguments.operands.empty()) {
            return refuse(
                arguments,
                "--run-command requires a command and cannot be combined with --get_migration_ip");
        }
        return refuse(arguments, run_with_connection(arguments).detail, kFailed);
    }
    if (arguments.has(kAskAddress)) {
        const auto address = migration_address(arguments);
        if (!address) return refuse(arguments, address.error().detail, kFailed);
        std::puts(address->empty() ? "no ip" : ("ip: '" + *address + "'").c_str());
        return kOk;
    }
    std::puts("tunnel online");
    std::fflush(stdout);
    for (std::string line; std::getline(std::cin, line) && line != "quit";) continue;
    return kOk;
}

}  // namespace

const DeclaredCommand kClusterMtunnelCommand({
    .name = "cluster mtunnel",
    .operands = "[COMMAND...]",
    .summary = "Provide the receiving end of a guest migration",
    .description = "Proxmox VE runs this as \"pvecm mtunnel\".",
    .options = {kAskAddress, kNetwork, kRunCommand},
    .run = run_cluster_mtunnel,
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
