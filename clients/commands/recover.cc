// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/recover.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <optional>

#include "clients/commands/backup_file.h"
#include "clients/commands/command_table.h"
#include "clients/commands/recover_ha_locks.h"
#include "clients/commands/recover_host_files.h"
#include "clients/host/host_names.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/config_db/known_config_db.h"
#include "store/files/authoritative_marker.h"
#include "store/files/layout.h"
#include "store/live/create.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kReplace{.name = "replace",
                          .help = "move an existing store aside and ignore an existing config.db"};
constexpr Option kNewNodeName{.name = "node-name",
                              .value = "NAME",
                              .help = "rename the directory of the backed-up node to nodes/NAME"};
constexpr Option kAuthoritative{
    .name = "authoritative", .help = "make this state replace those of all other cfsgate members"};

/// Of the backup, which the recovery consumes.
struct RecoveryFacts {
    bool has_host_files = false;
    bool has_this_node = false;
    std::optional<std::string> ha_note = {};
};

/// Notes for the administrator; one a line.
std::vector<std::string> advice(const Arguments& arguments, const store::BackupHeader& header,
                                const store::RecoverReport& done, const RecoveryFacts& facts) {
    std::vector<std::string> lines;
    const std::string host = host_name();
    const bool is_host_store = arguments.state == default_paths::kState;
    if (!done.moved_from.empty()) {
        lines.push_back("nodes/" + done.moved_from + " is now nodes/" + done.moved_to +
                        ", with its guests and keys; its certificates still name " +
                        done.moved_from +
                        " and must be reissued with 'cfsgate cluster updatecerts --force'");
    } else if (!done.why_not_moved.empty()) {
        lines.push_back("no node directory was renamed: " + done.why_not_moved);
    } else if (!header.node.empty() && !arguments.has(kNewNodeName) && header.node != host &&
               (done.cluster.empty() || !facts.has_this_node)) {
        lines.push_back("this host is " + host + ", but the backup is from " + header.node + ": " +
                        host + " will not show the guests in nodes/" + header.node +
                        "; to replace that node, recover with --node-name " + host);
    }
    if (!done.still_old.empty()) {
        lines.push_back("these files still refer to " + done.moved_from + ": " +
                        joined(done.still_old));
    }
    if (arguments.has(kAuthoritative)) {
        lines.emplace_back(
            "this state replaces those of the other members when the daemon joins them; "
            "they keep their changes for cfsgate merge");
        lines.emplace_back(
            "before you start the daemon, power off each node that runs a guest which this state "
            "has on another node; that guest would otherwise run twice");
        if (facts.ha_note) lines.push_back(*facts.ha_note);
    } else if (!done.cluster.empty()) {
        lines.push_back(
            "the backup is from cluster " + done.cluster +
            ": the daemon needs corosync, or 'local = yes' at the top of its configuration file. "
            "If other members are still running with their old stores, do not start the daemon; "
            "join the cluster with an empty store");
    } else if (is_host_store && exists("/etc/corosync/authkey")) {
        lines.emplace_back(
            "this host has a corosync authkey, but the backup is from a standalone host: the "
            "daemon will not join any cluster");
    }
    // The package cfsgate-pmxcfs replaces the program with a link.
    if (struct stat info{};
        is_host_store && ::lstat("/usr/bin/pmxcfs", &info) == 0 && S_ISREG(info.st_mode)) {
        lines.emplace_back(
            "pmxcfs does not read this store, so /etc/pve is not restored until cfsgate serves it; "
            "to stay on pmxcfs, enable shadow mode and use cfsgate restore --from");
    }
    if (facts.has_host_files)
        lines.emplace_back("the backup also has host files; see --list, --extract and --install");
    for (const auto& finding : done.mending.changed) {
        lines.push_back("changed: " + finding.where + ": " + finding.what);
    }
    for (const auto& taken : done.mending.taken_out) {
        lines.push_back("omitted: " + taken.path + ": " + taken.why);
    }
    return lines;
}

int print_recover(const Arguments& arguments, const store::BackupHeader& header,
                  const store::RecoverReport& done, const RecoveryFacts& facts) {
    auto lines = advice(arguments, header, done, facts);
    const std::string aside = done.aside.empty() ? "" : arguments.state + "/" + done.aside;
    if (!aside.empty()) lines.insert(lines.begin(), "the previous store was moved to " + aside);
    if (arguments.json) {
        const json answer = {{"ok", true},
                             {"node", header.node},
                             {"cluster", done.cluster},
                             {"time", header.time},
                             {"version", done.head.version.value()},
                             {"entries", done.entries},
                             {"bytes", done.content_bytes},
                             {"moved_from", done.moved_from},
                             {"moved_to", done.moved_to},
                             {"still_old", done.still_old},
                             {"aside", aside},
                             {"notes", lines}};
        print_json(answer);
        return kOk;
    }
    std::printf(
        "%s: recovered from a backup of %s, %s: version %llu, %llu entries\n",
        arguments.state.c_str(), header.node.empty() ? "an unnamed node" : header.node.c_str(),
        time_text(header.time).c_str(), static_cast<unsigned long long>(done.head.version.value()),
        static_cast<unsigned long long>(done.entries));
    for (const std::string& line : lines) print_line("note: " + line);
    return kOk;
}

/// Refuses what is there already, unless it may be replaced. Then the options say how: the store moves to
/// a folder, and config.db counts as known, or it would count more than the recovered store.
Status make_room(const Arguments& arguments, store::RecoverOptions& options) {
    const std::string& state = arguments.state;
    const bool config_db =
        CFSGATE_TRY(store::survey_config_db(state)).change != store::ConfigDbChange::Missing;
    options.files.push_back(CFSGATE_TRY(store::mark_of_config_db(state)));
    if (arguments.has(kReplace)) {
        options.aside = "store-" + store::folder_time(std::time(nullptr));
        return {};
    }
    if (store::Store::exists(state)) {
        return fail(Errno::Exists, state +
                                       ": a store already exists; use --replace to move it aside, "
                                       "or --state to select another directory");
    }
    if (config_db) {
        return fail(Errno::Exists, store::config_db_path(state) +
                                       ": a database already exists; use --replace to keep the "
                                       "file but give the recovered store precedence");
    }
    return {};
}

Result<int> recover_store(const Arguments& arguments) {
    const std::string& file = arguments.operands[0];
    auto backup = CFSGATE_TRY(open_backup(arguments, file));
    const store::BackupHeader header = backup.header;
    RecoveryFacts facts{.has_host_files = !backup.host_files.empty(),
                        .has_this_node = backup.tree.resolve("nodes/" + host_name()).has_value()};
    if (arguments.has(kAuthoritative) && store::cluster_of(backup.tree).empty()) {
        return report(
            {kFailed, file + " is not from a cluster, so --authoritative does not apply"});
    }
    // Only root may read its content.
    ::umask(0027);
    CFSGATE_TRY(make_directory(arguments.state, 0700));
    const OfflineAccess access = lock_state(arguments);
    if (!access.lock) return report(access.error);
    CFSGATE_TRY(store::settle_directory(arguments.state, null_logger()));
    store::RecoverOptions options;
    options.directory = arguments.state;
    options.node_name = arguments.text(kNewNodeName);
    options.time = static_cast<std::uint32_t>(std::time(nullptr));
    if (arguments.has(kAuthoritative)) {
        options.files.emplace_back(store::kAuthoritativeMarker, "");
        facts.ha_note = keep_ha_locks(arguments, *access.lock, backup.tree);
    }
    // Before anything moves: what is refused changes nothing.
    CFSGATE_TRY(store::can_recover(options, backup));
    CFSGATE_TRY(make_room(arguments, options));
    const auto done = CFSGATE_TRY(store::recover(options, std::move(backup)));
    return print_recover(arguments, header, done, facts);
}

Result<int> run_recover(const Arguments& arguments) {
    const auto count = [&](std::initializer_list<Option> options) {
        return std::ranges::count_if(options, [&](const Option& option) {
            return arguments.source(option) == Source::CommandLine;
        });
    };
    const auto refuse = [](const std::string& why) {
        return report({kUsage, "recover: " + why + "; see cfsgate recover --help"});
    };
    for (const Option& option : {kExtractHostFiles, kInstallRoot}) {
        if (count({option}) > 0 && !arguments.has(option))
            return refuse(std::string("--") + option.name + " needs a path");
    }
    if (count({kOverwriteHostFiles, kOtherNodesFiles, kInstallRoot}) > 0 &&
        count({kInstallHostFiles}) == 0)
        return refuse("--foreign, --overwrite and --host-root require --install");
    const auto forms = count({kListHostFiles, kExtractHostFiles, kInstallHostFiles});
    if (forms == 0) return recover_store(arguments);
    if (forms > 1 || count({kReplace, kNewNodeName, kAuthoritative}) > 0)
        return refuse("run --list, --extract, --install and the recovery of a store separately");
    return recover_host_files(arguments);
}

}  // namespace

const DeclaredCommand kRecoverCommand({
    .name = "recover",
    .operands = "FILE",
    .forms = {"FILE", "(--list | --extract DIR | --install PATH) FILE"},
    .summary = "Create a store or restore host files from a backup",
    .description =
        "To create a store, the daemon must be stopped. Refuses to replace an existing store or "
        "config.db without "
        "--replace. If other members of the cluster are still running, rejoin the cluster instead, "
        "or roll all of them back with --authoritative. --list, --extract and --install handle the "
        "host files, such as the corosync authkey, and leave the store alone.",
    .examples = {"cfsgate recover /root/pve.backup",
                 "cfsgate recover --replace --key /root/backup.key /mnt/backup/n1.cfsgate",
                 "cfsgate recover --install /etc/corosync/authkey /root/pve.backup"},
    .options = {kBackupKey, kReplace, kNewNodeName, kAuthoritative, kListHostFiles,
                kExtractHostFiles, kInstallHostFiles, kOverwriteHostFiles, kOtherNodesFiles,
                kInstallRoot},
    .run = run_recover,
    .listed = {Section::Backup, 3},
    .use = {Reach::Files, InShadow::Refused},
    .use_with = {{kExtractHostFiles, {Reach::None, InShadow::Allowed}},
                 {kInstallHostFiles, {Reach::None, InShadow::Allowed}},
                 {kListHostFiles, {Reach::None, InShadow::Allowed}}},
});

}  // namespace cfsgate::clients
