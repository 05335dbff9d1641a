// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/repair.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <sstream>

#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/new_store.h"
#include "store/model/corosync_conf.h"
#include "store/recovery/leftovers.h"
#include "store/rescue/checker.h"

namespace cfsgate::store {
namespace {

constexpr const char* kReportName = "report";
/// How the lines of a report begin that tell of a loss.
constexpr const char* kTakenOut = "taken out: ";
constexpr const char* kLost = "lost: ";

// --- The new files ---

/// The record at which the repaired store goes on. A tree that differs from the journal's gets a place of its own
/// behind all that is known. Its version too, so that no number is given a second time; but not in a
/// cluster, where the newest version counts, and a repaired tree must not win over the whole ones of
/// others.
NewStore make_plan(const Salvage& found) {
    NewStore plan;
    plan.state = found.state;
    plan.head = found.tree.head();
    plan.journal = found.tree.journal();
    plan.segment = found.last_segment + 1;
    plan.segment_bytes = StoreOptions().segment_bytes;
    plan.map_bytes = StoreOptions().map_bytes;
    if (!found.loses_something() && found.mending.nothing()) return plan;
    plan.state.has_copy = false;
    plan.journal = Sequence(found.last_known.value() + 1);
    if (found.tree.find(kCorosyncConfFile) == nullptr) {
        plan.head.version = Version(found.newest_known.value() + 1);
    }
    return plan;
}

Status check_made(const std::string& folder) {
    const auto environment =
        CFSGATE_TRY(lmdb::Environment::open({.file = folder + "/" + kTreeFileName,
                                             .map_bytes = StoreOptions().map_bytes,
                                             .read_only = true,
                                             .alone = true}));
    const auto reader =
        CFSGATE_TRY(TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(*environment))));
    const CheckReport checked = CFSGATE_TRY(check_tree_and_tables(*reader));
    if (checked.findings.empty()) return {};
    const Finding& first = checked.findings.front();
    return fail(Errno::Corrupt,
                "the repaired store failed verification: " + first.where + ": " + first.what);
}

// --- What is moved aside ---

/// For a terminal and for a file's name: names in a damaged tree can hold anything.
std::string printable(std::string_view text) {
    constexpr std::size_t kBytesMax = 200;
    std::string out;
    for (const char c : text.substr(0, kBytesMax)) {
        const auto byte = static_cast<unsigned char>(c);
        out.push_back(byte >= 0x20 && byte != 0x7f ? c : '?');
    }
    return out;
}

/// A name that no directory minds.
std::string plain_name(const Entry& entry) {
    std::string name = printable(entry.inode.name);
    std::replace(name.begin(), name.end(), '/', '_');
    return "inode-" + std::to_string(entry.inode.number.value()) + "." + name;
}

Status write_found(const std::string& folder, const Salvage& found,
                   const std::vector<std::string>& notes) {
    std::string text;
    for (const std::string& line : describe(found, notes)) text += line + "\n";
    CFSGATE_TRY(replace_file(folder, kReportName, text));
    if (found.mending.taken_out.empty()) return {};
    const std::string place = folder + "/lost+found";
    if (::mkdir(place.c_str(), 0700) != 0) return fail_posix(errno, place);
    std::string list;
    for (const Mending::TakenOut& taken : found.mending.taken_out) {
        const std::string name = plain_name(taken.entry);
        list += name + "\t" + printable(taken.path) + "\t" + taken.why + "\n";
        if (!taken.entry.content.empty()) {
            CFSGATE_TRY(replace_file(place, name, taken.entry.content));
        }
    }
    return replace_file(place, "list", list);
}

Status make_files(const std::string& folder, const Salvage& found, const RepairOptions& options) {
    if (found.loses_something()) {
        for (const auto& [name, bytes] : options.files) {
            CFSGATE_TRY(replace_file(folder, name, bytes));
        }
    }
    CFSGATE_TRY(make_store(folder, make_plan(found), CFSGATE_TRY(copy_entries(found.tree))));
    CFSGATE_TRY(check_made(folder));
    return write_found(folder_for_old_files(folder), found, options.notes);
}

Result<std::string> replace_store(const std::string& directory, const Salvage& found,
                                  const std::string& aside, const RepairOptions& options) {
    Exchange exchange{.out = found.unused, .aside = aside, .before_step = options.before_step};
    exchange.out.insert(exchange.out.end(),
                        {kTreeFileName, std::string(kTreeFileName) + "-lock", kDamagedTreeName});
    const std::string folder = CFSGATE_TRY(begin_new_store(directory));
    const Status made = make_files(folder, found, options);
    auto done = made ? exchange_files(directory, exchange)
                     : Result<std::string>(tl::unexpected(made.error()));
    if (!done && !exchange_is_under_way(directory)) drop_new_store(directory);
    return done;
}

// --- An earlier repair ---

/// A report that cannot be read may tell of losses.
std::vector<std::string> read_report(const std::string& folder) {
    const auto text = read_file(folder + "/" + kReportName);
    if (!text && text.error().code == Errno::NotFound) return {};
    if (!text) return {kLost + text.error().detail};
    std::vector<std::string> lines;
    std::istringstream in(*text);
    for (std::string line; std::getline(in, line);) lines.push_back(line);
    return lines;
}

}  // namespace

bool FinishedExchange::loses_something() const {
    return std::any_of(report.begin(), report.end(), [](const std::string& line) {
        return line.starts_with(kLost) || line.starts_with(kTakenOut);
    });
}

std::vector<std::string> describe(const Salvage& found, const std::vector<std::string>& notes) {
    std::vector<std::string> lines;
    for (const Finding& finding : found.damage) {
        lines.push_back("corrupt: " + finding.where + ": " + finding.what);
    }
    for (const Finding& change : found.mending.changed) {
        lines.push_back("changed: " + printable(change.where) + ": " + change.what);
    }
    for (const Mending::TakenOut& taken : found.mending.taken_out) {
        lines.push_back(kTakenOut + printable(taken.path) + ": " + taken.why);
    }
    for (const Finding& lost : found.lost) {
        lines.push_back(kLost + lost.where + ": " + lost.what);
    }
    if (found.loses_something()) lines.insert(lines.end(), notes.begin(), notes.end());
    return lines;
}

Result<RepairReport> repair(const std::string& directory, const std::string& folder_time,
                            const RepairOptions& options) {
    RepairReport report;
    if (const auto aside = CFSGATE_TRY(finish_exchange(directory, options.before_step))) {
        report.aside = *aside;
        report.repaired = true;
        report.finished = FinishedExchange{*aside, {}};
        if (!aside->empty()) report.finished->report = read_report(directory + "/" + *aside);
    }
    report.found = CFSGATE_TRY(salvage(directory, options.salvage));
    if (report.found.has_leftovers && !report.found.is_well()) {
        // They must not look like part of the repaired store.
        CFSGATE_TRY(resolve_leftovers(directory, Keep::Archive, options.before_step));
        report.found = CFSGATE_TRY(salvage(directory, options.salvage));
    }
    report.version = report.found.tree.head().version;
    if (report.found.is_well()) return report;
    report.version = make_plan(report.found).head.version;
    report.aside =
        CFSGATE_TRY(replace_store(directory, report.found, kDamagedPrefix + folder_time, options));
    report.repaired = true;
    return report;
}

}  // namespace cfsgate::store
