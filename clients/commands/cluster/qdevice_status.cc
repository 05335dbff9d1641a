// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/formats/device_state.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

struct DeviceReport {
    std::string node;
    std::string error;        ///< why nothing is known; empty: the rest is
    bool runs = false;        ///< corosync-qdevice
    bool lacks_keys = false;  ///< for the QNetd server: the node was reinstalled
    DeviceState state;

    bool is_good() const { return error.empty() && runs && state && state->is_voting(); }
};

DeviceReport report_of(const ClusterState& state, const std::string& name,
                       const Result<std::map<std::string, DeviceState>>& seen) {
    DeviceReport report;
    report.node = name;
    const NodeState& node = state.node(name);
    if (!node.facts) {
        report.error = state.is_online(name) ? node.ssh_error : "it is offline";
    } else if (!seen) {
        report.error = seen.error().detail;
    } else {
        report.runs = node.facts->runs_qdevice;
        report.lacks_keys = !node.facts->has_qdevice_certificate;
        if (seen->contains(name)) report.state = seen->at(name);
    }
    return report;
}

json device_json(const DeviceReport& report) {
    if (!report.error.empty()) return {{"name", report.node}, {"error", report.error}};
    return {{"name", report.node},
            {"runs", report.runs},
            {"flags", flags_of(report.state)},
            {"good", report.is_good()}};
}

/// Empty: there is nothing to do, or nobody knows what.
std::string advice_for(const DeviceReport& report, const std::string& witness) {
    const std::string new_keys = "cfsgate cluster qdevice-setup " + witness;
    if (!report.error.empty() || report.is_good()) return "";
    if (report.lacks_keys) return report.node + " has no QDevice certificate: " + new_keys;
    if (!report.runs)
        return "on " + report.node +
               ": systemctl reset-failed corosync-qdevice; systemctl enable --now corosync-qdevice";
    return "check corosync-qnetd on " + witness + "; if that host was reinstalled: " + new_keys;
}

void print_reports(const ConfSection& device, const std::vector<DeviceReport>& reports) {
    const ConfSection& net = device.section("net");
    print_line("QNetd server " + net.value("host") + ", algorithm " + net.value("algorithm") +
               ", votes " + device.value("votes", "1"));
    std::vector<TableRow> rows{{"NODE", "COROSYNC-QDEVICE", "FLAGS", "MEANING"}};
    for (const DeviceReport& report : reports) {
        if (report.error.empty()) {
            rows.push_back({report.node, report.runs ? "running" : "STOPPED",
                            flags_of(report.state), describe_device(report.state)});
        } else {
            rows.push_back({report.node, "-", "-", "unknown: " + report.error});
        }
    }
    print_lines(table_lines(std::move(rows)));
    std::set<std::string> advice;
    for (const DeviceReport& report : reports) advice.insert(advice_for(report, net.value("host")));
    advice.erase("");
    for (const std::string& line : advice) print_line(line);
}

}  // namespace

Result<int> run_qdevice_status(const Arguments& arguments, Environment& environment) {
    ClusterState state = inspect_cluster(environment);
    if (!state.has_daemon()) return refuse(arguments, "the daemon does not respond", kNotReachable);
    const auto configuration = parse_corosync_conf(state.configuration.value_or(""));
    const ConfSection device =
        configuration ? configuration->section("quorum").section("device") : ConfSection();
    if (device.name.empty()) {
        return refuse(
            arguments,
            state.saved_qdevice.value_or("").empty()
                ? "the cluster has no QDevice; add one with 'cfsgate cluster qdevice-setup'"
                : "the QDevice is suspended; it returns when the number of nodes is even, or run "
                  "'cfsgate cluster qdevice-setup'",
            kFailed);
    }
    inspect_hosts(environment, state.others_online(), state);
    const auto seen = environment.local().qdevice_states();
    std::vector<DeviceReport> reports;
    bool all_good = true;
    for (const ListedNode& member : state.members()) {
        reports.push_back(report_of(state, member.name, seen));
        all_good = all_good && reports.back().is_good();
    }
    if (arguments.json) {
        json nodes = json::array();
        for (const DeviceReport& report : reports) nodes.push_back(device_json(report));
        print_json({{"ok", all_good},
                    {"witness", device.section("net").value("host")},
                    {"nodes", std::move(nodes)}});
    } else {
        print_reports(device, reports);
    }
    return all_good ? kOk : kFailed;
}

const DeclaredCommand kClusterQdeviceStatusCommand({
    .name = "cluster qdevice-status",
    .summary = "Show each member's view of the QDevice",
    .description =
        "The flags are A (corosync-qdevice responds), V (voting) and MW (master wins), prefixed "
        "with N if false. NR means that corosync-qdevice is not running.",
    .run = on_this_host<run_qdevice_status>,
    .listed = {Section::Quorum, 5},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
