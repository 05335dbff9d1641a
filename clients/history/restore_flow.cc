// SPDX-License-Identifier: Apache-2.0
#include "clients/history/restore_flow.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <utility>
#include <vector>

#include "clients/control_client.h"
#include "clients/history/guest_locks.h"
#include "clients/question.h"
#include "clients/status_client.h"
#include "clients/text/json_fields.h"
#include "clients/text/listing.h"
#include "clients/text/output.h"
#include "clients/tree_path.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kBetweenRestoreLooks{1};

/// Shows the progress on a terminal.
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

std::string planned_detail(const nlohmann::json& operation) {
    const std::string detail = text_field(operation, {"detail"});
    if (text_field(operation, {"what"}) != "mtime") return detail;
    return "= " + time_text(static_cast<std::time_t>(std::strtoul(detail.c_str(), nullptr, 10)));
}

std::string restored_state(const nlohmann::json& answer, const requests::Restore& request) {
    if (request.file) return "the directory";
    const auto time =
        static_cast<std::time_t>(number_field(answer, {"position", "time"}).value_or(0));
    if (request.undo) {
        return *request.path + " as it was before version " +
               text_field(answer, {"position", "edit_version"}) + " (" + time_text(time) + ")";
    }
    return "version " + text_field(answer, {"position", "version"}) + " (" + time_text(time) + ")";
}

void print_restore(const nlohmann::json& answer, const requests::Restore& request) {
    for (const nlohmann::json& operation : list_field(answer, {"operations"})) {
        print_line(text_field(operation, {"what"}) + " " + text_field(operation, {"path"}) + " " +
                   planned_detail(operation));
    }
    for (const nlohmann::json& left : list_field(answer, {"left"})) {
        print_line("skipped: " + text_field(left, {"path"}) + " (" + text_field(left, {"why"}) +
                   ")");
    }
    for (const std::string& line : guest_lines(answer)) print_line(line);
    if (answer.contains("refusal")) print_line("needs --force: " + text_field(answer, {"refusal"}));
    const std::string snapshot = text_field(answer, {"snapshot"});
    if (!snapshot.empty()) print_line("saved the previous state as snapshot " + snapshot);
    print_line((request.dry_run ? "would restore " : "restored ") +
               restored_state(answer, request) + ": " + text_field(answer, {"total"}) +
               " operations" + (request.dry_run ? "; nothing was changed" : ""));
}

/// Asks only if the plan deletes something or affects a guest's disks or snapshots.
bool is_accepted(const Arguments& arguments, const nlohmann::json& plan) {
    if (arguments.has(kRestoreWithoutAsking) || arguments.json || !can_ask()) return true;
    const auto& operations = list_field(plan, {"operations"});
    const auto deletions = std::count_if(operations.begin(), operations.end(), [](const auto& one) {
        return text_field(one, {"what"}) == "delete";
    });
    const auto& guests = list_field(plan, {"guests"});
    const bool affects_guests = std::any_of(guests.begin(), guests.end(), [](const auto& guest) {
        const std::string change = text_field(guest, {"change"});
        return change != "settings" && change != "recreated";
    });
    if (deletions == 0 && !affects_guests) return true;
    for (const std::string& line : guest_lines(plan)) {
        std::fprintf(stderr, "%s\n", printable(line).c_str());
    }
    return is_confirmed("The restore makes " + std::to_string(operations.size()) +
                        " changes and deletes " + std::to_string(deletions) +
                        " entries; --dry-run lists them. Continue?");
}

int print_restore_answer(const Arguments& arguments, const nlohmann::json& answer,
                         const requests::Restore& request) {
    if (arguments.json) {
        print_json(answer);
    } else {
        print_restore(answer, request);
    }
    return kOk;
}

}  // namespace

std::vector<std::string> guest_lines(const nlohmann::json& answer) {
    std::vector<std::string> lines;
    for (const nlohmann::json& guest : list_field(answer, {"guests"})) {
        const std::string change = text_field(guest, {"change"});
        if (change == "settings") continue;
        std::vector<std::string> states;
        for (const auto& state : list_field(guest, {"in_use"}))
            states.push_back(text_field(state, {}));
        const std::string name = "guest " + text_field(guest, {"vmid"}) + " on " +
                                 text_field(guest, {"node"}) +
                                 (states.empty() ? "" : " (" + joined(states) + ")");
        if (change == "deleted") {
            lines.push_back(name + ": configuration deleted; its disks stay on the storage");
        } else if (change == "recreated") {
            lines.push_back(name + ": configuration recreated; check that its disks still exist");
        } else {
            lines.push_back(name + ": its " + change +
                            " differ in the restored configuration; the storage is not changed");
        }
    }
    return lines;
}

void report_locks_not_taken(const Arguments& arguments, const std::vector<std::string>& lines,
                            nlohmann::json& answer) {
    answer["locks_not_taken"] = lines;
    for (const std::string& line : lines) {
        if (!arguments.json) std::fprintf(stderr, "warning: %s\n", printable(line).c_str());
    }
}

int run_restore_request(const Arguments& arguments, requests::Restore request,
                        const std::string& operand) {
    request.force = arguments.has(kForceRestore);
    request.dry_run = true;
    const Answer plan = with_path_hint(arguments, operand, ask(arguments.control, request));
    if (!plan.response) return report(plan.error);
    if (arguments.has(kDryRun)) return print_restore_answer(arguments, *plan.response, request);
    if (plan.response->contains("refusal")) {
        return report({kFailed, text_field(*plan.response, {"refusal"})});
    }
    if (!is_accepted(arguments, *plan.response)) return report({kFailed, "nothing was changed"});

    GuestLocks locks(arguments);
    const Status locked = locks.take(list_field(*plan.response, {"guests"}));
    if (!locked) return report({kFailed, locked.error().detail});
    request.dry_run = false;
    request.reviewed = true;
    for (const nlohmann::json& guest : list_field(*plan.response, {"guests"}))
        request.guests.push_back(text_field(guest, {"key"}));
    request.edit = number_field(*plan.response, {"position", "edit"});
    Answer answer = ask_with_progress(arguments, request);
    if (!answer.response) return report(answer.error);
    report_locks_not_taken(arguments, locks.not_taken(), *answer.response);
    return print_restore_answer(arguments, *answer.response, request);
}

}  // namespace cfsgate::clients
