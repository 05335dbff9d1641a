// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/pvecm_arguments.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/terminal/output.h"
#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

std::optional<bool> pvecm_boolean(const std::string& word) {
    const std::string text = pve::to_lower(word);
    if (text.empty() || text == "1" || text == "on" || text == "yes" || text == "true") return true;
    if (text == "0" || text == "off" || text == "no" || text == "false") return false;
    return {};
}

/// The leading words of a command line, expanded.
struct PvecmName {
    std::string name;
    const PvecmCommand* command = nullptr;  ///< null if `name` is a group or is ambiguous
    std::size_t words = 0;
};

/// The words that can follow `prefix` in a command name and that `word` is or abbreviates.
std::set<std::string> expand_pvecm_word(const std::string& prefix, const std::string& word) {
    std::set<std::string> matches;
    for (const PvecmCommand& command : pvecm_commands()) {
        if (!command.name.starts_with(prefix)) continue;
        const std::string next = first_word(command.name.substr(prefix.size()));
        if (next == word) return {next};
        if (!command.is_extension && next.starts_with(word)) matches.insert(next);
    }
    return matches;
}

Result<PvecmName> resolve_pvecm_name(const std::vector<std::string>& words) {
    PvecmName found;
    while (found.command == nullptr && found.words < words.size()) {
        const std::string prefix = found.name.empty() ? "" : found.name + " ";
        const std::string& word = words[found.words++];
        const std::set<std::string> matches = expand_pvecm_word(prefix, word);
        found.name = prefix + (matches.size() == 1 ? *matches.begin() : word);
        if (matches.empty()) {
            return fail(Errno::Invalid, "ERROR: unknown command 'pvecm " + printable(found.name) +
                                            "'\n" + pvecm_usage("", false));
        }
        if (matches.size() > 1) break;
        const auto match = std::ranges::find(pvecm_commands(), found.name, &PvecmCommand::name);
        if (match != pvecm_commands().end()) found.command = &*match;
    }
    return found;
}

class PvecmParser {
public:
    PvecmParser(const PvecmCommand& command, std::span<const std::string> words)
        : command_(command), rest_(words), options_(command.options) {
        call_.command = &command;
        // Proxmox VE also declares the operand as an option, which affects abbreviations.
        if (!command.operand.empty()) options_.push_back({command.operand, "VALUE", ""});
    }

    Result<PvecmCall> parse() && {
        while (!rest_.empty()) {
            const std::string word = take();
            if (word == "--") {
                call_.operands.insert(call_.operands.end(), rest_.begin(), rest_.end());
                break;
            }
            if (word.size() > 1 && word.starts_with('-')) {
                CFSGATE_TRY(take_option(word.substr(word.starts_with("--") ? 2 : 1)));
            } else {
                call_.operands.push_back(word);
            }
        }
        call_.options.erase(command_.operand);
        if (call_.has_cfsgate_switch("--help")) return std::move(call_);
        const std::size_t required = command_.operand.empty() ? 0 : 1;
        if (call_.operands.size() < required) return bad_request("not enough arguments");
        if (call_.operands.size() > required && command_.more == PvecmCommand::More::None) {
            return bad_request("too many arguments");
        }
        return std::move(call_);
    }

private:
    std::string take() {
        std::string word = rest_.front();
        rest_ = rest_.subspan(1);
        return word;
    }

    tl::unexpected<Error> bad_request(const std::string& reason,
                                      const std::string& detail = "") const {
        return fail(Errno::Invalid, (detail.empty() ? "" : printable(detail) + "\n") + "400 " +
                                        reason + "\n" + pvecm_synopsis(command_) + "\n");
    }
    tl::unexpected<Error> bad_option(const std::string& detail) const {
        return bad_request("unable to parse option", detail);
    }

    Status take_option(const std::string& text) {
        const std::size_t equals = text.find('=');
        const std::string name = pve::to_lower(text.substr(0, equals));
        std::optional<std::string> value;
        if (equals != std::string::npos) value = text.substr(equals + 1);
        const auto exact = std::ranges::find(options_, name, &PvecmOption::name);
        if (exact != options_.end()) return store(*exact, value);
        if (const auto former = former_option(name)) return store(*former, value);
        if (const auto option = cfsgate_option(name)) {
            const bool takes_value = value || option->value != nullptr;
            const std::string suffix = takes_value ? "=" + CFSGATE_TRY(value_of(name, value)) : "";
            call_.cfsgate_options.push_back("--" + name + suffix);
            return {};
        }
        if (name.starts_with("bindnet") || name == "rrp_mode") {
            return bad_option("Unknown option: " + name +
                              " (corosync 3 takes one address per link: --link0, --link1)");
        }
        return store(CFSGATE_TRY(expand(name)), value);
    }

    Result<PvecmOption> expand(const std::string& name) const {
        std::vector<std::string> names;
        for (const PvecmOption& option : options_) {
            if (!name.empty() && option.name.starts_with(name)) names.push_back(option.name);
        }
        if (names.empty()) return bad_option("Unknown option: " + name);
        if (names.size() == 1) return *std::ranges::find(options_, names[0], &PvecmOption::name);
        std::ranges::sort(names);
        return bad_option("Option " + name + " is ambiguous (" + joined(names) + ")");
    }

    /// Names from Proxmox VE 5, and options that released versions accepted with every command.
    std::optional<PvecmOption> former_option(const std::string& name) const {
        if (name == "ring0_addr") return PvecmOption{"link0", "VALUE", ""};
        if (name == "ring1_addr") return PvecmOption{"link1", "VALUE", ""};
        if (name == "new_node_ip" || name == "apiversion") return PvecmOption{name, "VALUE", ""};
        if (name == "silent" || name == "use_ssh" || name == "unmerge-known-hosts" ||
            (name == "force" && cfsgate_option("allow"))) {
            return PvecmOption{name, "", ""};
        }
        return {};
    }

    std::optional<Option> cfsgate_option(const std::string& name) const {
        if (name == "help") return Option{.name = "help"};
        const Command* const target = find_command(command_.target);
        if (target == nullptr) return {};
        std::vector<Option> options = global_options(*target);
        options.insert(options.end(), target->options.begin(), target->options.end());
        for (const Option& option : options) {
            if (name == option.name || (option.alias != nullptr && name == option.alias)) {
                return option;
            }
        }
        return {};
    }

    Result<std::string> value_of(const std::string& name, const std::optional<std::string>& given) {
        if (given ? given->empty() : rest_.empty()) {
            return bad_option("Option " + name + " requires an argument");
        }
        return given ? *given : take();
    }

    Status store(const PvecmOption& option, std::optional<std::string> value) {
        if (!option.value.empty()) {
            call_.options[option.name] = CFSGATE_TRY(value_of(option.name, value));
            return {};
        }
        // Proxmox VE takes any next word as the value, and so rejects `add --force HOST`.
        if (!value && !rest_.empty() && pvecm_boolean(rest_.front())) value = take();
        const auto is_true = pvecm_boolean(value.value_or(""));
        if (!is_true) return bad_request("unable to parse boolean option");
        call_.options[option.name] = *is_true ? "1" : "0";
        return {};
    }

    const PvecmCommand& command_;
    std::span<const std::string> rest_;
    std::vector<PvecmOption> options_;
    PvecmCall call_;
};

std::vector<std::string> pvecm_force_words(const std::string& command) {
    if (command == "updatecerts") return {"--force"};
    if (command == "qdevice setup") return {"--allow=odd"};
    return {"--allow=leftovers", "--allow=member", "--allow=guests", "--allow=address"};
}

}  // namespace

bool PvecmCall::is_set(const std::string& boolean) const {
    const auto found = options.find(boolean);
    return found != options.end() && found->second == "1";
}

bool PvecmCall::has_cfsgate_switch(const std::string& word) const {
    return std::ranges::find(cfsgate_options, word) != cfsgate_options.end();
}

Result<PvecmCall> parse_pvecm(const std::vector<std::string>& words) {
    if (words.empty()) {
        return fail(Errno::Invalid, "ERROR: no command specified\n" + pvecm_usage("", false));
    }
    const PvecmName found = CFSGATE_TRY(resolve_pvecm_name(words));
    if (found.command == nullptr) {
        return fail(Errno::Invalid, "ERROR: incomplete command 'pvecm " + found.name + "'\n" +
                                        pvecm_usage("", false));
    }
    return PvecmParser(*found.command, std::span(words).subspan(found.words)).parse();
}

Result<std::string> pvecm_help(const PvecmCall& call) {
    const bool verbose =
        call.options.contains("verbose") ? call.is_set("verbose") : !call.operands.empty();
    const auto resolved = resolve_pvecm_name(call.operands);
    if (!resolved) {
        return fail(Errno::Invalid, "ERROR: unknown command '" + printable(call.operands[0]) +
                                        "'\n" + pvecm_usage("", false));
    }
    const PvecmName& found = *resolved;
    if (found.command == nullptr) return pvecm_usage(found.name, verbose);
    return verbose ? pvecm_description(*found.command)
                   : "USAGE: " + pvecm_synopsis(*found.command) + "\n\n";
}

std::vector<std::string> to_cfsgate_words(const PvecmCall& call) {
    const std::string& name = call.command->name;
    const std::string& target = call.command->target;
    std::vector<std::string> words{first_word(target), target.substr(target.find(' ') + 1)};
    const auto add = [&](const std::vector<std::string>& more) {
        words.insert(words.end(), more.begin(), more.end());
    };
    const bool has_link = std::ranges::any_of(
        call.options, [](const auto& option) { return option.first.starts_with("link"); });
    static const std::set<std::string> not_passed{"apiversion", "network", "silent",
                                                  "unmerge-known-hosts", "use_ssh"};
    for (const auto& [option, value] : call.options) {
        if (option == "force") {
            if (call.is_set(option)) add(pvecm_force_words(name));
        } else if (option == "get_migration_ip" || option == "run-command") {
            if (call.is_set(option)) add({"--" + option});
        } else if (option == "new_node_ip") {
            if (!has_link) add({"--link0", value});
        } else if (!not_passed.contains(option)) {
            add({"--" + option, value});
        }
    }
    add(call.cfsgate_options);
    if (name == "add" && !call.is_set("use_ssh") && !call.has_cfsgate_switch("--web"))
        add({"--web"});
    // Proxmox VE's pvecm on the joining node does not raise the vote once it has joined.
    if (name == "addnode" && !call.has_cfsgate_switch("--vote-later")) add({"--vote-later"});
    if (!call.operands.empty()) add({"--"});
    add(call.operands);
    return words;
}

}  // namespace cfsgate::clients
