// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

int print_cat(const Arguments& arguments, const std::string& path, const nlohmann::json& response) {
    if (arguments.json) {
        print_json(response);
        return kOk;
    }
    const auto content = decode_base64(response.value("data", ""));
    if (!content) return report({kFailed, path + ": invalid response from the daemon"});
    const std::size_t written = std::fwrite(content->data(), 1, content->size(), stdout);
    if (written != content->size() || std::fflush(stdout) != 0) {
        return report({kFailed, "cannot write to standard output"});
    }
    return kOk;
}

/// Daemons of earlier releases truncate virtual files at the size limit of stored files.
bool is_truncated(const Arguments& arguments, const std::string& path,
                  const nlohmann::json& response) {
    const auto content = decode_base64(response.value("data", ""));
    if (!content || content->size() != limits::kFileBytesMax) return false;
    const Answer listed = ask(arguments.control, requests::Ls{.path = path});
    if (!listed.response) return false;
    const auto& entries = list_field(*listed.response, {"entries"});
    return !entries.empty() &&
           number_field(entries.front(), {"size"}).value_or(0) > content->size();
}

int run_cat(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    const Answer answer = ask_store(arguments, requests::Get{path});
    if (!answer.response && answer.error.name == "NotFound" &&
        !split_position(arguments.operands[0]).position.empty()) {
        return kShowCommand.run(arguments);  // no file has that name
    }
    if (answer.response && is_truncated(arguments, path, *answer.response)) {
        return report({kFailed, "cannot read " + path +
                                    ": the running daemon truncates it at 1 MiB; read it from " +
                                    arguments.mount + " or upgrade the daemon"});
    }
    return answer.response ? print_cat(arguments, path, *answer.response) : report(answer.error);
}

}  // namespace

const Command kCatCommand{
    .name = "cat",
    .operands = "PATH[@POSITION]",
    .summary = "Print a file",
    .description =
        "PATH is relative to /etc/pve. Reads the store directly if the daemon is not running, or "
        "if --state selects another store. With a position, it is the same as cfsgate show.",
    .examples = {"cfsgate cat storage.cfg"},
    .run = run_cat,
};
const Command kGetCommand{
    .name = "get",
    .operands = "PATH",
    .summary = "Print a file (same as cat)",
    .run = run_cat,
};

}  // namespace cfsgate::clients
