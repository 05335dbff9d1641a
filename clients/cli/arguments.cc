// SPDX-License-Identifier: Apache-2.0
#include "clients/cli/arguments.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <boost/program_options.hpp>

#include "clients/cli/help.h"
#include "clients/cli/settings.h"
#include "clients/terminal/exit_code.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

namespace po = boost::program_options;
using Texts = std::vector<std::string>;

constexpr const char* kInstanceVariable = "CFSGATE_INSTANCE";

constexpr Option kHelp{.name = "help,h", .help = "print this help"};
constexpr Option kConfig{.name = "config",
                         .value = "FILE",
                         .help = "read settings from FILE instead of /etc/cfsgate/cfsgate.conf"};
constexpr Option kInstance{.name = "instance",
                           .value = "DIR|NAME",
                           .help =
                               "select a daemon by its state directory or by "
                               "/etc/cfsgate/NAME.conf (default: $CFSGATE_INSTANCE)"};
constexpr std::array kPlaces{kControlOption, kStateOption, kMountOption};
/// For the configuration file alone.
constexpr Option kPidFile{.name = "pid-file",
                          .value = "PATH",
                          .initial = default_paths::kPidFile,
                          .file_key = "pid-file"};

std::vector<Option> options_of(const Command& command) {
    std::vector<Option> options = global_options(command);
    options.insert(options.end(), command.options.begin(), command.options.end());
    return options;
}

std::string long_name(const Option& option) {
    const std::string name = option.name;
    return name.substr(0, name.find(','));
}

po::options_description describe(const std::vector<Option>& options) {
    po::options_description described("Options");
    for (const Option& option : options) {
        for (const char* const name : {option.name, option.alias}) {
            if (name == nullptr) continue;
            if (option.value == nullptr) {
                described.add_options()(name, option.help);
                continue;
            }
            auto* value = po::value<Texts>();
            if (option.initial != nullptr) value->default_value({option.initial}, option.initial);
            described.add_options()(name, value, option.help);
        }
    }
    return described;
}

/// Replaces each alias with the option's current name.
po::parsed_options resolve_aliases(po::parsed_options parsed, const std::vector<Option>& options) {
    for (po::option& given : parsed.options) {
        for (const Option& option : options) {
            if (option.alias != nullptr && given.string_key == option.alias) {
                given.string_key = long_name(option);
            }
        }
    }
    return parsed;
}

/// Takes the leading operands at once. Boost shifts all remaining words for each one, which takes
/// quadratic time. It also calls this with the single word after an option, to see whether that is
/// another option, so a single word must not match.
std::vector<po::option> take_operands(Texts& words) {
    const auto end =
        std::ranges::find_if(words, [](const std::string& word) { return word.starts_with('-'); });
    std::vector<po::option> operands;
    if (end - words.begin() < 2) return operands;
    for (auto word = words.begin(); word != end; ++word) operands.emplace_back("", Texts{*word});
    words.erase(words.begin(), end);
    return operands;
}

// --- What files say ---

Result<Settings> find_settings(const po::variables_map& values) {
    const auto given = [&](const Option& option) -> std::optional<std::string> {
        if (values.count(option.name) == 0) return {};
        return values[option.name].as<Texts>().back();
    };
    const auto config = given(kConfig);
    const auto instance = given(kInstance);
    if (config && instance)
        return fail(Errno::Invalid, "--config and --instance cannot be combined");
    if (config && config->empty()) return fail(Errno::Invalid, "--config needs a file name");
    if (config) return configured_settings(*config);
    if (instance) return instance_settings(*instance);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no command has started a thread yet
    const char* const variable = std::getenv(kInstanceVariable);
    if (variable != nullptr && *variable != '\0') return instance_settings(variable);
    return configured_settings("");
}

// --- Both together ---

Status check_setting(const Option& option, const Setting& setting) {
    if (!option.repeats && setting.values.size() > 1)
        return fail(Errno::Invalid, setting.origin + " is given more than once");
    if (option.max == 0) return {};
    const std::string& text = setting.values.back();
    const auto value = parse_number<std::uint32_t>(text);
    if (value && *value >= option.min && *value <= option.max) return {};
    const std::string invalid = "invalid value '" + text + "'";
    const std::string where = setting.origin.starts_with("--") ? invalid + " for " + setting.origin
                                                               : setting.origin + ": " + invalid;
    return fail(Errno::Invalid, where + ": expected an integer from " + std::to_string(option.min) +
                                    " to " + std::to_string(option.max));
}

/// The call wins over the file, and the file over the initial value.
std::optional<Setting> value_of(const Option& option, const po::variables_map& values,
                                const Settings& settings) {
    const std::string name = long_name(option);
    const bool said = values.count(name) > 0;
    if (option.value == nullptr && said) return Setting{{}, "--" + name, Source::CommandLine};
    if (said && !values[name].defaulted()) {
        return Setting{values[name].as<Texts>(), "--" + name, Source::CommandLine};
    }
    if (option.file_key != nullptr) {
        if (const auto found = settings.find(option.file_key); found != settings.end()) {
            return found->second;
        }
    }
    if (option.initial != nullptr) return Setting{{option.initial}, "--" + name};
    return {};
}

std::variant<Arguments, EarlyExit> parse(const Command& command, const Texts& words) {
    std::vector<Option> options = options_of(command);
    po::options_description all = describe(options);
    all.add_options()("operand", po::value<Texts>());
    po::positional_options_description positions;
    positions.add("operand", -1);
    namespace style = po::command_line_style;
    po::variables_map values;
    const auto parsed = po::command_line_parser(words)
                            .options(all)
                            .positional(positions)
                            .extra_style_parser(take_operands)
                            .style(style::unix_style & ~style::allow_guessing)
                            .run();
    po::store(resolve_aliases(parsed, options), values);
    if (values.count("help") > 0) return EarlyExit{kOk, command_help(command), {}};
    const auto settings = find_settings(values);
    if (!settings) throw std::runtime_error(settings.error().detail);
    // Commands need places that they have no option for.
    if (command.common == Common::NfsServer) {
        options.insert(options.end(), kPlaces.begin(), kPlaces.end());
    }
    options.push_back(kPidFile);
    Arguments arguments;
    for (const Option& option : options) {
        auto value = value_of(option, values, *settings);
        if (!value) continue;
        if (const Status valid = check_setting(option, *value); !valid) {
            if (command.note_refusal == nullptr || value->source == Source::CommandLine)
                throw std::runtime_error(valid.error().detail);
            arguments.invalid_setting = valid.error().detail;
        }
        arguments.set(option, std::move(value->values), value->source);
    }
    for (const Option& place : kPlaces) {
        // An unset shell variable must not select anything.
        if (arguments.source(place) == Source::CommandLine && !arguments.has(place)) {
            throw std::runtime_error("--" + long_name(place) + " needs a path");
        }
    }
    arguments.control = arguments.text(kControlOption);
    arguments.state = arguments.text(kStateOption);
    arguments.mount = arguments.text(kMountOption);
    arguments.config = arguments.text(kConfig);
    arguments.pid_file = arguments.text(kPidFile);
    arguments.json = arguments.has(kJson);
    arguments.command = command.name;
    if (values.count("operand") > 0) arguments.operands = values["operand"].as<Texts>();
    return arguments;
}

/// "PATH [FILE]" is one or two, "[PATH...]" any number, "PATH..." at least one.
bool fits(const std::string& operands, std::size_t count) {
    std::istringstream words(operands);
    std::size_t least = 0;
    std::size_t most = 0;
    bool optional = false;
    for (std::string word; words >> word; ++most) {
        if (word.ends_with("...]")) return count >= least;
        if (word.ends_with("...")) return count > least;
        optional = optional || word.starts_with('[');
        if (!optional) ++least;
    }
    return count >= least && count <= most;
}

}  // namespace

bool Arguments::has(const Option& option) const {
    const auto found = values_.find(option.name);
    if (found == values_.end()) return false;
    return option.value == nullptr || !text(option).empty();
}

std::string Arguments::text(const Option& option) const {
    const auto found = values_.find(option.name);
    return found == values_.end() || found->second.empty() ? "" : found->second.back();
}

std::uint32_t Arguments::number(const Option& option) const {
    return parse_number<std::uint32_t>(text(option)).value_or(0);
}

std::vector<std::string> Arguments::texts(const Option& option) const {
    const auto found = values_.find(option.name);
    return found == values_.end() ? Texts{} : found->second;
}

Source Arguments::source(const Option& option) const {
    const auto found = sources_.find(option.name);
    return found == sources_.end() ? Source::Default : found->second;
}

void Arguments::set(const Option& option, std::vector<std::string> values, Source source) {
    values_[option.name] = std::move(values);
    sources_[option.name] = source;
}

std::vector<Option> global_options(const Command& command) {
    std::vector<Option> options;
    if (command.common == Common::Daemon) options.push_back(kJson);
    options.insert(options.end(), {kConfig, kInstance});
    if (command.common != Common::NfsServer) {
        options.insert(options.end(), kPlaces.begin(), kPlaces.end());
    }
    options.push_back(kHelp);
    return options;
}

std::variant<Arguments, EarlyExit> parse_arguments(const Command& command,
                                                   const std::vector<std::string>& words) {
    try {
        auto parsed = parse(command, words);
        const auto* arguments = std::get_if<Arguments>(&parsed);
        if (arguments == nullptr || fits(command.operands, arguments->operands.size())) {
            return parsed;
        }
        throw std::runtime_error(command.operands.empty()
                                     ? "this command takes no arguments"
                                     : "wrong number of arguments: expected " + command.operands);
    } catch (const std::exception& refused) {
        return EarlyExit{
            kUsage, {}, std::string(refused.what()) + "; see cfsgate " + command.name + " --help"};
    }
}

std::string first_word(std::string_view name) {
    return std::string(name.substr(0, name.find(' ')));
}

}  // namespace cfsgate::clients
