// SPDX-License-Identifier: Apache-2.0
#include <filesystem>

#include "clients/commands/command_table.h"
#include "clients/git/outcomes.h"
#include "clients/git/update.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/output.h"
#include "store/base/display.h"
#include "store/base/text.h"
#include "store/pve/export_filter.h"

namespace cfsgate::clients {
namespace {

constexpr Option kPushExport{.name = "push",
                             .help = "then push the branch main to each remote of the repository"};

struct Pushes {
    std::vector<std::string> done;
    std::string problem;
};

/// Never forced, so a remote branch with other commits is a problem.
Pushes push_everywhere(const git::Repository& repository) {
    const auto remotes = repository.run({"remote"});
    if (!remotes) return {{}, remotes.error().detail};
    const std::string refspec = std::string(git::kBranch) + ":" + git::kBranch;
    Pushes pushes;
    for (const std::string_view name : split_words(*remotes, "\n")) {
        const std::string remote(name);
        if (const auto pushed = repository.run({"push", "--quiet", "--", remote, refspec})) {
            pushes.done.push_back(remote);
        } else {
            pushes.problem +=
                (pushes.problem.empty() ? "" : "; ") + remote + ": " + pushed.error().detail;
        }
    }
    return pushes;
}

void print_update(const git::Update& update, const std::string& directory,
                  const std::optional<Pushes>& pushes) {
    print_line(directory + " is at version " + std::to_string(update.version) + ": " +
               counted(update.commits, "new commit"));
    if (update.previous_format < git::kPositionFormat && update.hidden > 0) {
        print_line(
            "hid " + counted(update.hidden, "value") +
            " that may be secret; to list them, run there: git grep 'hidden by cfsgate' main");
        print_line("to show more, set export-show in the daemon's configuration file");
    }
    if (update.gaps > 0)
        print_line("history has gaps; to list them, run there: git log --grep ^Gap:");
    if (update.is_waiting)
        print_line("the newest edit is still in progress; a later run exports it");
    if (!pushes) return;
    for (const std::string& remote : pushes->done) print_line("pushed to " + remote);
    if (pushes->done.empty() && pushes->problem.empty())
        print_line("not pushed: the repository has no remote");
}

int run_git_export(const Arguments& arguments) {
    const std::string cannot = "cannot export to " + arguments.operands[0] + ": ";
    std::error_code error;
    std::filesystem::path resolved = std::filesystem::absolute(arguments.operands[0], error);
    if (!error) resolved = std::filesystem::weakly_canonical(resolved, error);
    if (error) return report({kFailed, cannot + error.message()});
    const std::string directory = resolved.has_filename() ? resolved : resolved.parent_path();
    if (path_below(arguments.mount, directory))
        return report({kUsage, cannot +
                                   "it would record its own changes; name a directory outside " +
                                   arguments.mount});
    const auto repository = git::Repository::lock(directory);
    if (!repository) return report({kFailed, cannot + repository.error().detail});

    const auto update = git::update_export(arguments.control, *repository);
    std::optional<Pushes> pushes;
    if (update && arguments.has(kPushExport)) pushes = push_everywhere(*repository);
    Status recorded = git::record_outcome(arguments.control, directory, git::Run::Update,
                                          update ? "" : update.error().detail);
    if (recorded && pushes)
        recorded =
            git::record_outcome(arguments.control, directory, git::Run::Push, pushes->problem);
    int code = kOk;
    if (!recorded)
        code = report(
            {kFailed, "cannot record the result for cfsgate status: " + recorded.error().detail});
    if (!update) return report({kFailed, cannot + update.error().detail});
    if (pushes && !pushes->problem.empty())
        code = report({kFailed, "cannot push to " + pushes->problem});
    if (update->previous_format == 1 && update->commits > 0 && !arguments.json) {
        report({kOk,
                "warning: the older commits can contain secrets, such as webhook URLs; see the "
                "upgrade notes"});
    }
    if (!arguments.json) {
        print_update(*update, directory, pushes);
        return code;
    }
    print_json({{"ok", code == kOk},
                {"version", update->version},
                {"commits", update->commits},
                {"gaps", update->gaps},
                {"hidden", update->hidden},
                {"waiting", update->is_waiting},
                {"pushed", pushes.value_or(Pushes()).done}});
    return code;
}

HelpList harmless_keys_help(const Command& /*command*/) {
    return {"Harmless keys, also in numbered forms such as net0; others are hidden",
            pve::harmless_keys_by_files()};
}

}  // namespace

const DeclaredCommand kGitExportCommand({
    .name = "git-export",
    .operands = "DIR",
    .summary = "Create or update a Git repository of all edits",
    .description =
        "Adds one commit for each new edit, with its author and time, to the branch main of the "
        "bare "
        "repository DIR. Credentials and runtime state are left out, and every value that is not "
        "known to be harmless is replaced by a keyed hash. DIR must be new, empty or an "
        "earlier export. An interrupted export can be repeated. cfsgate-git-export.timer runs this "
        "every five minutes.",
    .examples = {"cfsgate git-export /var/lib/cfsgate-git",
                 "cfsgate git-export --push /var/lib/cfsgate-git"},
    .options = {kPushExport},
    .run = run_git_export,
    .listed = {Section::Backup, 9},
    .use = {Reach::Daemon, InShadow::Reads},
    .help_list = harmless_keys_help,
});

}  // namespace cfsgate::clients
