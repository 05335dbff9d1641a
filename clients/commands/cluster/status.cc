// SPDX-License-Identifier: Apache-2.0
// The cluster as corosync has it, in the lines that `pvecm status` prints.
#include "clients/commands/cluster/status.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"
#include "store/base/files.h"
#include "store/base/process.h"
#include "store/model/corosync_conf.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

void print_value(const char* label, const std::string& value) {
    std::printf("%-17s %s\n", label, printable(value).c_str());
}

void print_totem(const ConfSection& totem) {
    std::puts("Cluster information\n-------------------");
    print_value("Name:", totem.value("cluster_name", "UNKNOWN"));
    print_value("Config Version:", totem.value("config_version", "-1"));
    print_value("Transport:", totem.value("transport", "knet"));
    print_value("Secure auth:", totem.value("secauth", "off"));
    std::puts("");
}

int run_cluster_status(const Arguments& arguments) {
    if (arguments.json) {
        const StatusAnswer answer = ask_status(arguments.control);
        if (!answer.status) return report(answer.error);
        print_json(
            {{"ok", true}, {"cluster", field(answer.document, {responses::Status::kCluster})}});
        return kOk;
    }
    const auto configuration = read_cluster_configuration(arguments);
    if (!configuration) return refuse(arguments, "this node is not part of a cluster", kFailed);
    return refuse(arguments, exec_cluster_status(*configuration).detail, kFailed);
}

}  // namespace

std::optional<std::string> read_cluster_configuration(const Arguments& arguments) {
    const std::string path =
        arguments.has(kCorosyncConf) ? arguments.text(kCorosyncConf) : default_paths::kCorosyncConf;
    if (path == default_paths::kCorosyncConf) {
        const Answer answer = ask(arguments.control, requests::Get{std::string(kCorosyncConfFile)});
        if (answer.error.name == "NotFound") return {};
        if (answer.response) {
            if (auto text = decode_base64(text_field(*answer.response, {"data"}))) return *text;
        }
    }
    auto text = read_small_file(path, limits::kFileBytesMax);
    if (!text || is_example(*text)) return {};
    return std::move(*text);
}

Error exec_quorumtool(std::vector<std::string> options) {
    const std::string program = "corosync-quorumtool";
    options.insert(options.begin(), program);
    const std::vector<char*> words = pointers_to(options);
    std::fflush(stdout);
    ::execvp(program.c_str(), words.data());
    // The PATH of cron jobs and monitoring agents often lacks /usr/sbin.
    if (errno == ENOENT) ::execv(("/usr/sbin/" + program).c_str(), words.data());
    return fail_posix(errno, "cannot run " + program).value();
}

Error exec_cluster_status(const std::string& configuration) {
    // corosync may still run with an earlier version, and its quorum is what the caller asked for.
    if (const auto parsed = parse_corosync_conf(configuration)) {
        print_totem(parsed->section("totem"));
    } else {
        std::fprintf(stderr, "cannot parse corosync.conf: %s\n",
                     printable(parsed.error().detail).c_str());
    }
    return exec_quorumtool({"-siH"});
}

const DeclaredCommand kClusterStatusCommand({
    .name = "cluster status",
    .summary = "Show corosync's quorum and membership",
    .description =
        "Uses the format of \"pvecm status\". Exits with 0 if this node is quorate, and with 2 if "
        "it is not.",
    .options = {kCorosyncConf},
    .run = run_cluster_status,
    .listed = {Section::ClusterStatus, 1},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
