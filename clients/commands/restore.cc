// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <ctime>
#include <future>

#include "clients/commands.h"
#include "clients/control_client.h"
#include "clients/status_client.h"
#include "clients/text/json_fields.h"
#include "clients/text/listing.h"
#include "clients/text/moment.h"
#include "clients/text/output.h"
#include "clients/tree_path.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kWholeTree{.name = "all", .help = "restore all of /etc/pve"};
constexpr Option kAt{
    .name = "at",
    .value = "TIME",
    .help = "with --all: restore the state at TIME, such as '2026-01-31 13:45', 13:45 or 90m"};
constexpr Option kVersion{
    .name = "version", .value = "POSITION", .help = "with --all: restore the state at POSITION"};
constexpr Option kMoveGuests{
    .name = "move-guests",
    .help =
        "also move guest configurations back to their earlier nodes; use only for stopped guests"};

constexpr std::chrono::seconds kBetweenRestoreLooks{1};

/// Nothing, with a message, where the command line does not say what to do.
std::optional<requests::Restore> make_request(const Arguments& arguments) {
    requests::Restore request{.dry_run = arguments.has(kDryRun),
                              .move_guests = arguments.has(kMoveGuests)};
    const auto refuse = [](const std::string& why) -> std::optional<requests::Restore> {
        report({kUsage, "restore: " + why + "; see cfsgate restore --help"});
        return {};
    };
    if (!arguments.has(kWholeTree)) {
        if (arguments.operands.empty())
            return refuse("missing argument: specify PATH@POSITION or --all");
        if (arguments.has(kAt) || arguments.has(kVersion)) {
            return refuse("--at and --version require --all");
        }
        const PathAt wanted = tree_path_at(arguments, arguments.operands[0]);
        if (wanted.position.empty()) return refuse("missing position: specify PATH@POSITION");
        request.path = wanted.path;
        request.at = wanted.position;
        return request;
    }
    if (!arguments.operands.empty()) return refuse("--all cannot be combined with PATH");
    if (arguments.has(kAt) == arguments.has(kVersion)) {
        return refuse("--all requires either --at TIME or --version POSITION");
    }
    request.all = true;
    if (arguments.has(kVersion)) {
        request.at = arguments.text(kVersion);
        return request;
    }
    const std::time_t now = std::time(nullptr);
    const auto moment = parse_moment(arguments.text(kAt), now);
    const std::string invalid = "invalid value '" + arguments.text(kAt) + "' for --at: ";
    if (!moment) return refuse(invalid + moment.error().detail);
    if (*moment > now) {
        return refuse(invalid + time_text(*moment) +
                      " is in the future; include the date, as in 'yesterday 23:50'");
    }
    request.time = *moment;
    return request;
}

/// Shows on a terminal how far it is.
Answer ask_with_progress(const Arguments& arguments, const requests::Restore& request) {
    auto answer = std::async(std::launch::async, [&] { return ask(arguments.control, request); });
    const bool visible = ::isatty(STDERR_FILENO) != 0;
    bool drawn = false;
    while (answer.wait_for(kBetweenRestoreLooks) != std::future_status::ready) {
        if (!visible) continue;
        const auto status = ask_status(arguments.control).status;
        if (!status || !status->restore || !status->restore->running) continue;
        std::fprintf(stderr, "\r\033[Krestoring: %s of %s operations",
                     std::to_string(status->restore->done).c_str(),
                     std::to_string(status->restore->total).c_str());
        drawn = true;
    }
    if (drawn) std::fputs("\r\033[K", stderr);
    return answer.get();
}

std::string planned_detail(const json& operation) {
    const std::string detail = text_field(operation, {"detail"});
    if (text_field(operation, {"what"}) != "mtime") return detail;
    return "= " + time_text(static_cast<std::time_t>(std::strtoul(detail.c_str(), nullptr, 10)));
}

void print_restore(const json& answer, bool dry_run) {
    for (const json& operation : list_field(answer, {"operations"})) {
        print_line(text_field(operation, {"what"}) + " " + text_field(operation, {"path"}) + " " +
                   planned_detail(operation));
    }
    for (const json& left : list_field(answer, {"left"})) {
        print_line("skipped: " + text_field(left, {"path"}) + " (" + text_field(left, {"why"}) +
                   ")");
    }
    const std::string snapshot = text_field(answer, {"snapshot"});
    if (!snapshot.empty()) {
        std::printf("saved the previous state as snapshot %s\n", snapshot.c_str());
    }
    std::printf(
        "%s version %s (%s): %s operations%s\n", dry_run ? "would restore" : "restored",
        text_field(answer, {"position", "version"}).c_str(),
        time_text(static_cast<std::time_t>(number_field(answer, {"position", "time"}).value_or(0)))
            .c_str(),
        text_field(answer, {"total"}).c_str(), dry_run ? "; nothing was changed" : "");
}

int run_restore(const Arguments& arguments) {
    const auto request = make_request(arguments);
    if (!request) return kUsage;
    Answer answer = ask_with_progress(arguments, *request);
    if (request->path) answer = with_path_hint(arguments, arguments.operands[0], std::move(answer));
    if (!answer.response) return report(answer.error);
    if (arguments.json) {
        print_json(*answer.response);
    } else {
        print_restore(*answer.response, arguments.has(kDryRun));
    }
    return kOk;
}

}  // namespace

const Command kRestoreCommand{
    .name = "restore",
    .operands = "[PATH@POSITION]",
    .forms = {"PATH@POSITION", "--all (--at TIME | --version POSITION)"},
    .summary = "Restore files to an earlier version",
    .description =
        "Restoring a directory deletes files created in it after POSITION. A restore is replicated "
        "like any other change and requires quorum. With --all, the previous state is saved as a "
        "snapshot. POSITION is a version (17), a journal record (#230) or a snapshot name.",
    .examples = {"cfsgate restore storage.cfg@17", "cfsgate restore --all --at 2h --dry-run"},
    .options = {kWholeTree, kAt, kVersion, kMoveGuests, kDryRun},
    .run = run_restore,
};

}  // namespace cfsgate::clients
