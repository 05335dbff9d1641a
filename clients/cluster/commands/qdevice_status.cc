// SPDX-License-Identifier: Apache-2.0
// What the quorum device does for each member. corosync-qdevice has to run on all of them: to the others, one without
// it counts as a side without the device's vote.
#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/device_state.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/node/ssh.h"
#include "clients/command_process.h"
#include "clients/commands.h"
#include "clients/status_client.h"
#include "clients/text/output.h"
#include "clients/text/table.h"

namespace cfsgate::clients {

std::string flags_of(const DeviceState& state) {
    if (!state) return "NR";
    return std::string(state->alive ? "A" : "NA") + (state->casts_vote ? ",V" : ",NV") +
           (state->master_wins ? ",MW" : ",NMW");
}

std::string describe_device(const DeviceState& state) {
    if (!state) return "not registered: corosync-qdevice does not run, or begins just now";
    std::string text = state->alive ? "alive" : "not alive: the witness is not reached";
    text += state->casts_vote ? ", votes for this node" : ", does not vote for this node";
    return text + (state->master_wins ? ", and its side wins with any number of nodes" : "");
}

namespace {

using nlohmann::json;

constexpr std::chrono::seconds kForDeviceAnswer{30};

struct DeviceReport {
    std::string node;
    std::string error;        ///< why nothing is known; empty: the rest is
    bool runs = false;        ///< corosync-qdevice
    bool lacks_keys = false;  ///< for the witness: the node was installed anew
    DeviceState state;

    bool is_good() const { return error.empty() && runs && state && state->is_voting(); }
};

Result<ProgramOutput> run_on_member(const Host& host, const ListedNode& member,
                                    const std::vector<std::string>& words) {
    if (member.name == host.name) return read_program(words, kForDeviceAnswer);
    return host.ssh.run(address_of(member), words, kForDeviceAnswer);
}

/// Asked on the member itself; nothing if it cannot be asked.
std::optional<int> exit_code_on(const Host& host, const ListedNode& member,
                                const std::vector<std::string>& words) {
    const auto done = run_on_member(host, member, words);
    return done ? std::optional(done->code) : std::nullopt;
}

DeviceReport report_of(const Arguments& arguments, const Host& host, const ListedNode& member) {
    DeviceReport report;
    report.node = member.name;
    if (!is_online(host, member.name)) {
        report.error = "it is not there";
        return report;
    }
    std::vector<std::string> status{"cfsgate", "status", "--json"};
    if (member.name == host.name) status.insert(status.end(), {"--control", arguments.control});
    const auto said = run_on_member(host, member, status);
    if (!said || said->code != 0) {
        report.error = said ? printable(said->errors) : said.error().detail;
        return report;
    }
    report.runs =
        exit_code_on(host, member, {"systemctl", "--quiet", "is-active", "corosync-qdevice"}) == 0;
    report.lacks_keys = exit_code_on(host, member, {"test", "-e", kDeviceKeys}) == 1;
    if (const auto parsed = parse_status(said->output)) report.state = parsed->qdevice();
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
    if (report.lacks_keys) return report.node + " has no keys for the witness: " + new_keys;
    if (!report.runs) return "on " + report.node + ": systemctl enable --now corosync-qdevice";
    return "if the witness runs, and was installed anew: " + new_keys;
}

void print_reports(const ConfSection& device, const std::vector<DeviceReport>& reports) {
    const ConfSection& net = device.section("net");
    print_line("Witness " + net.value("host") + ", algorithm " + net.value("algorithm") +
               ", votes " + device.value("votes", "1"));
    std::vector<TableRow> rows{{"NODE", "COROSYNC-QDEVICE", "FLAGS", "MEANING"}};
    for (const DeviceReport& report : reports) {
        if (report.error.empty()) {
            rows.push_back({report.node, report.runs ? "runs" : "STOPPED", flags_of(report.state),
                            describe_device(report.state)});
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

int run_qdevice_status(const Arguments& arguments) {
    const Machine machine(arguments);
    const Host host = machine.look();
    if (!host.daemon) return refuse(arguments, "the daemon does not answer", kNotReachable);
    const auto configuration = parse_corosync_conf(host.tree.value_or(""));
    const ConfSection device =
        configuration ? configuration->section("quorum").section("device") : ConfSection();
    if (device.name.empty()) {
        return refuse(arguments, "there is no quorum device; cfsgate cluster qdevice-setup",
                      kFailed);
    }
    std::vector<DeviceReport> reports;
    bool all_good = true;
    for (const ListedNode& member : members_of(host)) {
        reports.push_back(report_of(arguments, host, member));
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

}  // namespace

const Command kClusterQdeviceStatusCommand{
    .name = "cluster qdevice-status",
    .summary = "Show each member's view of the QDevice",
    .description =
        "The flags are A (server reachable), V (voting) and MW (master wins), prefixed with N if "
        "false. NR means that corosync-qdevice is not running.",
    .run = run_qdevice_status,
};

}  // namespace cfsgate::clients
