// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/history/edit_text.h"
#include "clients/history/position.h"
#include "clients/host/command_process.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/change.h"
#include "clients/terminal/output.h"
#include "store/base/files.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kSinceCursor{
    .name = "since", .value = "CURSOR", .help = "resume after this cursor, version or time"};
constexpr Option kCursorFile{.name = "cursor-file",
                             .value = "FILE",
                             .help = "save the cursor in FILE and resume from it on the next run"};
constexpr Option kExec{.name = "exec",
                       .value = "COMMAND",
                       .help =
                           "run a shell command for each batch of changes, passing them as JSON "
                           "lines on standard input"};
constexpr Option kChangesMax{
    .name = "count,n", .value = "COUNT", .help = "exit after COUNT changes", .max = 1'000'000'000};

constexpr Option kWatchSaves{
    .name = "saves",
    .help = "report edits instead of journal records; cfsgate history may merge some of them"};
constexpr Option kWatchPatch{
    .name = "patch,p",
    .help = "with --saves, include the differences, hiding what git-export hides"};
constexpr Option kExecText{.name = "text",
                           .help = "pass the changes to --exec as text instead of JSON"};
constexpr std::chrono::seconds kUntilNextTry{1};
/// The cursor of --saves names each record of the edits in progress.
constexpr std::size_t kCursorBytesMax = 1UL << 20;

std::string json_line(const json& event) {
    // In ASCII, which no terminal obeys.
    return event.dump(-1, ' ', true, json::error_handler_t::replace) + "\n";
}

std::string text_line(const responses::EditedFile& edit) {
    std::string row = table_lines({edit_row(edit)}).front() + "\n";
    if (!edit.diff) return row;
    // A note starts with a file name, and mail programs obey a line that starts with a tilde.
    const bool is_note = !edit.diff->empty() && !edit.diff->starts_with("--- ");
    return row + (is_note ? "  " : "") + patch_for_terminal(*edit.diff, false) + "\n";
}

std::string text_line(const responses::Record& event) {
    const std::string who = who_text(event);
    return printable(time_text(event.time) + "  " + or_dash(event.node_name.value_or("")) +
                     (who.empty() ? "" : " (" + who + ")") + "  " + event.what + " " +
                     change_text(event)) +
           "\n";
}

/// Hands the changes on. False when nobody takes them any more.
template <class Event>
bool tell(const Arguments& arguments, const std::vector<Event>& events) {
    if (events.empty()) return true;
    std::string text;
    const std::string command = arguments.text(kExec);
    const bool as_json = arguments.json || (!command.empty() && !arguments.has(kExecText));
    for (const Event& event : events)
        text += as_json ? json_line(responses::encode(event)) : text_line(event);
    if (command.empty()) {
        return std::fwrite(text.data(), 1, text.size(), stdout) == text.size() &&
               std::fflush(stdout) == 0;
    }
    const auto code = feed_program({"/bin/sh", "-c", command}, text);
    if (!code) {
        report({kFailed, code.error().detail});
    } else if (*code != 0) {
        report({kFailed, "the --exec command failed with exit code " + std::to_string(*code) +
                             "; continuing to watch"});
    }
    return true;
}

/// Whether the same question can have an answer later.
bool passes(const AskError& error) {
    constexpr std::array kStay{"NotFound", "Invalid", "Corrupt", "NotImplemented", "NoAccess"};
    return std::find(kStay.begin(), kStay.end(), error.name) == kStay.end();
}

/// Neither a restart of the daemon nor a disk that fails for a while ends a watch: the next answer goes on behind
/// the last one.
Answer ask_until_there(const Arguments& arguments, const requests::FollowEdits& request) {
    for (bool told = false;; told = true) {
        Answer answer =
            ask_encoded(arguments.control, arguments.has(kWatchSaves)
                                               ? requests::encode(request)
                                               : requests::encode<requests::Watch>(request));
        if (answer.response || !request.since || !passes(answer.error)) return answer;
        if (!told) report({kNotReachable, answer.error.text + "; retrying"});
        std::this_thread::sleep_for(kUntilNextTry);
    }
}

/// Replaces the contents, which the daemon has filtered.
void add_diff(responses::EditedFile& entry) {
    entry.diff = entry.hidden ? hidden_change_text(entry) : edit_patch(entry);
    if (entry.before) entry.before->data.reset();
    if (entry.after) entry.after->data.reset();
}

Result<int> watch(const Arguments& arguments, requests::FollowEdits request) {
    const std::string file = arguments.text(kCursorFile);
    std::uint64_t left = arguments.has(kChangesMax) ? arguments.number(kChangesMax) : UINT64_MAX;
    while (left > 0) {
        request.count = std::min(left, requests::Watch::kCountMax);
        Answer answer = ask_until_there(arguments, request);
        if (answer.error.name == "NotFound" && !file.empty())
            answer.error.text += "; to continue from the current state, delete " + file;
        if (answer.error.name == "NotImplemented") answer.error.text = kDaemonIsOlder;
        if (!answer.response) return report(answer.error);
        // A response has either events or edits.
        const auto feed = responses::decode<responses::Feed>(*answer.response);
        auto [edits, more, gaps] = responses::decode<responses::Edits>(*answer.response);
        for (const std::string& gap : gaps) report({kFailed, "edits may be missing: " + gap});
        // As in the daemon, a state transfer is one edit: the cursor cannot point into it.
        std::set<std::uint64_t> records;
        for (const responses::EditedFile& edit : edits) records.insert(edit.sequence);
        left -= std::min<std::uint64_t>(left, feed.events.size() + records.size());
        if (request.patch) std::ranges::for_each(edits, add_diff);
        if (!tell(arguments, feed.events) || !tell(arguments, edits))
            return report({kFailed, "cannot write to standard output"});
        if (std::exchange(request.since, feed.cursor) != feed.cursor && !file.empty())
            CFSGATE_TRY(write_file_atomically(file, feed.cursor + "\n", 0600, Flush::Yes));
    }
    return kOk;
}

Result<int> run_watch(const Arguments& arguments) {
    if (arguments.has(kWatchPatch) && !arguments.has(kWatchSaves))
        return report({kUsage, "watch: --patch requires --saves"});
    if (arguments.has(kExecText) && arguments.json)
        return report({kUsage, "watch: --text and --json cannot be combined"});
    requests::FollowEdits request;
    request.patch = arguments.has(kWatchPatch);
    for (const std::string& operand : arguments.operands) {
        request.paths.push_back(tree_path(arguments, operand));
    }
    if (arguments.has(kSinceCursor)) {
        const auto since = daemon_position(arguments, arguments.text(kSinceCursor));
        if (!since) return report({kUsage, since.error().detail});
        request.since = *since;
    }
    const std::string file = arguments.text(kCursorFile);
    if (file.empty() || request.since) return watch(arguments, std::move(request));
    auto cursor = read_small_file(file, kCursorBytesMax);
    if (cursor) {
        while (cursor->ends_with('\n')) cursor->pop_back();
        if (cursor->empty()) {
            return report({kFailed, file + " contains no cursor; delete it to watch from now on"});
        }
        request.since = std::move(*cursor);
    } else if (cursor.error().code != Errno::NotFound) {
        return report({kFailed, cursor.error().detail});
    }
    return watch(arguments, std::move(request));
}

}  // namespace

const DeclaredCommand kWatchCommand({
    .name = "watch",
    .operands = "[PATH...]",
    .summary = "Follow changes as they happen",
    .description =
        "Reports each change from any node, in order, once it is durable on this node. Continues "
        "across daemon restarts.",
    .examples = {"cfsgate watch nodes", "cfsgate watch --saves -p",
                 "cfsgate watch --exec 'logger -t pve-change' storage.cfg"},
    .options = {kWatchSaves, kWatchPatch, kSinceCursor, kCursorFile, kExec, kExecText, kChangesMax},
    .run = run_watch,
    .listed = {Section::History, 10},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
