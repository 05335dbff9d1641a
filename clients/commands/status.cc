// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/status.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <thread>
#include <utility>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/diagnosis/host_findings.h"
#include "clients/diagnosis/unreachable.h"
#include "clients/instance/status_client.h"
#include "clients/mirror/progress.h"
#include "clients/terminal/cluster.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kAll{.name = "all", .help = "print every status field"};
constexpr Option kChecksum{.name = "checksum",
                           .help = "like --all, and also compute the checksum of all files"};

std::string to_text(const nlohmann::json& value) {
    if (value.is_null()) return "none";
    if (value.is_boolean()) return value.get<bool>() ? "yes" : "no";
    return value.is_string() ? value.get<std::string>() : value.dump();
}

/// "store.journal.segments: 1", one line for each value.
void print_status(const nlohmann::json& part, const std::string& prefix) {
    for (const auto& [key, value] : part.items()) {
        if (value.is_object()) {
            print_status(value, prefix + key + ".");
        } else if (key != "ok" || !prefix.empty()) {
            print_line(prefix + key + ": " + to_text(value));
        }
    }
}

/// Prints the values in `cluster` that cluster_lines() cannot know: those of a newer daemon.
void print_unknown_fields(const responses::Status& status, const nlohmann::json& cluster) {
    const nlohmann::json known =
        responses::encode(status).at(responses::Status::kCluster).flatten();
    const nlohmann::json received = cluster.flatten();
    for (const auto& [pointer, value] : received.items()) {
        if (known.contains(pointer)) continue;
        std::string key = responses::Status::kCluster + pointer;
        std::replace(key.begin(), key.end(), '/', '.');
        print_line(key + ": " + to_text(value));
    }
}

void print_all(const responses::Status& status, nlohmann::json document) {
    const nlohmann::json cluster = std::move(document[responses::Status::kCluster]);
    document.erase(responses::Status::kCluster);
    print_status(document, "");
    if (!status.cluster) return;
    print_unknown_fields(status, cluster);
    std::puts("");
    print_lines(cluster_lines(status));
}

/// As released before findings had IDs.
nlohmann::json to_json(const health::Findings& findings, bool are_problems) {
    nlohmann::json list = nlohmann::json::array();
    for (const health::Finding& finding : findings) {
        if (finding.is_problem() == are_problems)
            list.push_back({{"text", finding.summary}, {"cure", finding.remedy}});
    }
    return list;
}

/// A daemon that has just restarted holds saves until it has rejoined, which is no loss of quorum.
StatusAnswer ask_settled_status(const Arguments& arguments) {
    constexpr std::chrono::seconds kRejoinTime{3};
    const auto is_rejoining = [&](const responses::Status& status) {
        return status.cluster && (status.cluster->awaits_sync || !status.cluster->is_in_sync()) &&
               std::time(nullptr) - status.started <= kRejoinTime.count();
    };
    const auto deadline = std::chrono::steady_clock::now() + kRejoinTime;
    StatusAnswer answer = ask_status(arguments);
    while (answer.status && is_rejoining(*answer.status) &&
           std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        answer = ask_status(arguments);
    }
    return answer;
}

/// Fails if something is wrong, for scripts. Not with --json: there the answer says it, and a caller that
/// has got one has got what it asked for.
int run_status(const Arguments& arguments) {
    StatusAnswer answer = arguments.json ? ask_status(arguments) : ask_settled_status(arguments);
    // A checksum can take longer than the timeout.
    if (answer.status && arguments.has(kChecksum))
        answer = ask_status(arguments.control, {.checksum = true});
    if (!answer.status)
        return report(
            {answer.error.code, diagnose_unreachable(arguments.control, answer.error).text()});
    const responses::Status& status = *answer.status;
    const Inquirer inquirer = arguments.json ? Inquirer::Poller : Inquirer::Person;
    const health::Findings own = find_own_problems(arguments.control, status, inquirer);
    const health::Findings all = health::with_others(status, own);
    if (arguments.json) {
        answer.document["mirrors"] =
            responses::encode(mirror::read_mirror_statuses(arguments.control));
        answer.document[responses::Status::kFindings] = responses::encode(all);
        answer.document["problems"] = to_json(own, true);
        answer.document["warnings"] = to_json(own, false);
        print_json(answer.document);
        return kOk;
    }
    if (arguments.has(kAll) || arguments.has(kChecksum)) {
        print_all(status, std::move(answer.document));
    } else {
        print_lines(status_lines(status, all));
    }
    return std::ranges::any_of(own, &health::Finding::is_problem) ? kFailed : kOk;
}

}  // namespace

const DeclaredCommand kStatusCommand({
    .name = "status",
    .summary = "Show the health of this node and its cluster",
    .description =
        "Probes the mounts, the IPC service and the state directory, and reports each problem with "
        "a remedy. Exits with 1 if there is a problem, except with "
        "--json, which lists them under \"problems\". Warnings, and what other nodes report about "
        "themselves, do not affect the exit code. SSH "
        "failures are those found by the last \"cfsgate doctor\".",
    .examples = {"cfsgate status", "cfsgate status --all"},
    .options = {kAll, kChecksum},
    .run = run_status,
    .listed = {Section::Status, 1},
    .use = {.reach = Reach::Socket, .in_shadow = InShadow::Allowed, .gives_up = true},
});

}  // namespace cfsgate::clients
