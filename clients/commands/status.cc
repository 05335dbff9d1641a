// SPDX-License-Identifier: Apache-2.0
#include "clients/text/status.h"

#include <algorithm>
#include <cstdio>
#include <utility>
#include <vector>

#include "clients/commands.h"
#include "clients/mirror/progress.h"
#include "clients/ssh_record.h"
#include "clients/status_client.h"
#include "clients/text/cluster.h"
#include "clients/text/output.h"
#include "clients/text/table.h"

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

nlohmann::json to_json(const std::vector<Trouble>& troubles, bool warnings) {
    nlohmann::json list = nlohmann::json::array();
    for (const Trouble& trouble : troubles) {
        if (trouble.is_warning != warnings) continue;
        list.push_back({{"text", trouble.what}, {"cure", trouble.advice}});
    }
    return list;
}

/// Fails if something is wrong, for scripts. Not with --json: there the answer says it, and a caller that
/// has got one has got what it asked for.
int run_status(const Arguments& arguments) {
    StatusAnswer answer = ask_status(arguments.control, {.checksum = arguments.has(kChecksum)});
    if (!answer.status) return report(answer.error);
    const responses::Status& status = *answer.status;
    std::vector<Trouble> troubles = find_trouble(status);
    for (Trouble& trouble : recorded_ssh_troubles(arguments.control, status)) {
        troubles.push_back(std::move(trouble));
    }
    const auto mirrors = mirror::read_mirror_statuses(arguments.control);
    for (Trouble& trouble : mirror::mirror_troubles(mirrors))
        troubles.push_back(std::move(trouble));
    if (arguments.json) {
        answer.document["mirrors"] = mirror::encode_statuses(mirrors);
        answer.document["problems"] = to_json(troubles, false);
        answer.document["warnings"] = to_json(troubles, true);
        print_json(answer.document);
        return kOk;
    }
    if (arguments.has(kAll) || arguments.has(kChecksum)) {
        print_all(status, std::move(answer.document));
    } else {
        print_lines(status_lines(status, troubles));
    }
    return std::ranges::all_of(troubles, &Trouble::is_warning) ? kOk : kFailed;
}

}  // namespace

const Command kStatusCommand{
    .name = "status",
    .summary = "Show the health of this node and its cluster",
    .description =
        "Reports each problem with a remedy. Exits with 1 if there is a problem, except with "
        "--json, which lists them under \"problems\". Warnings do not affect the exit code. SSH "
        "failures are those found by the last \"cfsgate doctor\".",
    .examples = {"cfsgate status", "cfsgate status --all"},
    .options = {kAll, kChecksum},
    .run = run_status,
};

}  // namespace cfsgate::clients
