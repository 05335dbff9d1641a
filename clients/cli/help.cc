// SPDX-License-Identifier: Apache-2.0
#include "clients/cli/help.h"

#include <cstddef>
#include <string_view>
#include <vector>

#include "store/base/help_text.h"

namespace cfsgate::clients {
namespace {

std::vector<OptionHelp> help_of(const std::vector<Option>& options) {
    const auto text = [](const char* optional) { return optional == nullptr ? "" : optional; };
    std::vector<OptionHelp> described;
    for (const Option& option : options) {
        const std::string names = option.name;
        const std::size_t comma = names.find(',');
        described.push_back(
            {.name = names.substr(0, comma),
             .letter = comma == std::string::npos ? "" : names.substr(comma + 1),
             .value = text(option.value),
             .text = std::string(option.help) + (option.repeats ? "; repeatable" : ""),
             .initial = text(option.initial),
             .file_key = text(option.file_key)});
    }
    return described;
}

std::vector<std::string> usage_lines(const Command& command) {
    std::vector<std::string> lines = command.forms;
    if (lines.empty()) lines.push_back(command.operands);
    for (std::string& line : lines) {
        line = "cfsgate " + command.name + " [OPTION...]" + (line.empty() ? "" : " ") + line;
    }
    return lines;
}

HelpList help_list_of(const Command& command) {
    return command.help_list == nullptr ? HelpList{} : command.help_list(command);
}

std::string format_help_list(const HelpList& list) {
    constexpr std::size_t kTextColumn = 28;
    if (list.entries.empty()) return "";
    std::string text = "\n" + list.title + ":\n";
    for (const auto& [term, meaning] : list.entries)
        text += wrap_help(meaning, "  " + term, kTextColumn);
    return text;
}

}  // namespace

std::string command_help(const Command& command) {
    std::string text = command.summary + "\n\n";
    const char* label = "Usage: ";
    for (const std::string& line : usage_lines(command)) {
        text += label + line + "\n";
        label = "       ";
    }
    if (!command.description.empty()) text += "\n" + wrap_help(command.description);
    if (!command.examples.empty()) text += "\nExamples:\n";
    for (const std::string& example : command.examples) text += "  " + example + "\n";
    return text + format_options("Options", help_of(command.options)) +
           format_help_list(help_list_of(command)) +
           format_options("Global options", help_of(global_options(command)));
}

nlohmann::json command_json(const Command& command, std::string_view section) {
    const HelpList list = help_list_of(command);
    return {{"name", command.name},
            {"alias", command.alias},
            {"section", section},
            {"operands", command.operands},
            {"usage", usage_lines(command)},
            {"summary", command.summary},
            {"description", command.description},
            {"examples", command.examples},
            {"list_title", list.title},
            {"list_entries", list.entries},
            {"options", options_to_json<nlohmann::json>(help_of(command.options))},
            {"global_options", options_to_json<nlohmann::json>(help_of(global_options(command)))}};
}

}  // namespace cfsgate::clients
