// SPDX-License-Identifier: Apache-2.0
#include <optional>

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "gateway/queries/queries.h"
#include "store/base/display.h"
#include "store/files/state_file.h"
#include "store/model/digest.h"
#include "store/rescue/checker.h"
#include "store/rescue/tree_file_probe.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// The daemon's response, and what only a stopped store can tell.
json to_json(const store::CheckReport& report) {
    json answer = responses::encode(queries::describe_check(report, "directory"));
    answer.update({{"ok", true},
                   {"state", report.state},
                   {"journal_segments", report.journal_segments},
                   {"journal_records", report.journal_records},
                   {"snapshots", report.snapshots}});
    return answer;
}

void print_text(const json& answer) {
    const auto checked = responses::decode<responses::Checked>(answer);
    const bool whole = checked.scope == "directory";
    for (const auto& finding : checked.findings) print_line(finding.where + ": " + finding.what);
    for (const auto& note : checked.notes) print_line("note: " + note.where + ": " + note.what);
    print_line(counted(checked.findings.size(), "finding") + " in " +
               (whole ? "the store" : "the current state of the running daemon") + ": version " +
               std::to_string(checked.version) + ", " + std::to_string(checked.entries) +
               (checked.entries == 1 ? " entry" : " entries") + " including the root, " +
               counted(checked.bytes, "byte") + ", checksum " + checked.checksum);
    if (!whole) return;
    const auto count = [&](const char* key, std::string_view noun) {
        return counted(answer.at(key).get<std::uint64_t>(), noun);
    };
    print_line("journal: " + count("journal_records", "record") + " in " +
               count("journal_segments", "segment") + "; " + count("snapshots", "snapshot") +
               "; state " + answer.value("state", ""));
}

/// For a tree.mdb whose damaged pages would end the program: checks everything else. Returns nothing if
/// tree.mdb can be read, or if no start would read it.
std::optional<json> look_past_damaged_pages(const std::string& directory) {
    const auto state = store::read_state_file(directory);
    const bool read_by_start =
        state && (state->clean() || state->boot_id == store::system_boot_id());
    if (!read_by_start) return {};
    const auto probe = store::probe_tree_file(directory + "/tree.mdb");
    if (probe || probe.error().code != Errno::Corrupt) return {};
    const auto found = store::salvage(directory);
    store::CheckReport report;
    report.state = state->clean() ? "clean" : "in use";
    if (!found) {
        report.findings.push_back({"tree.mdb", probe.error().detail});
        return to_json(report);
    }
    report.findings = found->damage;
    report.entries = found->tree.usage().entries;
    report.content_bytes = found->tree.usage().content_bytes;
    report.version = found->tree.head().version.value();
    report.tree_checksum = to_hex(found->tree.checksum());
    return to_json(report);
}

int print_answer(const Arguments& arguments, const json& answer) {
    if (arguments.json) {
        print_json(answer);
    } else {
        print_text(answer);
    }
    return answer["findings"].empty() ? kOk : kFailed;
}

int run_check(const Arguments& arguments) {
    const OfflineAccess access = lock_state(arguments);
    if (!access.lock) {
        if (access.error.code != kInUse) return report(access.error);
        const Answer answer = ask_holder(arguments, encode(requests::Check{}), access.error);
        return answer.response ? print_answer(arguments, *answer.response) : report(answer.error);
    }
    if (const auto damaged = look_past_damaged_pages(arguments.state)) {
        return print_answer(arguments, *damaged);
    }
    const auto checked = store::check_directory(arguments.state);
    if (!checked) return report({kFailed, arguments.state + ": " + checked.error().detail});
    return print_answer(arguments, to_json(*checked));
}

}  // namespace

const DeclaredCommand kCheckCommand({
    .name = "check",
    .summary = "Check the store for corruption",
    .description =
        "Changes nothing. Checks the current state if the daemon is running, and also the journal "
        "and snapshots if it is stopped. Exits with 1 if it finds a problem. Notes name the "
        "unreadable parts of the journal, and files with which pmxcfs cannot start; they do not "
        "change the exit code.",
    .examples = {"cfsgate check", "cfsgate check --state /mnt/old/var/lib/pve-cluster"},
    .run = run_check,
    .listed = {Section::Backup, 4},
    .use = {Reach::Store, InShadow::Allowed},
});

}  // namespace cfsgate::clients
