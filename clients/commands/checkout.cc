// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <set>

#include "clients/commands/backup_source.h"
#include "clients/commands/command_table.h"
#include "clients/history/plain_files.h"
#include "clients/history/position.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "store/rescue/backup.h"

namespace cfsgate::clients {
namespace {

int check_out(const Arguments& arguments, const store::MemoryTree& tree,
              const nlohmann::json& response) {
    const std::string& directory = arguments.operands.back();
    const auto state = responses::decode<responses::CheckedOut>(response);
    const std::set<InodeNumber> purged(state.purged.begin(), state.purged.end());
    const auto written = write_plain_files(tree, purged, directory);
    if (!written) return report({kFailed, "cannot check out: " + written.error().detail});
    if (arguments.json) {
        print_json({{"ok", true},
                    {"position", field(response, {"position"})},
                    {"files", written->files},
                    {"purged", written->purged}});
        return kOk;
    }
    for (const std::string& path : written->purged) {
        print_line("skipped: " + path + " (the content of this version has been purged)");
    }
    print_line("checked out version " + std::to_string(state.position.version) + " into " +
               directory + ": " + std::to_string(written->files) + " files");
    return kOk;
}

Result<int> run_checkout(const Arguments& arguments) {
    if (arguments.operands.size() != (has_from(arguments) ? 1U : 2U)) {
        return report(
            {kUsage,
             "checkout: wrong number of arguments: expected POSITION DIR, or --from FILE DIR"});
    }
    const std::string& directory = arguments.operands.back();
    std::error_code unknown;  // then creating the directory fails too
    if (path_below(arguments.mount,
                   std::filesystem::weakly_canonical(directory, unknown).string())) {
        return report(
            {kUsage, "cannot check out into " + arguments.mount +
                         ", where private files would become readable; name another directory"});
    }
    if (has_from(arguments)) {
        const auto source = CFSGATE_TRY(open_source(arguments));
        const TreeHead head = source.files.tree.head();
        return check_out(arguments, source.files.tree,
                         {{"position", {{"version", head.version.value()}, {"time", head.mtime}}}});
    }
    const auto position = daemon_position(arguments, arguments.operands[0]);
    if (!position) return report({kUsage, position.error().detail});
    const Answer answer = ask(arguments.control, requests::Checkout{*position});
    if (!answer.response) return report(answer.error);
    const auto state = CFSGATE_TRY(store::decode_backup(answer.body, "the daemon's response"));
    return check_out(arguments, state.tree, *answer.response);
}

}  // namespace

const DeclaredCommand kCheckoutCommand({
    .name = "checkout",
    .operands = "[POSITION] DIR",
    .forms = {"POSITION DIR", "--from FILE DIR"},
    .summary = "Write an earlier state as plain files",
    .description = std::string("DIR must be new or empty. Private files are readable by root only. "
                               "cfsgate restore --from DIR is the counterpart. ") +
                   kPositionHelp,
    .examples = {"cfsgate checkout yesterday /root/pve-yesterday"},
    .options = {kFromBackup, kBackupKey},
    .run = run_checkout,
    .listed = {Section::History, 6},
    .use = {Reach::Daemon, InShadow::Reads},
    .use_with = {{kFromBackup, {Reach::None, InShadow::Allowed}}},
});

}  // namespace cfsgate::clients
