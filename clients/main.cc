// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/cli/help.h"
#include "clients/commands/cluster/pvecm.h"
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/selection.h"
#include "clients/terminal/exit_code.h"
#include "clients/terminal/output.h"
#include "store/base/build_version.h"

namespace {

using namespace cfsgate::clients;  // NOLINT(google-build-using-namespace): this file is its user
using cfsgate::EarlyExit;

int run(const Command& command, const std::vector<std::string>& words) {
    auto parsed = parse_arguments(command, words);
    if (const auto* exit = std::get_if<EarlyExit>(&parsed)) {
        std::fputs(exit->output.c_str(), stdout);
        if (!exit->error.empty()) std::fprintf(stderr, "cfsgate: %s\n", exit->error.c_str());
        return exit->code;
    }
    auto& arguments = std::get<Arguments>(parsed);
    const Selection selection = select_instance(command, arguments);
    if (selection.refusal) return report(*selection.refusal);
    const int code = run_command(command, arguments);
    if (!selection.outdated) return code;
    std::fflush(stdout);
    return report({code == kOk ? kLost : static_cast<ExitCode>(code),
                   "the result may be outdated: " + *selection.outdated});
}

bool is_help(const std::string& word) { return word == "--help" || word == "-h" || word == "help"; }

/// For a word that is both a command and a group, as in "history PATH" and "history purge".
bool takes_operand(const std::string& name) {
    const Command* const command = find_command(name);
    return command != nullptr && !command->operands.empty();
}

/// The command's name, of one word or two; taken off the words.
std::string take_name(std::vector<std::string>& words) {
    if (words.empty()) return "";
    // "snapshot --json" and "nfs --help" have no second word.
    const bool alone = words.size() == 1 || words[1].starts_with('-') || is_help(words[1]);
    const bool two =
        !alone && is_command_group(words[0]) &&
        (!takes_operand(words[0]) || find_command(words[0] + " " + words[1]) != nullptr);
    const std::size_t count = two ? 2 : 1;
    const std::string name = two ? words[0] + " " + words[1] : words[0];
    words.erase(words.begin(), words.begin() + static_cast<std::ptrdiff_t>(count));
    return name;
}

int print_output(const std::string& text) {
    std::fputs(text.c_str(), stdout);
    return kOk;
}

int report_unknown(const std::string& name) {
    const std::string group = first_word(name);
    const std::string program = is_command_group(group) ? "cfsgate " + group : "cfsgate";
    const std::vector<std::string> similar = similar_commands(name);
    const std::string hint = similar.empty()
                                 ? "see '" + program + " --help'"
                                 : "did you mean '" + cfsgate::joined(similar, "' or '") + "'?";
    return report({kUsage, "unknown command '" + name + "'; " + hint});
}

/// `cfsgate help [COMMAND]`
int print_help(std::vector<std::string> words) {
    const std::string name = take_name(words);
    if (name.empty() || name.starts_with('-') || is_help(name))
        return print_output(overview_help());
    if (is_command_group(name) && !takes_operand(name)) return print_output(group_help(name));
    const Command* const command = find_command(name);
    return command == nullptr ? report_unknown(name) : print_output(command_help(*command));
}

int dispatch(std::vector<std::string> words) {
    const std::string name = take_name(words);
    if (is_help(name)) return print_help(std::move(words));
    if (name == "--version") return print_output("cfsgate " + cfsgate::build_version() + "\n");
    if (name == "--help-json") return print_output(help_json());
    const bool is_group = is_command_group(name);
    if (is_group && !words.empty() && is_help(words[0])) {
        words[0] = name;
        return print_help(std::move(words));
    }
    if (const Command* const command = find_command(name)) return run(*command, words);
    if (!name.empty() && !is_group) return report_unknown(name);
    std::fputs((is_group ? group_help(name) : overview_help()).c_str(), stderr);
    return kUsage;
}

}  // namespace

int main(int argc, char** argv) {
    std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
    if (argc > 0 && std::string_view(argv[0]).ends_with("pvecm")) return run_pvecm(words);
    return dispatch(std::move(words));
}
