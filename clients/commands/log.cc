// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>
#include <set>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/history/position.h"
#include "clients/history/who.h"
#include "clients/instance/control_client.h"
#include "clients/instance/known_path.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/change.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"
#include "store/base/quoting.h"
#include "store/base/shell_operand.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kCount{.name = "count,n",
                        .value = "COUNT",
                        .help = "maximum number of changes to show",
                        .initial = "100",
                        .max = 1'000'000'000};
constexpr Option kSince{.name = "since", .value = "TIME", .help = "show changes at or after TIME"};
constexpr Option kUntil{.name = "until", .value = "TIME", .help = "show changes at or before TIME"};
constexpr Option kReverse{.name = "reverse", .help = "start with the oldest change"};

TableRow row_of(const responses::Record& record) {
    return {std::to_string(record.version),
            "#" + std::to_string(record.sequence),
            time_text(record.time),
            or_dash(record.node_name.value_or("")),
            or_dash(who_text(record)),
            record.what,
            change_text(record)};
}

/// The records that the journal has lost.
std::string gap_text(const responses::RecordGap& gap) {
    const auto [first, last] = gap;
    const std::string end = "#" + std::to_string(last);
    if (first == last) return "record " + end;
    return "records " + (first == 0 ? "" : "#" + std::to_string(first) + " ") + "to " + end;
}

/// Prints one page at a time, so that memory use does not depend on the number of records.
class LogPrinter {
public:
    explicit LogPrinter(bool as_json) : as_json_(as_json) {}

    void print(const std::vector<responses::Record>& records) {
        if (!as_json_) {
            std::vector<TableRow> rows;
            for (const responses::Record& record : records) rows.push_back(row_of(record));
            return print_lines(table_lines(std::move(rows)));
        }
        if (!std::exchange(started_, true)) std::fputs("{\n  \"records\": [", stdout);
        for (const responses::Record& record : records) {
            std::printf("%s\n    %s", std::exchange(separator_, ","),
                        indented(responses::encode(record), "    ").c_str());
        }
    }

    /// Closes the JSON object, if one was started.
    void finish(const std::vector<responses::RecordGap>& gaps, bool ok) const {
        if (!started_) return;
        std::printf("\n  ],\n  \"gaps\": %s,\n  \"ok\": %s\n}\n",
                    indented(responses::encode(gaps), "  ").c_str(), ok ? "true" : "false");
    }

private:
    static std::string indented(const json& value, const char* margin) {
        std::string text;
        for (const char byte : value.dump(2, ' ', false, json::error_handler_t::replace)) {
            text += byte;
            if (byte == '\n') text += margin;
        }
        return printable_json(text);
    }

    bool as_json_;
    bool started_ = false;
    const char* separator_ = "";
};

/// The journal expires long before the condensed history. Says so if that has edits for this request.
void note_older_edits(const Arguments& arguments, const requests::Log& request) {
    const auto note_failure = [](const AskError& error) {
        // An older daemon has no condensed history.
        if (error.name != "NotImplemented")
            report({kOk, "cannot check for older edits: " + error.text});
    };
    const auto oldest = ask(arguments.control, requests::Log{.count = 1, .oldest_first = true});
    if (!oldest.response) return note_failure(oldest.error);
    const std::vector<responses::Record> first = oldest.decoded().records;
    if (!first.empty() && first[0].sequence == 1) return;
    const auto older =
        ask(arguments.control,
            requests::History{.path = request.path,
                              .since = request.since,
                              .until = request.until,
                              .before = first.empty() ? UINT64_MAX : first[0].sequence,
                              .count = 1});
    if (!older.response) return note_failure(older.error);
    if (older.decoded().edits.empty()) return;
    report({kOk, (first.empty() ? "the log is empty"
                                : "the log reaches back only to " + time_text(first[0].time)) +
                     "; to list older edits, run: cfsgate history" +
                     (request.path ? " " + shell_operand(arguments.operands[0]) : "")});
}

int print_log(const Arguments& arguments, requests::Log request) {
    LogPrinter printer(arguments.json);
    std::vector<responses::RecordGap> gaps;
    std::set<std::string> who_errors;
    bool found_path = false;
    std::uint64_t left = arguments.number(kCount);
    while (left > 0 && std::ferror(stdout) == 0) {
        request.count = std::min(left, requests::Log::kCountMax);
        const auto answer = ask(arguments.control, request);
        if (!answer.response) {
            printer.finish(gaps, false);
            return report(answer.error);
        }
        auto [page, page_gaps] = answer.decoded();
        for (const responses::RecordGap& gap : page_gaps) {
            // Two pages can end in the same segment.
            if (std::find(gaps.begin(), gaps.end(), gap) == gaps.end()) gaps.push_back(gap);
        }
        for (const responses::Record& record : page) found_path = found_path || record.path;
        if (arguments.has(kWho)) {
            for (const std::string& why : ask_who(arguments, request.path.value_or(""), page)) {
                if (who_errors.insert(why).second) report({kFailed, why});
            }
        }
        printer.print(page);
        left -= std::min<std::uint64_t>(left, page.size());
        if (page.size() < request.count) break;
        request.from = page.back().sequence;
    }
    int code = kOk;
    if (gaps.empty() && !found_path && request.path) {
        code = require_known_path(arguments, *request.path, arguments.operands[0]);
    }
    printer.finish(gaps, code == kOk);
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
        return report({kFailed, "cannot write to standard output; the list is incomplete"});
    }
    for (const responses::RecordGap& gap : gaps)
        code = report({kFailed, "the journal is corrupt: this list omits " + gap_text(gap)});
    if (code == kOk && (left > 0 || request.oldest_first)) note_older_edits(arguments, request);
    return code;
}

int run_log(const Arguments& arguments) {
    requests::Log request{.oldest_first = arguments.has(kReverse)};
    if (!arguments.operands.empty()) request.path = tree_path(arguments, arguments.operands[0]);
    Status valid = read_time_option(arguments, kSince, request.since);
    if (valid) valid = read_time_option(arguments, kUntil, request.until);
    if (!valid) return report({kUsage, valid.error().detail});
    return print_log(arguments, std::move(request));
}

}  // namespace

const DeclaredCommand kLogCommand({
    .name = "log",
    .operands = "[PATH]",
    .summary = "List changes, newest first",
    .description =
        "Prints the version, journal record, time, node, author, operation and path of each change "
        "to PATH or below it. TIME is a date and time, a time of day, or an age such as 90m.",
    .examples = {"cfsgate log storage.cfg", "cfsgate log --since 2h --who nodes"},
    .options = {kCount, kSince, kUntil, kReverse, kWho},
    .run = run_log,
    .listed = {Section::History, 9},
    .use = {Reach::Daemon, InShadow::Reads},
});

}  // namespace cfsgate::clients
