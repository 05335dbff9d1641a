// SPDX-License-Identifier: Apache-2.0
#include "clients/history/review.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <future>

#include "clients/history/guest_locks.h"
#include "clients/instance/status_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/output.h"
#include "clients/terminal/question.h"
#include "store/base/numbers.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kProgressInterval{1};
/// A longer list of operations is printed only by a dry run.
constexpr std::size_t kOperationsShownMax = 20;

/// Shows the progress on a terminal.
Answer wait_with_progress(const Arguments& arguments, std::future<Answer> answer) {
    const bool visible = ::isatty(STDERR_FILENO) != 0;
    bool drawn = false;
    while (answer.wait_for(kProgressInterval) != std::future_status::ready) {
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

std::string guest_line(const responses::PlannedGuest& guest) {
    std::string line = "guest " + std::to_string(guest.vmid) + " on " + guest.node +
                       (guest.in_use.empty() ? "" : " (" + joined(guest.in_use) + ")") + ": ";
    if (guest.change == "deleted") return line + "configuration deleted; no disk is deleted";
    if (guest.change == "recreated")
        return line + "configuration recreated; no disk is created, so check that its disks exist";
    std::vector<std::string> parts;
    if (guest.new_node) parts.push_back("moves to " + *guest.new_node);
    if (guest.change != "settings")
        parts.push_back("its " + guest.change +
                        " differ; the storage is not changed, so check that they exist");
    if (!guest.settings.empty()) parts.push_back("changes " + joined(guest.settings));
    if (parts.empty()) parts.emplace_back("no setting that is in effect changes");
    return line + joined(parts, "; ");
}

void print_preview(const Preview& preview) {
    for (const std::string& line : preview.lines) print_line(line);
    for (const responses::PlannedGuest& guest : preview.changes.guests)
        print_line(guest_line(guest));
    for (const std::string& effect : preview.changes.effects) print_line(effect);
}

int print_result(const Arguments& arguments, const Preview& preview,
                 const nlohmann::json& response) {
    if (arguments.json) {
        print_json(response);
    } else {
        for (const std::string& line : preview.result) print_line(line);
    }
    return preview.code;
}

std::string operation_line(const responses::PlannedOperation& operation) {
    const std::string detail =
        operation.what == "mtime"
            ? "= " + time_text(parse_number<std::time_t>(operation.detail).value_or(0))
            : operation.detail;
    return operation.what + " " + operation.path + (detail.empty() ? "" : " " + detail);
}

std::string restore_result(const responses::Restored& done, const requests::Restore& request,
                           const std::string& file_label) {
    const responses::Position& position = done.position;
    const std::string time = " (" + time_text(position.time) + ")";
    const std::string unchanged = done.dry_run ? "; nothing was changed" : "";
    if (request.undo) {
        return (done.dry_run ? "would undo edit " : "undid edit ") +
               std::to_string(position.edit_version.value_or(0)) + time + unchanged;
    }
    const std::string source =
        request.file ? file_label : "version " + std::to_string(position.version) + time;
    if (done.total == 0) return "nothing to restore from " + source + "; nothing was changed";
    return (done.dry_run ? "would restore " : "restored ") + source + ": " +
           counted(done.total, "operation") + unchanged;
}

Preview preview_restore(const Arguments& arguments, const requests::Restore& request,
                        const responses::Restored& done, const std::string& file_label) {
    Preview preview{done};
    auto operations = done.operations.value_or(std::vector<responses::PlannedOperation>());
    const auto deletions =
        std::ranges::count(operations, "delete", &responses::PlannedOperation::what);
    if (!arguments.has(kDryRun)) {
        std::erase_if(operations, [](const auto& one) { return one.what == "mtime"; });
        if (operations.size() > kOperationsShownMax) operations.clear();
    }
    for (const auto& operation : operations) preview.lines.push_back(operation_line(operation));
    for (const responses::SkippedPath& left : done.left)
        preview.lines.push_back("skipped: " + left.path + " (" + left.why + ")");
    const bool affects_guests = std::ranges::any_of(done.guests, [](const auto& guest) {
        return guest.new_node || (guest.change != "settings" && guest.change != "recreated");
    });
    if (deletions > 0 || affects_guests || (!done.effects.empty() && !done.guests.empty()) ||
        std::ranges::any_of(done.effects,
                            [](const auto& line) { return line.starts_with("guest"); })) {
        preview.question = "This makes " + std::to_string(done.total) + " changes and deletes " +
                           std::to_string(deletions) + " entries; --dry-run lists them. Continue?";
    }
    if (done.snapshot)
        preview.result.push_back("saved the previous state as snapshot " + *done.snapshot);
    preview.result.push_back(restore_result(done, request, file_label));
    return preview;
}

/// A guest's configuration can come back on another node.
bool restores_file(const responses::Restored& done, const std::string& file) {
    const std::string end = parse_guest_path(file) ? file.substr(file.rfind('/')) : "";
    return done.operations && std::ranges::any_of(*done.operations, [&](const auto& one) {
               return one.what != "mtime" &&
                      (end.empty() ? one.path == file : one.path.ends_with(end));
           });
}

}  // namespace

int run_reviewed(const Arguments& arguments, const ReviewedCommand& command) {
    if (arguments.source(kPreviewedPlan) == Source::CommandLine && !arguments.has(kPreviewedPlan))
        return report(
            {kUsage, "invalid value '' for --plan: expected the plan of --dry-run --json"});
    const Answer planned = command.ask({});
    if (!planned.response) return report(planned.error);
    const Preview preview = command.read(*planned.response);
    if (arguments.has(kPreviewedPlan) && preview.changes.plan != arguments.text(kPreviewedPlan)) {
        return report({kFailed,
                       "a file or the state of a guest has changed since the preview; "
                       "nothing was changed; preview it again"});
    }
    const std::optional<std::string>& refusal = preview.changes.refusal;
    if (refusal && !arguments.json && !arguments.has(kDryRun))
        print_line("This plan is refused, and none of it is applied:");
    if (!arguments.json) print_preview(preview);
    if (arguments.has(kDryRun)) {
        if (!refusal || arguments.json) return print_result(arguments, preview, *planned.response);
        print_line("would refuse: " + *refusal);
        return preview.code;
    }
    std::fflush(stdout);
    if (refusal) return report({kFailed, *refusal});
    const bool asks =
        !preview.question.empty() && !arguments.has(kWithoutAsking) && !arguments.json && can_ask();
    if (asks && !is_confirmed(preview.question)) return report({kFailed, "nothing was changed"});

    GuestLocks locks(arguments);
    if (const Status locked = locks.take(preview.changes); !locked)
        return report({kFailed, locked.error().detail});
    Answer answer = wait_with_progress(
        arguments, std::async(std::launch::async, [&] { return command.ask(planned.response); }));
    if (!answer.response) return report(answer.error);
    (*answer.response)["locks_not_taken"] = locks.not_taken();
    for (const std::string& line : locks.not_taken()) {
        if (!arguments.json) std::fprintf(stderr, "warning: %s\n", printable(line).c_str());
    }
    return print_result(arguments, command.read(*answer.response), *answer.response);
}

ReviewedCommand reviewed_restore(const Arguments& arguments, const requests::Restore& request,
                                 const std::string& operand, const std::string& file_label,
                                 const std::vector<std::string>& without_comments) {
    const auto ask_daemon = [=, &arguments](const std::optional<nlohmann::json>& response) {
        const auto preview = response
                                 ? std::optional(responses::decode<responses::Restored>(*response))
                                 : std::nullopt;
        requests::Restore next = request;
        set_review_fields(next, arguments, preview ? &*preview : nullptr);
        if (preview) next.edit = preview->position.edit;
        return with_path_hint(arguments, operand, ask(arguments.control, next));
    };
    const auto read_response = [=, &arguments](const nlohmann::json& response) {
        const auto done = responses::decode<responses::Restored>(response);
        for (const std::string& file : without_comments) {
            if (!restores_file(done, file)) continue;
            report({kOk, "note: " + file +
                             " comes back without the notes and comments that the Git export hid"});
        }
        return preview_restore(arguments, request, done, file_label);
    };
    return {ask_daemon, read_response};
}

int run_restore_request(const Arguments& arguments, const requests::Restore& request,
                        const std::string& operand, const std::string& file_label,
                        const std::vector<std::string>& without_comments) {
    return run_reviewed(
        arguments, reviewed_restore(arguments, request, operand, file_label, without_comments));
}

}  // namespace cfsgate::clients
