// SPDX-License-Identifier: Apache-2.0
// A script replaces ssh, to record calls and inject failures.
#include "clients/cluster/node/ssh.h"

#include <chrono>
#include <filesystem>
#include <map>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh_node.h"
#include "clients/cluster/plans/remove.h"
#include "store/base/files.h"
#include "tests/support/temp_directory.h"
#include "tests/unit/clients/cluster/first_in_path.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

class MemberSsh : public testing::Test {
protected:
    static constexpr std::chrono::seconds kLimit{60};
    /// Conditions for accept_if().
    static constexpr const char* kClusterKey =
        R"sh([ "$HostKeyAlias" = node2 ] && [ "$GlobalKnownHostsFile" = none ] &&
             grep -qx 'node2 ssh-rsa KEY' "$UserKnownHostsFile")sh";
    static constexpr const char* kKnownByAddress = R"([ -z "$HostKeyAlias$UserKnownHostsFile" ])";
    static constexpr const char* kKnownByName = R"([ "$HostKeyAlias$UserKnownHostsFile" = node2 ])";

    /// Installs an ssh that verifies the host key if the shell condition holds. Options are
    /// variables there, and in the command.
    void accept_if(const std::string& condition) const {
        install("ssh",
                "while [ \"$1\" = -o ]; do export \"$2\"; shift 2; done\n"
                "export target=$1; shift 2\n"
                "if " +
                    condition +
                    "; then exec sh -c \"$*\"; fi\n"
                    "echo 'Host key verification failed.' >&2; exit 255\n");
    }
    void install(const std::string& name, const std::string& script) const {
        ASSERT_TRUE(write_file_atomically(file(name), "#!/bin/sh\n" + script, 0755, Flush::No));
    }
    std::string file(const std::string& name) const { return directory_.file(name); }

    static std::string configuration() {
        return with_member(make_configuration(cluster()), second()).value();
    }
    static SshClient client(std::map<std::string, std::string> files = {}) {
        files["corosync.conf"] = configuration();
        return {"", [&](const std::string& path) { return files[path]; }};
    }
    static SshClient proxmox_client() {
        return client({{"nodes/node2/ssh_known_hosts", "node2 ssh-rsa KEY\n"},
                       {"priv/known_hosts", "node2 ssh-rsa OLD\n"},
                       {".members", R"({"nodelist": {"node2": {"ip": "10.5.0.2"}}})"}});
    }
    static std::string echo(const SshClient& ssh, const std::string& word = "ok",
                            const std::string& host = "10.0.0.2") {
        return ssh.run(host, {"echo", word}, kLimit).value().output;
    }

private:
    test::TempDirectory directory_;
    FirstInPath path_{directory_.path()};
};

TEST_F(MemberSsh, UsesTheNodesHostKeyAtEachOfItsAddresses) {
    accept_if(kClusterKey);
    for (const char* const host : {"10.0.0.2", "10.5.0.2", "node2"}) {
        EXPECT_EQ(echo(proxmox_client(), "$target", host), std::string("root@") + host + "\n");
    }
    EXPECT_EQ(echo(proxmox_client(), "$BatchMode $ServerAliveInterval"), "yes 5\n");
}

TEST_F(MemberSsh, UsesTheSharedHostKeysOfOlderClusters) {
    accept_if(kClusterKey);
    EXPECT_EQ(echo(client({{"priv/known_hosts", "node2 ssh-rsa KEY\n"}})), "ok\n");
}

TEST_F(MemberSsh, NeverAcceptsAnUnknownKeyInPlaceOfTheLocalKnownHosts) {
    accept_if("true");
    const std::string report = "x${UserKnownHostsFile:+replaced} $StrictHostKeyChecking";
    EXPECT_EQ(echo(client({{"priv/known_hosts", "|1|salt|hash ssh-rsa KEY\n"}}), report),
              "xreplaced yes\n");
    EXPECT_EQ(echo(client({{"priv/known_hosts", "node7 ssh-rsa KEY\n"}}), report), "x\n");
}

TEST_F(MemberSsh, FallsBackToLocalKnownHostsWithStrictChecking) {
    accept_if(kKnownByAddress);
    EXPECT_EQ(echo(client(), "x$StrictHostKeyChecking"), "x\n");
    EXPECT_EQ(echo(proxmox_client(), "$StrictHostKeyChecking"), "yes\n");
    accept_if(kKnownByName);
    EXPECT_EQ(echo(client(), "$StrictHostKeyChecking"), "yes\n");
}

TEST_F(MemberSsh, AppliesNoMembersKeyToAnotherHost) {
    accept_if(kClusterKey);
    EXPECT_EQ(ssh_failure(proxmox_client().run("10.0.0.9", {"true"}, kLimit)),
              "Host key verification failed.");
}

TEST_F(MemberSsh, FindsAMemberAtItsOtherAddressesAndUnderItsName) {
    install("uname", "echo NODE2.example.org\n");
    const ListedNode node{"node2", 2, 1, {{0, "10.0.0.2"}, {1, "10.1.0.2"}}};
    for (const std::string target : {"root@10.5.0.2", "root@node2", "root@10.1.0.2"}) {
        accept_if("[ $target = " + target + " ]");
        EXPECT_EQ(proxmox_client().run(node, {"echo $target"}, kLimit).value().output,
                  target + "\n");
    }
    accept_if("[ $target = root@node2 ]");
    EXPECT_EQ(echo(client(), "$target"), "root@node2\n");
}

TEST_F(MemberSsh, RunsNothingOnAnotherHostThatHasTheMembersName) {
    install("uname", "echo node1\n");
    accept_if("[ $target = root@node2 ]");
    EXPECT_EQ(ssh_failure(client().run("10.0.0.2", {"touch", file("ran")}, kLimit)),
              "Host key verification failed.");
    EXPECT_FALSE(exists(file("ran")));
}

TEST_F(MemberSsh, LooksForAnotherRouteAfterTheKnownOneFails) {
    install("uname", "echo node2\n");
    const SshClient ssh = proxmox_client();
    accept_if("true");
    EXPECT_EQ(echo(ssh, "$target"), "root@10.0.0.2\n");
    accept_if("[ $target = root@10.5.0.2 ]");
    EXPECT_EQ(echo(ssh, "$target"), "");
    EXPECT_EQ(echo(ssh, "$target"), "root@10.5.0.2\n");
}

TEST_F(MemberSsh, AcceptsAHostWithTheUserName) {
    accept_if("true");
    EXPECT_EQ(echo(SshClient(), "$target", "root@n1"), "root@n1\n");
}

TEST_F(MemberSsh, TellsProxmoxVesRouteFromTheOthers) {
    const ListedNode node{"node2", 2, 1, {{0, "10.0.0.2"}}};
    accept_if(kKnownByAddress);
    EXPECT_EQ(ssh_failure(proxmox_client().probe(node, kLimit)), "");
    EXPECT_NE(ssh_failure(proxmox_client().probe_like_proxmox(node, kLimit)), "");
    accept_if(std::string("[ $target = root@10.5.0.2 ] && ") + kClusterKey);
    EXPECT_EQ(ssh_failure(proxmox_client().probe_like_proxmox(node, kLimit)), "");
}

TEST_F(MemberSsh, NeverRepeatsACommandThatFailsLikeSsh) {
    accept_if("true");
    const Texts command{"cat >>" + file("runs") +
                        "; echo Host key verification failed. >&2; exit 255"};
    const ListedNode node{"node2", 2, 1, {{0, "10.0.0.2"}, {1, "10.1.0.2"}}};
    EXPECT_EQ(proxmox_client().run("10.0.0.2", command, kLimit, "a").value().code, kSshFailed);
    EXPECT_EQ(proxmox_client().run(node, command, kLimit, "b").value().code, kSshFailed);
    EXPECT_EQ(read_small_file(file("runs")).value(), "ab");
}

TEST_F(MemberSsh, LoadsHostKeysAtBootFromTheMountOrTheStore) {
    accept_if(kClusterKey);
    Arguments arguments;
    arguments.mount = file("tree");
    std::filesystem::create_directories(file("tree/nodes/node2"));
    ASSERT_TRUE(
        write_file_atomically(file("tree/corosync.conf"), configuration(), 0600, Flush::No));
    ASSERT_TRUE(write_file_atomically(file("tree/nodes/node2/ssh_known_hosts"),
                                      "node2 ssh-rsa KEY\n", 0600, Flush::No));
    install("cfsgate", "exit 1\n");
    const SshClient from_mount = load_member_ssh_at_boot(arguments);

    std::filesystem::rename(file("tree"), file("store"));
    install("cfsgate", "for path; do :; done; cat " + file("store") + "/$path\n");
    EXPECT_EQ(echo(load_member_ssh_at_boot(arguments)), "ok\n");
    EXPECT_EQ(echo(from_mount), "ok\n") << "the files that it read are gone";
}

TEST_F(MemberSsh, RemoveIsRefusedIfARemainingMemberIsUnreachable) {
    ClusterState host =
        member(with_member(configuration(), {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value());
    const auto problems_of_ssh = [&](ClusterState state, const Plan& made) {
        const auto facts =
            make_ssh_node(proxmox_client(), state.target("node2"))->read_file("/dev/null");
        state.nodes["node2"].ssh = facts ? Health::Up : Health::Down;
        if (!facts) state.nodes["node2"].ssh_error = facts.error().detail;
        return validate(state, made);
    };
    const Plan plan = plan_remove(host, {"node3"}, {}, kNewKey);
    accept_if("false");
    const auto found = problems_of_ssh(host, plan);
    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].text, "cannot reach node2 over SSH: Host key verification failed.");
    EXPECT_THAT(found[0].cure, testing::HasSubstr("--keep-keys"));
    EXPECT_TRUE(problems_of_ssh(host, plan_remove(host, {"node3"}, {}, std::nullopt)).empty());
    accept_if(kClusterKey);
    EXPECT_TRUE(problems_of_ssh(host, plan).empty());
}

}  // namespace
}  // namespace cfsgate::clients
