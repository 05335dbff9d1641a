// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/reload_check.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>
#include <thread>

#include "clients/cluster/formats/corosync_output.h"
#include "clients/cluster/node/ssh.h"
#include "clients/command_process.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kForTrial{30};
constexpr int kBadConfiguration = 8;  // the exit code of corosync
constexpr std::size_t kDigestLetters = 64;

const std::string* last_configuration(const Plan& plan) {
    const std::string* text = nullptr;
    for (const Step& step : plan.steps) {
        if (const auto* change = std::get_if<ChangeConfiguration>(&step.action)) {
            text = &change->text;
        }
    }
    return text;
}

bool changes_links(const Plan& plan) {
    return std::any_of(plan.steps.begin(), plan.steps.end(), [](const Step& step) {
        return std::holds_alternative<AwaitLinks>(step.action);
    });
}

/// Nothing: it cannot be asked.
std::optional<ReloadTrial> read_trial(const std::string& node, const Result<ProgramOutput>& done) {
    if (!done || (done->code != 0 && done->code != kBadConfiguration)) return {};
    ReloadTrial trial{node, "", done->output.substr(0, done->output.find(' '))};
    if (trial.key.size() != kDigestLetters) trial.key.clear();
    if (done->code == kBadConfiguration) trial.refusal = corosync_error_in(done->errors);
    return trial;
}

}  // namespace

std::vector<ReloadTrial> try_reload(const Host& host, const Plan& plan) {
    const std::string* const text = last_configuration(plan);
    const auto parsed = parse_corosync_conf(text == nullptr ? "" : *text);
    if (text == nullptr || !parsed) return {};
    const CorosyncSettings settings = corosync_settings(*parsed);
    const std::string digest =
        settings.key_in_text ? "true" : "sha256sum <" + quoted(settings.key_file);
    const std::string command = "next=/run/corosync.conf.$$; cat >$next; " + digest +
                                "; corosync -t -c $next; code=$?; rm $next; exit $code";

    auto nodes = members_of(host);  // by the addresses of today
    const auto stay = members_of(*parsed);
    std::erase_if(nodes, [&](const ListedNode& node) {
        return node.name == host.name || !is_online(host, node.name) ||
               find_member(stay, node.name) == nullptr;
    });
    const bool needs_ssh = changes_links(plan);
    std::vector<std::optional<ReloadTrial>> answers(nodes.size() + 1);
    std::vector<std::thread> asking;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        asking.emplace_back([&, i] {
            const ListedNode& node = nodes[i];
            const auto done = host.ssh.run(node, {command}, kForTrial, *text);
            const std::string silence = needs_ssh ? ssh_failure(done) : "";
            answers[i] = silence.empty()
                             ? read_trial(node.name, done)
                             : ReloadTrial{node.name, "", "", address_of(node), silence};
        });
    }
    answers.back() = read_trial(host.name, read_program({"sh", "-c", command}, kForTrial, *text));
    for (std::thread& one : asking) one.join();
    std::vector<ReloadTrial> trials;
    for (auto& answer : answers) {
        if (answer) trials.push_back(std::move(*answer));
    }
    return trials;
}

std::vector<Problem> problems_of_reload(const std::vector<ReloadTrial>& trials,
                                        const std::string& host) {
    std::vector<Problem> problems;
    const auto own = std::find_if(trials.begin(), trials.end(),
                                  [&](const ReloadTrial& trial) { return trial.node == host; });
    for (const ReloadTrial& trial : trials) {
        if (!trial.refusal.empty()) {
            problems.push_back({"refused",
                                "corosync on " + trial.node +
                                    " would refuse the new corosync.conf: " + trial.refusal,
                                "mend that on " + trial.node});
        } else if (!trial.address.empty()) {
            problems.push_back(
                {"ssh",
                 "ssh does not reach " + trial.node + " (" + trial.silence +
                     "); if the new corosync.conf parts the ring, that node does not get the old "
                     "one back",
                 "ssh-copy-id root@" + trial.address +
                     "; if that host has a new key, first: ssh-keygen -R " + trial.address});
        } else if (own != trials.end() && !own->key.empty() && !trial.key.empty() &&
                   own->key != trial.key) {
            problems.push_back({"key",
                                "the ring's key on the disk of " + trial.node + " is not that of " +
                                    host + ", and a reload would part them",
                                "cfsgate cluster rekey"});
        }
    }
    return problems;
}

std::vector<Problem> problems_of_votes_after(const Host& host, const Plan& plan) {
    const std::string* const text = last_configuration(plan);
    if (text == nullptr) return {};
    Host after = host;
    after.tree = *text;
    // A node that gets another name is there by its old one.
    const auto members = members_of(after);
    for (const ListedNode& before : members_of(host)) {
        const auto now =
            std::find_if(members.begin(), members.end(),
                         [&](const ListedNode& member) { return member.id == before.id; });
        if (now != members.end() && is_online(host, before.name)) after.online.push_back(now->name);
    }
    std::vector<Problem> problems = problems_of_votes_without(after, {});
    std::erase_if(problems, [&](const Problem& one) {
        return std::any_of(plan.problems.begin(), plan.problems.end(),
                           [&](const Problem& said) { return said.cure == one.cure; });
    });
    return problems;
}

}  // namespace cfsgate::clients
