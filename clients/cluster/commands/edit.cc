// SPDX-License-Identifier: Apache-2.0
// An administrator's own change of corosync.conf, looked at before anybody gets it.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <set>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/text/diff.h"
#include "clients/text/output.h"
#include "store/base/files.h"
#include "store/model/limits.h"

namespace cfsgate::clients {

Plan plan_edit(const Host& host, const std::string& text) {
    Plan plan;
    plan.done = "all members run with this corosync.conf";
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    const std::uint64_t version = config_version_of(*host.tree).value_or(0);
    const auto next = with_config_version(text, version + 1);
    // The tree's text differs from a file in its version alone after a call that was killed.
    if (next && *next == with_config_version(*host.tree, version + 1).value_or("")) {
        plan.steps = steps_to_finish_change(host);
        return plan;
    }
    for (const std::string& reason : impossible_changes(*host.tree, text)) {
        plan.problems.push_back({"", reason, "edit it again"});
    }
    if (!next) {
        plan.problems.push_back({"", next.error().detail, "edit it again"});
        return plan;
    }
    append(plan.problems, problems_of_qdevice_votes(*host.tree, *next));
    Host after = host;
    after.tree = *next;
    const std::set<unsigned> links = links_in(members_of(after));
    std::set<unsigned> kept = links_in(members_of(host));
    std::erase_if(kept, [&](unsigned link) { return !links.contains(link); });
    // The links need not be there if the text of now is at fault.
    const auto wait_before = await_links(host, kept);
    if (wait_before && host.runs_tree) plan.steps.push_back(*wait_before);
    plan.steps.push_back(change_configuration(host, *next));
    if (const auto wait = await_links(after, links)) plan.steps.push_back(*wait);
    return plan;
}

namespace {

constexpr Option kEdited{
    .name = "file", .value = "FILE", .help = "apply FILE instead of opening an editor"};

Result<std::string> edit_text(const std::string& text, const std::string& file) {
    CFSGATE_TRY(write_file_atomically(file, text, 0600, Flush::No));
    const char* editor = std::getenv("VISUAL");
    if (editor == nullptr) editor = std::getenv("EDITOR");
    const std::string command = std::string(editor == nullptr ? "editor" : editor) + " " + file;
    const int code = std::system(command.c_str());
    if (code != 0) {
        ::unlink(file.c_str());
        return fail(Errno::Interrupted, "the editor ended with an error; nothing was changed");
    }
    return read_small_file(file, limits::kFileBytesMax);
}

int run_cluster_edit(const Arguments& arguments) {
    const Machine machine(arguments);
    const Host host = machine.look();
    const auto problems = problems_of_change(host);
    if (!problems.empty()) {
        return refuse(arguments, problems.front().text + "; " + problems.front().cure, kFailed);
    }
    const std::string file = "/run/corosync.conf." + std::to_string(::getpid());
    const auto text = arguments.has(kEdited)
                          ? read_small_file(arguments.text(kEdited), limits::kFileBytesMax)
                          : edit_text(*host.tree, file);
    if (!text) return refuse(arguments, text.error().detail, kFailed);
    if (!arguments.json) {
        const std::string difference =
            unified_diff(*host.tree, *text, "corosync.conf", "corosync.conf, edited");
        std::fputs(difference.c_str(), stdout);
        std::fflush(stdout);
    }
    const int code = run_change(arguments, [&](const Host& now) {
        Plan plan = plan_edit(now, *text);
        if (now.tree != host.tree) {
            plan.problems.push_back(
                {"", "somebody else has changed corosync.conf meanwhile", "edit it again"});
        }
        return plan;
    });
    if (arguments.has(kEdited)) return code;
    if (code == kOk) {
        ::unlink(file.c_str());
    } else {
        std::fprintf(stderr, "Your text is kept. Mend it, then: cfsgate cluster edit --file %s\n",
                     file.c_str());
    }
    return code;
}

}  // namespace

const Command kClusterEditCommand{
    .name = "cluster edit",
    .summary = "Edit and distribute corosync.conf",
    .description =
        "Opens the file in $VISUAL or $EDITOR, validates it, increments config_version and applies "
        "it on all members. Rolls back if the cluster does not work with the result.",
    .examples = {"cfsgate cluster edit",
                 "cfsgate cluster edit --file /root/corosync.conf.new --dry-run"},
    .options = restart_options({kEdited}),
    .run = run_cluster_edit,
};

}  // namespace cfsgate::clients
