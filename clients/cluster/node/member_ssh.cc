// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/member_ssh.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <string>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/node/tree_files.h"
#include "clients/corosync_settings.h"
#include "store/base/files.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kMountReadTimeout{2};
constexpr std::chrono::seconds kStoreReadTimeout{10};
constexpr std::chrono::seconds kSshCheckTimeout{30};

std::string local_corosync_conf(const Arguments& arguments) {
    return read_small_file(arguments.text(kCorosyncConf), limits::kFileBytesMax).value_or("");
}

std::string output_or_empty(const std::vector<std::string>& words, std::chrono::seconds limit) {
    auto done = read_program(words, limit);
    return done && done->code == 0 ? std::move(done->output) : "";
}

bool has_step_on(const Plan& plan, const std::string& address) {
    return std::any_of(plan.steps.begin(), plan.steps.end(), [&](const Step& step) {
        const auto* const run = std::get_if<RunOn>(&step.action);
        const auto* const send = std::get_if<Send>(&step.action);
        return (run != nullptr && run->host == address) ||
               (send != nullptr && send->host == address);
    });
}

Problem unreachable_member(const std::string& name, const std::string& failure, const Plan& plan) {
    std::string cure = "run 'ssh-copy-id root@" + name + "' here; on Proxmox VE, run 'pvecm " +
                       "updatecerts' here and on " + name;
    if (!plan.without_ssh.empty()) cure += "; or " + plan.without_ssh;
    return {"ssh", "cannot reach " + name + " over SSH: " + failure, cure};
}

}  // namespace

SshClient load_member_ssh(const Arguments& arguments) {
    return load_member_ssh(arguments, local_corosync_conf(arguments));
}

SshClient load_member_ssh(const Arguments& arguments, const std::string& configuration) {
    const TreeFiles tree(arguments.control);
    return {configuration, [&](const std::string& path) { return tree.read(path).value_or(""); }};
}

SshClient load_member_ssh_at_boot(const Arguments& arguments) {
    const SshClient::ReadFile from_mount = [&](const std::string& path) {
        return output_or_empty({"cat", arguments.mount + "/" + path}, kMountReadTimeout);
    };
    const SshClient::ReadFile from_store = [&](const std::string& path) {
        return output_or_empty(
            {"cfsgate", "cat", "--control", arguments.control, "--state", arguments.state, path},
            kStoreReadTimeout);
    };
    const std::string local = local_corosync_conf(arguments);
    for (const SshClient::ReadFile& read : {from_mount, from_store}) {
        if (!read("corosync.conf").empty()) return {local, read};
    }
    return {local, [](const std::string&) { return std::string(); }};
}

std::vector<Problem> problems_of_ssh(const Host& host, const Plan& plan) {
    const auto check = [&host](const std::string& address) {
        return ssh_failure(host.ssh.run(address, {"true"}, kSshCheckTimeout));
    };
    std::vector<std::pair<std::string, std::future<std::string>>> checks;
    for (const auto& [name, address] : others_online(host)) {
        if (!has_step_on(plan, address)) continue;
        checks.emplace_back(name, std::async(std::launch::async, check, address));
    }
    std::vector<Problem> problems;
    for (auto& [name, result] : checks) {
        const std::string failure = result.get();
        if (!failure.empty()) problems.push_back(unreachable_member(name, failure, plan));
    }
    return problems;
}

}  // namespace cfsgate::clients
