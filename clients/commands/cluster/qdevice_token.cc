// SPDX-License-Identifier: Apache-2.0
// Runs on a QNetd server, and issues a certificate as a token.
#include <stdlib.h>  // NOLINT(modernize-deprecated-headers): mkdtemp
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/formats/links.h"
#include "clients/cluster/formats/witness.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/command_process.h"
#include "clients/host/host_names.h"
#include "clients/terminal/output.h"
#include "store/base/files.h"
#include "store/base/random_secret.h"

namespace cfsgate::clients {
namespace {

/// The database of corosync-qnetd, and the names that its own scripts give to what is in there.
constexpr const char* kWitnessDatabase = "/etc/corosync/qnetd/nssdb";
constexpr const char* kAuthorityName = "QNet CA";
constexpr const char* kClusterCertificate = "Cluster Cert";
constexpr std::chrono::seconds kForKeys{60};

/// For keys on their way. Nobody else can look into it, and it goes with this object.
struct KeyFolder {
    std::string path;

    ~KeyFolder() {
        std::error_code ignored;  // it lies in memory, for root alone
        std::filesystem::remove_all(path, ignored);
    }
    std::string file(const std::string& name) const { return path + "/" + name; }
};

Result<std::string> output_of_tool(const std::vector<std::string>& words) {
    ProgramOutput done = CFSGATE_TRY(read_program(words, kForKeys));
    if (done.code == 0) return std::move(done.output);
    return fail(Errno::InputOutput,
                words[0] + ": " + (done.errors.empty() ? done.output : done.errors));
}

/// A key for the cluster, and its certificate by the witness's authority. An elliptic one: the line is half as long.
Status make_keys(const std::string& cluster, Witness& witness) {
    std::string own = "/run/cfsgate-witness-XXXXXX";
    if (::mkdtemp(own.data()) == nullptr) return fail_posix(errno, own);
    const KeyFolder folder{own};
    const std::string there = kWitnessDatabase;
    if (::access((there + "/cert9.db").c_str(), F_OK) != 0) {
        CFSGATE_TRY(output_of_tool({"corosync-qnetd-certutil", "-i"}));
    }
    const std::string noise = CFSGATE_TRY(random_secret());
    CFSGATE_TRY(write_file_atomically(folder.file("noise"), noise, 0600, Flush::No));
    const std::string request = folder.file("request");
    const std::string keys = folder.file("keys");
    for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
             {"certutil", "-N", "-d", own, "--empty-password"},
             {"certutil", "-R", "-d", own, "-s", "CN=" + cluster, "-k", "ec", "-q", "nistp256",
              "-z", folder.file("noise"), "-o", request},
             {"corosync-qnetd-certutil", "-s", "-c", request, "-n", cluster},
             {"certutil", "-A", "-d", own, "-t", "u,u,u", "-n", kClusterCertificate, "-i",
              there + "/cluster-" + cluster + ".crt"},
             {"pk12util", "-d", own, "-o", keys, "-W", "", "-n", kClusterCertificate}}) {
        CFSGATE_TRY(output_of_tool(words));
    }
    witness.keys = CFSGATE_TRY(read_small_file(keys));
    witness.authority =
        CFSGATE_TRY(output_of_tool({"certutil", "-L", "-d", there, "-n", kAuthorityName, "-r"}));
    return {};
}

/// By which others reach this host. Its name often leads to 127.0.1.1.
std::string own_address() {
    for (const std::string& address : interface_addresses()) {
        const bool is_of_link = address.find('%') != std::string::npos;
        if (!is_loopback(address) && !is_of_link) return address;
    }
    return "";
}

constexpr Option kWitnessAddress{
    .name = "address",
    .value = "ADDRESS",
    .help = "address at which the nodes reach this server (default: its first address)"};

int run_cluster_witness(const Arguments& arguments) {
    Witness witness;
    witness.cluster = arguments.operands[0];
    if (!is_name(witness.cluster, kClusterNameMax)) {
        return refuse(arguments, witness.cluster + " is not a valid cluster name");
    }
    if (::access("/usr/bin/corosync-qnetd-certutil", X_OK) != 0) {
        return refuse(arguments,
                      "corosync-qnetd is not installed; run 'apt install corosync-qnetd'", kFailed);
    }
    witness.address = own_address();
    if (arguments.has(kWitnessAddress)) {
        const auto given = read_link(arguments.text(kWitnessAddress));
        if (!given) return refuse(arguments, given.error().detail);
        witness.address = given->address;
    }
    if (witness.address.empty())
        return refuse(arguments, "cannot determine this host's address; specify it with --address");
    const auto clients =
        read_program({"corosync-qnetd-tool", "-l", "-c", witness.cluster}, kForKeys);
    const bool runs = clients && clients->code == 0;
    if (runs && clients->output.find("Node ID") != std::string::npos) {
        return refuse(arguments,
                      "a cluster named " + witness.cluster +
                          " already uses this QNetd server, which requires unique names; if it is "
                          "the same cluster, first run on a member: cfsgate cluster qdevice-remove",
                      kFailed);
    }
    const Status made = make_keys(witness.cluster, witness);
    if (!made) return refuse(arguments, made.error().detail, kFailed);
    if (arguments.json) {
        print_json({{"ok", true}, {"line", witness_text(witness)}});
        return kOk;
    }
    print_line(witness_text(witness));
    std::fprintf(stderr,
                 "Keep this token secret: anyone who has it can vote as the cluster %s. On a "
                 "member, run:\n    cfsgate cluster qdevice-setup -\n",
                 witness.cluster.c_str());
    if (!runs)
        std::fputs(
            "corosync-qnetd is not running; start it with: systemctl enable --now corosync-qnetd\n",
            stderr);
    return kOk;
}

}  // namespace

const DeclaredCommand kClusterWitnessCommand({
    .name = "cluster qdevice-token",
    .alias = "cluster witness",
    .operands = "CLUSTER",
    .summary = "Create a token for qdevice-setup",
    .description =
        "Run this on the QNetd server if the nodes cannot log in to it over SSH. It issues a "
        "certificate for CLUSTER and prints it as a token. Keep the token secret: anyone who has "
        "it can connect as that cluster.",
    .examples = {"cfsgate cluster qdevice-token lab --address 192.0.2.9"},
    .options = {kWitnessAddress},
    .run = run_cluster_witness,
    .listed = {Section::Quorum, 7},
});

}  // namespace cfsgate::clients
