// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <set>

#include "clients/commands/commands.h"
#include "clients/history/plain_files.h"
#include "clients/history/position.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "store/rescue/backup.h"

namespace cfsgate::clients {
namespace {

int run_checkout(const Arguments& arguments) {
    const std::string& directory = arguments.operands[1];
    const auto position = daemon_position(arguments, arguments.operands[0]);
    if (!position) return report({kUsage, position.error().detail});
    std::error_code unknown;  // then creating the directory fails too
    if (path_below(arguments.mount,
                   std::filesystem::weakly_canonical(directory, unknown).string())) {
        return report(
            {kUsage, "cannot check out into " + arguments.mount +
                         ", where private files would become readable; name another directory"});
    }
    Answer answer = ask(arguments.control, requests::Checkout{*position});
    if (!answer.response) return report(answer.error);
    const auto state = store::decode_backup(answer.body, "the daemon's response");
    if (!state) return report({kFailed, state.error().detail});
    std::set<InodeNumber> purged;
    for (const nlohmann::json& inode : list_field(*answer.response, {"purged"})) {
        purged.emplace(number_field(inode, {}).value_or(0));
    }
    const auto written = write_plain_files(state->tree, purged, directory);
    if (!written) return report({kFailed, "cannot check out: " + written.error().detail});
    if (arguments.json) {
        print_json({{"ok", true},
                    {"position", field(*answer.response, {"position"})},
                    {"files", written->files},
                    {"purged", written->purged}});
        return kOk;
    }
    for (const std::string& path : written->purged) {
        print_line("skipped: " + path + " (the content of this version has been purged)");
    }
    print_line("checked out version " + text_field(*answer.response, {"position", "version"}) +
               " into " + directory + ": " + std::to_string(written->files) + " files");
    return kOk;
}

}  // namespace

const Command kCheckoutCommand{
    .name = "checkout",
    .operands = "POSITION DIR",
    .summary = "Write an earlier state as plain files",
    .description = std::string("DIR must be new or empty. Private files are readable by root only. "
                               "cfsgate restore --from DIR is the counterpart. ") +
                   kPositionHelp,
    .examples = {"cfsgate checkout yesterday /root/pve-yesterday"},
    .run = run_checkout,
};

}  // namespace cfsgate::clients
