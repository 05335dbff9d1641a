// SPDX-License-Identifier: Apache-2.0
#include "clients/arguments.h"

#include <array>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <boost/program_options.hpp>

#include "clients/exit_code.h"
#include "clients/help.h"
#include "store/base/config_file.h"
#include "store/base/instance_file.h"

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
constexpr Option kControl{.name = "control",
                          .value = "PATH",
                          .help = "control socket of the daemon",
                          .initial = default_paths::kControl,
                          .file_key = "control"};
constexpr Option kState{.name = "state",
                        .value = "DIR",
                        .help = "state directory",
                        .initial = default_paths::kState,
                        .file_key = "state"};
constexpr Option kMount{.name = "mount",
                        .value = "DIR",
                        .help = "mount point",
                        .initial = default_paths::kMountPoint,
                        .file_key = "mount"};
constexpr std::array kPlaces{kControl, kState, kMount};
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

// --- What files say ---

struct Setting {
    Texts values;
    std::string origin = {};  ///< for errors: "FILE:LINE: KEY" or "--OPTION"
};
using Settings = std::map<std::string, Setting, std::less<>>;

/// The daemon complains of keys that it does not know; here only some matter.
Settings read_settings(const std::string& file, bool required) {
    const auto entries = read_config_with_defaults(file, required);
    if (!entries) throw std::runtime_error(entries.error().detail);
    Settings settings;
    for (const ConfigEntry& entry : *entries) {
        Setting& setting = settings[entry.key];
        setting.values.push_back(entry.value);
        setting.origin = entry.location + ": " + entry.key;
    }
    return settings;
}

/// The address in the file that the daemon has left in its state directory. Without the file no daemon has
/// run there, and a socket is named that nobody serves.
Settings settings_of_directory(const std::string& directory) {
    const std::string file = directory + "/" + kInstanceFile;
    std::error_code hidden;
    const bool is_there = std::filesystem::exists(file, hidden);
    if (hidden) throw std::runtime_error(file + ": " + hidden.message());
    Settings settings;
    if (is_there) settings = read_settings(file, true);
    settings["state"] = Setting{{directory}};
    settings.try_emplace("control", Setting{{directory + "/control"}});
    return settings;
}

Settings settings_of_instance(const std::string& instance) {
    if (instance.starts_with('.') || instance.find('/') != std::string::npos) {
        return settings_of_directory(instance);
    }
    const auto folder = std::filesystem::path(default_paths::kConfig).parent_path();
    const std::string file = folder / (instance + ".conf");
    std::error_code error;
    if (std::filesystem::exists(file, error)) return read_settings(file, true);
    throw std::runtime_error(
        "unknown instance " + instance + ": " + file +
        " does not exist; to select a state directory, include a slash, as in ./" + instance);
}

Settings find_settings(const po::variables_map& values) {
    const auto given = [&](const Option& option) -> std::optional<std::string> {
        if (values.count(option.name) == 0) return {};
        return values[option.name].as<Texts>().back();
    };
    const auto config = given(kConfig);
    const auto instance = given(kInstance);
    if (config && instance) throw std::runtime_error("--config and --instance cannot be combined");
    if (config) return read_settings(*config, true);
    const char* const variable = std::getenv(kInstanceVariable);
    const bool is_set = variable != nullptr && *variable != '\0';
    if (instance || is_set) return settings_of_instance(instance.value_or(is_set ? variable : ""));
    return read_settings(default_paths::kConfig, false);
}

// --- Both together ---

std::optional<std::uint32_t> to_number(const std::string& text) {
    std::uint32_t value = 0;
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, value);
    if (read.ec != std::errc() || read.ptr != end) return {};
    return value;
}

void check_number(const Option& option, const Setting& setting) {
    const std::string& text = setting.values.back();
    const auto value = to_number(text);
    if (value && *value >= option.min && *value <= option.max) return;
    const std::string invalid = "invalid value '" + text + "'";
    const std::string where = setting.origin.starts_with("--") ? invalid + " for " + setting.origin
                                                               : setting.origin + ": " + invalid;
    throw std::runtime_error(where + ": expected an integer from " + std::to_string(option.min) +
                             " to " + std::to_string(option.max));
}

/// The call wins over the file, and the file over the initial value.
std::optional<Setting> value_of(const Option& option, const po::variables_map& values,
                                const Settings& settings) {
    const std::string name = long_name(option);
    const bool said = values.count(name) > 0;
    if (option.value == nullptr && said) return Setting{};
    if (said && !values[name].defaulted()) return Setting{values[name].as<Texts>(), "--" + name};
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
                            .style(style::unix_style & ~style::allow_guessing)
                            .run();
    po::store(resolve_aliases(parsed, options), values);
    if (values.count("help") > 0) return EarlyExit{kOk, command_help(command), {}};
    const Settings settings = find_settings(values);
    // Commands need places that they have no option for.
    if (command.common == Common::NfsServer) {
        options.insert(options.end(), kPlaces.begin(), kPlaces.end());
    }
    options.push_back(kPidFile);
    Arguments arguments;
    for (const Option& option : options) {
        auto value = value_of(option, values, settings);
        if (!value) continue;
        if (!option.repeats && value->values.size() > 1) {
            throw std::runtime_error(value->origin + " is given more than once");
        }
        if (option.max > 0) check_number(option, *value);
        arguments.set(option, std::move(value->values));
    }
    arguments.control = arguments.text(kControl);
    arguments.state = arguments.text(kState);
    arguments.state_given =
        settings.contains("state") || (values.count("state") > 0 && !values["state"].defaulted());
    arguments.mount = arguments.text(kMount);
    arguments.pid_file = arguments.text(kPidFile);
    arguments.json = arguments.has(kJson);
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
    return to_number(text(option)).value_or(0);
}

std::vector<std::string> Arguments::texts(const Option& option) const {
    const auto found = values_.find(option.name);
    return found == values_.end() ? Texts{} : found->second;
}

void Arguments::set(const Option& option, std::vector<std::string> values) {
    values_[option.name] = std::move(values);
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

}  // namespace cfsgate::clients
