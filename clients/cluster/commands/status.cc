// SPDX-License-Identifier: Apache-2.0
// The cluster as corosync has it, in the lines that `pvecm status` prints.
#include <unistd.h>

#include <cstdio>

#include "clients/cluster/executor/run.h"
#include "clients/commands.h"
#include "clients/status_client.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"
#include "store/base/files.h"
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
    const std::string corosync_conf = arguments.text(kCorosyncConf);
    const auto text = read_small_file(corosync_conf, limits::kFileBytesMax);
    if (!text) {
        return refuse(arguments, text.error().detail + "; is this node in a cluster?", kFailed);
    }
    const auto parsed = parse_corosync_conf(*text);
    if (!parsed) {
        return refuse(arguments, corosync_conf + " " + parsed.error().detail, kFailed);
    }
    print_totem(parsed->section("totem"));
    std::fflush(stdout);
    ::execlp("corosync-quorumtool", "corosync-quorumtool", "-siH", nullptr);
    return refuse(arguments, "corosync-quorumtool cannot be run", kFailed);
}

}  // namespace

const Command kClusterStatusCommand{
    .name = "cluster status",
    .summary = "Show corosync's quorum and membership",
    .description =
        "Uses the format of \"pvecm status\". Exits with 0 if this node is quorate, and with 2 if "
        "it is not.",
    .options = {kCorosyncConf},
    .run = run_cluster_status,
};

}  // namespace cfsgate::clients
