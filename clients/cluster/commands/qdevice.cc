// SPDX-License-Identifier: Apache-2.0
// A quorum device: a host outside of the cluster whose vote says which side goes on. With TLS, as the original sets
// it up.
#include <algorithm>
#include <chrono>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/links.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/plans/plans.h"
#include "clients/command_process.h"
#include "clients/commands.h"
#include "clients/pasted_token.h"

namespace cfsgate::clients {
namespace {

/// One that runs still has the keys from before.
constexpr const char* kStart =
    "systemctl restart corosync-qdevice && systemctl enable corosync-qdevice";
constexpr const char* kStop = "systemctl stop corosync-qdevice; systemctl disable corosync-qdevice";
const std::string kForget = std::string(kStop) + "; rm -rf /etc/corosync/qdevice";
constexpr const char* kWitnessKeys = "/etc/corosync/qnetd/nssdb";

std::vector<std::string> shell(const std::string& command) { return {"sh", "-c", command}; }

/// Steps on the members that are there, and on the witness.
class DevicePlan {
public:
    DevicePlan(const Host& host, const std::string& witness) : witness_(witness) {
        for (const auto& [name, address] : others_online(host)) others_.push_back(address);
    }

    void here(const std::string& command) { steps.push_back({Run{shell(command)}, {}, true}); }
    void on_witness(const std::string& command) {
        steps.push_back({RunOn{witness_, {command}}, {}, true});
    }
    /// Here last: then it is done everywhere where it is done here.
    void everywhere(const std::string& command) {
        on_others(command);
        here(command);
    }
    /// So that a device that never votes goes again. With all nodes there its vote is not needed.
    void everywhere(const std::string& command, const std::string& undo) {
        for (const std::string& other : others_)
            steps.push_back({RunOn{other, {command}}, {RunOn{other, {undo}}}});
        steps.push_back({Run{shell(command)}, {Run{shell(undo)}}});
    }
    void to_others(const std::string& file) {
        for (const std::string& other : others_)
            steps.push_back({Send{other, file, file}, {}, true});
    }
    void on_others(const std::string& command) {
        for (const std::string& other : others_)
            steps.push_back({RunOn{other, {command}}, {}, true});
    }

    const std::vector<std::string>& others() const { return others_; }

    std::vector<Step> steps;

private:
    const std::string witness_;
    std::vector<std::string> others_;
};

std::vector<Problem> problems_of_absent(const Host& host) {
    std::vector<Problem> problems;
    for (const ListedNode& member : members_of(host)) {
        if (is_online(host, member.name)) continue;
        problems.push_back({"", member.name + " is not there, and each node has to know the device",
                            "start it first"});
    }
    return problems;
}

std::string witness_of(const std::string& text) {
    const auto parsed = parse_corosync_conf(text);
    if (!parsed) return "";
    return parsed->section("quorum").section("device").section("net").value("host");
}

/// New ones for all members and the witness, whatever they have: one of them may have been installed anew.
std::vector<Step> steps_to_device_keys(const Host& host, const std::string& witness) {
    const std::string cluster = cluster_name_of(*host.tree).value_or("");
    const std::string name = quoted(cluster);
    const std::string authority = "/etc/corosync/qnetd-cacert.crt";
    const std::string own = kDeviceKeys;
    const std::string request = own + "/qdevice-net-node.crq";
    const std::string signed_one = own + "/cluster-" + cluster + ".crt";
    const std::string for_others = own + "/qdevice-net-node.p12";
    const std::string there = kWitnessKeys;
    DevicePlan device(host, witness);
    device.on_witness("test -e " + there + "/cert9.db || corosync-qnetd-certutil -i");
    device.steps.push_back({Fetch{witness, there + "/qnetd-cacert.crt", authority}, {}, true});
    device.to_others(authority);
    device.everywhere("rm -rf " + own + " && corosync-qdevice-net-certutil -i -c " + authority);
    device.here("corosync-qdevice-net-certutil -r -n " + name);
    const std::string sent = "/run/cfsgate-qdevice.crq";
    device.steps.push_back({Send{witness, request, sent}, {}, true});
    device.on_witness("corosync-qnetd-certutil -s -c " + sent + " -n " + name);
    device.steps.push_back(
        {Fetch{witness, there + "/cluster-" + cluster + ".crt", signed_one}, {}, true});
    device.here("corosync-qdevice-net-certutil -M -c " + quoted(signed_one));
    device.to_others(for_others);
    device.on_others("corosync-qdevice-net-certutil -m -c " + for_others);
    return std::move(device.steps);
}

/// corosync.conf with the device; nothing if that cannot be.
std::optional<std::string> add_device(const Host& host, const std::string& witness, Plan& plan) {
    const auto members = members_of(host);
    // With an odd number the device has as many votes as all nodes but one: then a single node is enough.
    const bool is_even = members.size() % 2 == 0;
    if (!is_even) {
        plan.problems.push_back(
            {"odd",
             "with an odd number of nodes the device gets so many votes that the cluster "
             "stops without it, if one node is away too",
             "leave it out: an odd number of nodes needs none"});
    }
    const auto votes = static_cast<std::uint32_t>(is_even ? 1 : members.size() - 1);
    const auto text = with_device(*host.tree, {witness, is_even ? "ffsplit" : "lms", votes});
    if (!text) {
        plan.problems.push_back({"", text.error().detail, "cfsgate cluster qdevice-remove"});
        return {};
    }
    for (const std::string& reason : impossible_changes(*host.tree, *text)) {
        plan.problems.push_back({"", reason, "cfsgate cluster edit"});
    }
    const bool has_one_each = std::all_of(members.begin(), members.end(),
                                          [](const ListedNode& one) { return one.votes == 1; });
    if (!has_one_each) {
        plan.problems.push_back({"",
                                 "not every node has one vote, and the one with more would still "
                                 "be missed by the others",
                                 "cfsgate cluster votes NODE 1"});
    }
    return *text;
}

}  // namespace

Plan plan_qdevice_setup(const Host& host, const std::string& witness,
                        const std::optional<Witness>& line) {
    Plan plan;
    plan.done = "the quorum device at " + witness + " votes";
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    plan.problems = problems_of_absent(host);
    const bool is_listed = witness_of(*host.tree) == witness;
    // An earlier call was interrupted, or the keys are lost, or all is done.
    if (is_listed) plan.steps = steps_to_finish_change(host);
    if (is_listed && host.device_votes) return plan;
    const auto text = is_listed ? host.tree : add_device(host, witness, plan);
    if (!text) return plan;
    const std::string cluster = cluster_name_of(*host.tree).value_or("");
    if (line && line->cluster != cluster) {
        plan.problems.push_back({"", "the line is for the cluster " + line->cluster,
                                 "on the witness: cfsgate cluster qdevice-token " + cluster});
    }
    DevicePlan starts(host, witness);
    // The line has what is fetched from the witness otherwise.
    append(plan.steps, line ? steps_to_witness_keys(*line, starts.others())
                            : steps_to_device_keys(host, witness));
    if (!is_listed) plan.steps.push_back(change_configuration(host, *text));
    // One that is listed may vote on some nodes: if it does not answer here, it stays there.
    if (is_listed) {
        starts.everywhere(kStart);
    } else {
        starts.everywhere(kStart, kStop);
    }
    starts.steps.push_back({AwaitDevice{}, {}, is_listed});
    append(plan.steps, std::move(starts.steps));
    return plan;
}

std::vector<Step> steps_to_end_device(const Host& host) {
    DevicePlan ends(host, "");
    ends.everywhere(kForget);
    return std::move(ends.steps);
}

Plan plan_qdevice_remove(const Host& host) {
    Plan plan;
    plan.done = "the cluster has no quorum device";
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    const auto text = without_device(*host.tree);
    plan.steps =
        text ? std::vector{change_configuration(host, *text)} : steps_to_finish_change(host);
    if (!text && !host.has_device_keys) return plan;
    append(plan.steps, steps_to_end_device(host));
    for (const ListedNode& member : members_of(host)) {
        if (is_online(host, member.name)) continue;
        plan.notes.push_back("on " + member.name + ", when it is there again: " + kForget);
    }
    return plan;
}

namespace {

/// Whether a package is missing that the steps need, or the way to the witness.
std::vector<Problem> problems_of_packages(const Host& host, const std::string& witness) {
    std::vector<Problem> problems;
    constexpr std::chrono::seconds kLimit{30};
    const auto look = [&](const std::string& place, const Result<ProgramOutput>& found,
                          const std::string& package) {
        if (found && found->code == 0) return;
        if (!found || found->code == kSshFailed) {
            problems.push_back({"", place + " cannot be reached as root by ssh with a key",
                                "ssh-copy-id root@" + place});
        } else {
            problems.push_back(
                {"", package + " is not installed on " + place, "apt install " + package});
        }
    };
    const std::string program = "command -v corosync-qdevice";
    look(host.name, read_program(shell(program), kLimit), "corosync-qdevice");
    for (const auto& [name, address] : others_online(host)) {
        look(name, host.ssh.run(address, {program}, kLimit), "corosync-qdevice");
    }
    look(witness, host.ssh.run(witness, {"command -v corosync-qnetd"}, kLimit), "corosync-qnetd");
    return problems;
}

/// The witness tells clusters by their names, and its answers to one would go to the other.
std::vector<Problem> problems_of_name(const Host& host, const std::string& witness) {
    if (!witness_of(host.tree.value_or("")).empty()) return {};
    const std::string name = cluster_name_of(host.tree.value_or("")).value_or("");
    const auto served = host.ssh.run(witness, {"corosync-qnetd-tool -l -c " + quoted(name)},
                                     std::chrono::seconds(30));
    if (!served || served->output.find("Node ID") == std::string::npos) return {};
    return {{"name",
             "the witness serves a cluster of the name " + name +
                 " already, and this one has no "
                 "device yet",
             "take another witness; corosync-qnetd-tool -l there shows the nodes of that cluster"}};
}

/// The device can vote for this node while another member was installed anew, and has no keys for the witness. To the
/// plan it votes for all or for none. A call that was cut short has left new keys, and no corosync-qdevice that runs.
Host with_votes_for_all(Host host) {
    const std::string question =
        std::string("test -e ") + kDeviceKeys + " && systemctl --quiet is-active corosync-qdevice";
    const auto others = others_online(host);
    host.device_votes =
        host.device_votes && std::all_of(others.begin(), others.end(), [&](const auto& member) {
            const auto found = host.ssh.run(member.second, {question}, std::chrono::seconds(30));
            return !found || found->code == 0 || found->code == kSshFailed;
        });
    return host;
}

int run_qdevice_setup(const Arguments& arguments) {
    const auto token =
        read_token(arguments.operands[0], "QDevice token",
                   [](std::string_view text) { return read_witness(text).has_value(); });
    if (!token) return refuse(arguments, token.error().detail);
    const std::string& named = *token;
    if (is_witness_text(named)) {
        const auto line = read_witness(named);
        if (!line) return refuse(arguments, line.error().detail);
        return run_change(arguments, [&](const Host& host) {
            return plan_qdevice_setup(with_votes_for_all(host), line->address, *line);
        });
    }
    const auto witness = read_link(named);
    if (!witness) return refuse(arguments, witness.error().detail);
    return run_change(arguments, [&](const Host& host) {
        Plan plan = plan_qdevice_setup(with_votes_for_all(host), witness->address);
        if (plan.steps.empty()) return plan;
        append(plan.problems, problems_of_packages(host, witness->address));
        append(plan.problems, problems_of_name(host, witness->address));
        return plan;
    });
}

int run_qdevice_remove(const Arguments& arguments) {
    return run_change(arguments, plan_qdevice_remove);
}

}  // namespace

const Command kClusterQdeviceSetupCommand{
    .name = "cluster qdevice-setup",
    .operands = "SERVER",
    .summary = "Add a QDevice",
    .description =
        "Lets a QNetd server vote in a cluster with an even number of nodes. All nodes must be "
        "online and have corosync-qdevice installed. SERVER is an address that root can reach over "
        "SSH, or a token from \"cfsgate cluster qdevice-token\". Use \"-\" to read it from "
        "standard input.",
    .examples = {"cfsgate cluster qdevice-setup 192.0.2.9", "cfsgate cluster qdevice-setup -"},
    .options = change_options(),
    .run = run_qdevice_setup,
};

const Command kClusterQdeviceRemoveCommand{
    .name = "cluster qdevice-remove",
    .summary = "Remove the QDevice",
    .description =
        "The cluster loses the vote of the QDevice. This also works if the QNetd server is "
        "permanently lost.",
    .examples = {"cfsgate cluster qdevice-remove"},
    .options = change_options(),
    .run = run_qdevice_remove,
};

}  // namespace cfsgate::clients
