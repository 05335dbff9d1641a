// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/repair.h"

#include <cstdio>
#include <ctime>

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/exchange.h"
#include "store/files/layout.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

json to_json(const store::FinishedExchange& finished) {
    return {{"aside", finished.aside}, {"report", finished.report}};
}

json to_json(const store::RepairReport& report, const std::vector<std::string>& notes) {
    json taken = json::array();
    for (const auto& out : report.found.mending.taken_out) {
        taken.push_back({{"where", out.path}, {"what", out.why}});
    }
    return {{"ok", true},
            {"repaired", report.repaired},
            {"damaged", responses::encode(report.found.damage)},
            {"changed", responses::encode(report.found.mending.changed)},
            {"taken_out", std::move(taken)},
            {"lost", responses::encode(report.found.lost)},
            {"notes", report.found.loses_something() ? json(notes) : json::array()},
            {"source", report.found.source},
            {"version", report.version.value()},
            {"entries", report.found.tree.nodes().size()},
            {"aside", report.aside},
            {"finished", report.finished ? to_json(*report.finished) : json()}};
}

void print_finished(const std::string& state, const store::FinishedExchange& finished) {
    for (const std::string& line : finished.report) print_line(line);
    std::string text = state + ": completed an interrupted store replacement";
    if (!finished.aside.empty()) {
        text += "; the previous files are in " + state + "/" + finished.aside;
    }
    if (!finished.report.empty()) text += ", with this report";
    print_line(text);
}

void print_repair(const Arguments& arguments, const store::RepairReport& report,
                  const std::vector<std::string>& notes) {
    if (arguments.json) {
        print_json(to_json(report, notes));
        return;
    }
    if (report.finished) print_finished(arguments.state, *report.finished);
    for (const std::string& line : store::describe(report.found, notes)) print_line(line);
    const auto version = static_cast<unsigned long long>(report.version.value());
    const std::size_t entries = report.found.tree.nodes().size();
    const char* state = arguments.state.c_str();
    if (report.found.is_well()) {
        std::printf("%s: no %sproblems found; version %llu, %zu entries\n", state,
                    report.finished ? "further " : "", version, entries);
    } else if (arguments.has(kDryRun)) {
        std::printf("%s: would be rebuilt from %s: version %llu, %zu entries\n", state,
                    report.found.source.c_str(), version, entries);
    } else {
        std::printf(
            "%s: repaired from %s: version %llu, %zu entries; the corrupt files are in "
            "%s/%s\n",
            state, report.found.source.c_str(), version, entries, state, report.aside.c_str());
    }
}

Result<store::RepairReport> look(const Arguments& arguments) {
    if (store::exchange_is_under_way(arguments.state)) {
        return fail(Errno::Busy, arguments.state +
                                     ": a store replacement was interrupted; "
                                     "start the daemon, or run this without --dry-run");
    }
    store::RepairReport report;
    report.found = CFSGATE_TRY(store::salvage(arguments.state));
    report.version = report.found.tree.head().version;
    return report;
}

/// The config.db in the directory is mostly a copy of the tree, which the daemon replaces with the next one.
/// After a loss nobody else may have what is in it.
void keep_config_db(const std::string& directory, store::RepairOptions& options) {
    const auto mark = store::mark_that_keeps_config_db(directory);
    // One that cannot be looked at is not replaced either.
    if (!mark || !*mark) return;
    options.files.push_back(**mark);
    const auto database = store::read_config_db(store::config_db_path(directory));
    options.notes.push_back(
        "kept: config.db: may contain the lost data; " +
        (database ? "it contains version " + std::to_string(database->head.version.value())
                  : "it is unreadable"));
}

Result<int> run_repair(const Arguments& arguments) {
    const OfflineAccess access = lock_state(arguments);
    if (!access.lock) return report(access.error);
    store::RepairOptions options;
    keep_config_db(arguments.state, options);
    const auto done = CFSGATE_TRY(
        arguments.has(kDryRun)
            ? look(arguments)
            : store::repair(arguments.state, store::folder_time(std::time(nullptr)), options));
    print_repair(arguments, done, options.notes);
    if (done.loses_something()) return kLost;
    return arguments.has(kDryRun) && !done.found.is_well() ? kFailed : kOk;
}

}  // namespace

const DeclaredCommand kRepairCommand({
    .name = "repair",
    .summary = "Repair a corrupt store",
    .description =
        "Rebuilds the store from its intact parts, moves the corrupt files aside and lists any "
        "lost data. The daemon must be stopped. Exits with 5 if data is lost. With --dry-run, "
        "exits with 1 if the store is corrupt but no data would be lost.",
    .examples = {"cfsgate repair --dry-run", "cfsgate repair"},
    .options = {kDryRun},
    .run = run_repair,
    .listed = {Section::Backup, 5},
    .use = {Reach::Files, InShadow::Allowed},
});

}  // namespace cfsgate::clients
