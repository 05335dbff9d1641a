// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/member_ssh.h"

#include <chrono>
#include <string>
#include <utility>

#include "clients/cluster/node/tree_files.h"
#include "clients/host/corosync_settings.h"
#include "store/base/files.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kMountReadTimeout{2};
constexpr std::chrono::seconds kStoreReadTimeout{10};

std::string local_corosync_conf(const Arguments& arguments) {
    return read_small_file(arguments.text(kCorosyncConf), limits::kFileBytesMax).value_or("");
}

std::string output_or_empty(const std::vector<std::string>& words, std::chrono::seconds limit) {
    auto done = read_program(words, limit);
    return done && done->code == 0 ? std::move(done->output) : "";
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

}  // namespace cfsgate::clients
