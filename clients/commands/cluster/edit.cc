// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/edit.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/plans/checks.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/diff.h"
#include "clients/terminal/output.h"
#include "store/base/files.h"
#include "store/base/quoting.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr Option kEdited{
    .name = "file", .value = "FILE", .help = "apply FILE instead of opening an editor"};

Result<std::string> edit_text(const std::string& text, const std::string& file) {
    CFSGATE_TRY(write_file_atomically(file, text, 0600, Flush::No));
    const std::string command = "${VISUAL:-${EDITOR:-editor}} " + shell_quote(file);
    // NOLINTNEXTLINE(concurrency-mt-unsafe,bugprone-command-processor): $EDITOR is a shell command
    const int code = std::system(command.c_str());
    if (code != 0) {
        ::unlink(file.c_str());
        return fail(Errno::Interrupted, "the editor failed; nothing was changed");
    }
    return read_small_file(file, limits::kFileBytesMax);
}

}  // namespace

Result<int> run_cluster_edit(const Arguments& arguments, Environment& environment) {
    const ClusterState state = inspect_cluster(environment);
    const auto problems = problems_of_change(state);
    if (!problems.empty()) {
        return refuse(arguments, problems.front().text + "; " + problems.front().cure, kFailed);
    }
    const std::string file = "/run/corosync.conf." + std::to_string(::getpid());
    const auto text =
        CFSGATE_TRY(arguments.has(kEdited) ? environment.local().read_file(arguments.text(kEdited))
                                           : edit_text(*state.configuration, file));
    if (!arguments.json) {
        const std::string difference =
            unified_diff(*state.configuration, text, "corosync.conf", "corosync.conf, edited");
        std::fputs(difference.c_str(), stdout);
        std::fflush(stdout);
    }
    const int code = run_change(arguments, environment, [&](const ClusterState& now) {
        Plan plan = plan_edit(now, text);
        if (now.configuration != state.configuration) {
            plan.problems.push_back(
                {"", "another command changed corosync.conf while it was being edited",
                 "repeat the edit"});
        }
        return plan;
    });
    if (arguments.has(kEdited)) return code;
    if (code == kOk) {
        ::unlink(file.c_str());
    } else {
        std::fprintf(
            stderr,
            "The edited file was kept. Correct it, then run: cfsgate cluster edit --file %s\n",
            file.c_str());
    }
    return code;
}

const DeclaredCommand kClusterEditCommand({
    .name = "cluster edit",
    .summary = "Edit and distribute corosync.conf",
    .description =
        "Opens the file in $VISUAL or $EDITOR, validates it, increments config_version and applies "
        "it on all members. Rejects text that corosync or Proxmox VE would misread, and rolls back "
        "if the cluster does not work with the result.",
    .examples = {"cfsgate cluster edit",
                 "cfsgate cluster edit --file /root/corosync.conf.new --dry-run"},
    .options = restart_options({kEdited}),
    .run = on_this_host<run_cluster_edit>,
    .listed = {Section::Networks, 7},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
