// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/ssh_access.h"

#include <pwd.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <future>
#include <system_error>

#include "clients/cluster/formats/ssh_keys.h"
#include "clients/host/command_process.h"
#include "store/base/default_paths.h"
#include "store/base/files.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kLoginTestTimeout{12};

Status ensure_root_key() {
    const std::string directory = root_ssh_directory();
    for (const char* const name : {"id_rsa", "id_ecdsa", "id_ed25519"}) {
        if (exists(directory + "/" + name)) return {};
    }
    // Proxmox VE distributes only id_rsa. Without -f, ssh-keygen would prompt for the path.
    std::error_code error;
    if (std::filesystem::create_directory(directory, error)) {
        std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
    }
    if (error) return fail_posix(error.value(), "cannot create " + directory);
    constexpr std::chrono::seconds kKeygenTimeout{120};
    const ProgramOutput made = CFSGATE_TRY(read_program(
        {"ssh-keygen", "-q", "-t", "rsa", "-b", "4096", "-N", "", "-f", directory + "/id_rsa"},
        kKeygenTimeout));
    if (made.code == 0) return {};
    return fail(Errno::InputOutput, "cannot generate root's SSH key: " + reason_of_ssh(made));
}

}  // namespace

std::string root_ssh_directory() {
    constexpr std::size_t kEntryBytes = 4096;
    std::array<char, kEntryBytes> strings{};
    passwd entry{};
    passwd* found = nullptr;
    const bool known =
        ::getpwuid_r(0, &entry, strings.data(), strings.size(), &found) == 0 && found != nullptr;
    return std::string(known ? entry.pw_dir : "/root") + "/.ssh";
}

bool shares_authorized_keys() {
    std::error_code not_a_link;
    return std::filesystem::read_symlink(root_ssh_directory() + "/authorized_keys", not_a_link) ==
           std::string(default_paths::kMountPoint) + "/" + kSharedAuthorizedKeys;
}

RootSsh read_root_ssh() {
    constexpr std::size_t kKeyFileBytesMax = std::size_t{1} << 20U;
    const auto read = [](const std::string& path) {
        return read_small_file(path, kKeyFileBytesMax).value_or("");
    };
    const std::string directory = root_ssh_directory();
    RootSsh ssh;
    ssh.uses_shared_file = shares_authorized_keys();
    if (!ssh.uses_shared_file) ssh.authorized_keys = read(directory + "/authorized_keys");
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        // A public key without its private key belongs to another host or to a person.
        const std::filesystem::path& file = entry->path();
        if (file.extension() != ".pub" || !cfsgate::exists(file.parent_path() / file.stem()))
            continue;
        ssh.public_keys = with_ssh_keys(ssh.public_keys, read(file));
    }
    return ssh;
}

Status copy_ssh_key(const SshClient& ssh, const std::string& host) {
    const auto login_failure = [&] {
        return ssh_failure(ssh.run(host, {"true"}, kLoginTestTimeout));
    };
    if (login_failure().empty()) return {};
    CFSGATE_TRY(ensure_root_key());
    const std::string target = "root@" + without_root_user(host);
    // ssh prompts on the terminal, not on its standard input.
    const int code = CFSGATE_TRY(feed_program({"ssh-copy-id", target}, ""));
    const std::string failure = login_failure();
    if (code == 0 && failure.empty()) return {};
    return fail(Errno::NoAccess, "cannot copy root's SSH key to " + host + ": " +
                                     (failure.empty() ? "ssh-copy-id failed" : failure) +
                                     "; check that 'ssh " + target + "' works");
}

std::vector<MemberSshCheck> check_member_ssh(const SshClient& ssh,
                                             const std::vector<ListedNode>& members) {
    const bool is_proxmox = shares_authorized_keys();
    const auto check = [&](const ListedNode& member) {
        MemberSshCheck result{.node = member.name, .error = "", .next_step = ""};
        result.error = ssh_failure(is_proxmox ? ssh.probe_like_proxmox(member, kLoginTestTimeout)
                                              : ssh.probe(member, kLoginTestTimeout));
        if (result.error.empty()) return result;
        result.next_step = is_proxmox && !is_ssh_unreachable(result.error)
                               ? "run here and on " + member.name + ": `pvecm updatecerts`"
                               : ssh_remedy(member.name, result.error);
        return result;
    };
    std::vector<std::future<MemberSshCheck>> running;
    running.reserve(members.size());
    for (const ListedNode& member : members) {
        running.push_back(std::async(std::launch::async, check, member));
    }
    std::vector<MemberSshCheck> results;
    results.reserve(running.size());
    for (auto& one : running) results.push_back(one.get());
    return results;
}

Result<SshKeyRecords> read_ssh_key_records(const TreeFiles& tree, const ClusterState& state,
                                           std::vector<std::string> nodes) {
    for (const ListedNode& member : state.members()) nodes.push_back(member.name);
    SshKeyRecords records;
    records.shared_authorized_keys = CFSGATE_TRY(tree.read(kSharedAuthorizedKeys));
    for (const std::string& node : nodes) {
        records.root_keys[node] = CFSGATE_TRY(tree.read(root_keys_file(node)));
    }
    return records;
}

}  // namespace cfsgate::clients
