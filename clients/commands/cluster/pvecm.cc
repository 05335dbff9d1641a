// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/pvecm.h"

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <thread>
#include <variant>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh_access.h"
#include "clients/commands/cluster/pvecm_arguments.h"
#include "clients/commands/cluster/status.h"
#include "clients/commands/command_table.h"
#include "clients/instance/selection.h"
#include "clients/instance/status_client.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"

namespace cfsgate::clients {
namespace {

/// Perl's die() exits with errno if that is set, and otherwise with 255.
constexpr int kPvecmFailed = 255;
constexpr int kPvecmNoCluster = 2;
/// Less than the 90 s for which systemd lets pveproxy's ExecStartPre run.
constexpr std::chrono::seconds kPvecmQuorumTimeout{80};

int pvecm_error(const std::string& text, int code = kPvecmFailed) {
    std::fputs(text.c_str(), stderr);
    return code;
}

int pvecm_print(const std::string& text) {
    std::fputs(text.c_str(), stdout);
    return kOk;
}

/// `status`, `nodes` and `expected` have the output and exit code of corosync-quorumtool.
int run_pvecm_quorumtool(const PvecmCall& call, const Arguments& arguments) {
    const std::string& name = call.command->name;
    if (name == "expected" && parse_number<std::uint32_t>(call.operands[0]).value_or(0) == 0) {
        return pvecm_error(
            "400 Parameter verification failed.\nexpected: must be an integer of at least 1\n" +
            pvecm_synopsis(*call.command) + "\n");
    }
    const auto configuration = read_cluster_configuration(arguments);
    if (!configuration) {
        return pvecm_error("Error: Corosync config '" + arguments.mount +
                               "/corosync.conf' does not exist - is this node part of a cluster?\n",
                           kPvecmNoCluster);
    }
    const Error failure = name == "status"  ? exec_cluster_status(*configuration)
                          : name == "nodes" ? exec_quorumtool({"-l"})
                                            : exec_quorumtool({"-e", call.operands[0]});
    return pvecm_error(failure.detail + "\n");
}

bool pvecm_await_quorum(const Arguments& arguments, bool silent) {
    const auto deadline = std::chrono::steady_clock::now() + kPvecmQuorumTimeout;
    for (bool announced = silent;; announced = true) {
        const auto status = ask_status(arguments.control).status;
        if (status && status->quorate && (!status->cluster || status->cluster->is_in_sync())) {
            return true;
        }
        if (std::chrono::steady_clock::now() > deadline) return false;
        if (!announced) {
            std::puts("waiting for the cluster file system to start and gain quorum...");
            std::fflush(stdout);
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
}

/// False for tokens and join information, and for "-", which reads them from standard input.
bool is_pvecm_host(const std::string& operand) {
    constexpr std::size_t kHostBytesMax = 253;
    return operand != "-" && operand.size() <= kHostBytesMax && !is_invitation(operand);
}

int run_pvecm_target(const PvecmCall& call, const Command& target, const Arguments& arguments) {
    const std::string& name = call.command->name;
    const bool is_dry_run = arguments.has(kDryRun);
    if (name == "status" || (name == "nodes" && !call.has_cfsgate_switch("--ask")) ||
        (name == "expected" && !is_dry_run)) {
        return run_pvecm_quorumtool(call, arguments);
    }
    if (name == "updatecerts" && !is_dry_run) {
        const bool silent = call.is_set("silent");
        if (!pvecm_await_quorum(arguments, silent)) {
            return pvecm_error(
                "cannot update the certificates: timed out waiting for quorum; see 'cfsgate "
                "status'\n",
                silent ? kOk : kPvecmFailed);
        }
        if (silent && std::freopen("/dev/null", "w", stdout) == nullptr) {
            return pvecm_error("cannot open /dev/null\n");
        }
    }
    const bool uses_ssh = (name == "add" && call.is_set("use_ssh")) || name == "qdevice setup";
    if (uses_ssh && !is_dry_run && is_pvecm_host(call.operands[0])) {
        const Status copied = copy_ssh_key(load_member_ssh(arguments), call.operands[0]);
        if (!copied) return pvecm_error(printable(copied.error().detail) + "\n");
    }
    return run_command(target, arguments) == kOk ? kOk : kPvecmFailed;
}

}  // namespace

int run_pvecm(const std::vector<std::string>& words) {
    const auto call = parse_pvecm(words);
    if (!call) return pvecm_error(call.error().detail);
    const PvecmCommand& command = *call->command;
    if (call->has_cfsgate_switch("--help")) return pvecm_print(pvecm_description(command));
    if (command.name == "apiver") return pvecm_print("1\n");
    if (command.name == "help") {
        const auto text = pvecm_help(*call);
        return text ? pvecm_print(*text) : pvecm_error(text.error().detail);
    }
    const Command& target = *find_command(command.target);
    const std::vector<std::string> translated = to_cfsgate_words(*call);
    auto parsed = parse_arguments(target, {translated.begin() + 2, translated.end()});
    if (const auto* exit = std::get_if<EarlyExit>(&parsed)) {
        return pvecm_error("400 Parameter verification failed.\n" + printable(exit->error) + "\n" +
                           pvecm_synopsis(command) + "\n");
    }
    auto& arguments = std::get<Arguments>(parsed);
    if (const auto refusal = select_instance(target, arguments).refusal) {
        return arguments.json ? report(*refusal) : pvecm_error(printable(refusal->text) + "\n");
    }
    // Proxmox VE has no --json, so a caller that passes it expects cfsgate's exit codes.
    return arguments.json ? run_command(target, arguments)
                          : run_pvecm_target(*call, target, arguments);
}

}  // namespace cfsgate::clients
