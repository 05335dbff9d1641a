// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/options.h"

#include <strings.h>

#include <filesystem>
#include <optional>
#include <span>
#include <sstream>
#include <system_error>

#include <boost/program_options.hpp>

#include "gateway/http/server.h"
#include "store/base/config_file.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"

namespace cfsgate::gateway::daemon {
namespace {

namespace po = boost::program_options;

/// A value that is refused; the text names the option or the key.
struct BadValue {
    std::string text;
};

struct CommandLine {
    po::options_description visible;
    std::string identity;
    bool is_original = false;
};

po::options_description help_options() {
    po::options_description options("Help");
    options.add_options()("help,h", "print this text");
    return options;
}

/// Options of the original, with the same letters.
po::options_description original_options() {
    po::options_description options("Mode");
    options.add_options()("debug,d", po::bool_switch(), "debug messages from the start")(
        "foreground,f", po::bool_switch(), "do not become a daemon; log also to stderr")(
        "local,l", po::bool_switch(), "local mode, also where corosync.conf exists");
    return options;
}

/// May also stand in the configuration file, under the same names.
po::options_description settings() {
    const Options defaults;
    const auto path = [](const std::string& value) {
        return po::value<std::string>()->value_name("PATH")->default_value(value);
    };
    const auto word = [](const char* form, const char* value) {
        return po::value<std::string>()->value_name(form)->default_value(value);
    };
    const auto number = [](const char* form, std::uint64_t value) {
        return po::value<std::string>()->value_name(form)->default_value(std::to_string(value));
    };
    po::options_description options("Settings, also for the configuration file");
    options.add_options()("mount", path(defaults.mount_point), "where to mount")(
        "state", path(defaults.state_directory), "directory of the store")(
        "run", path(defaults.run_directory), "directory of the restart flag")(
        "pid-file", path(defaults.pid_file), "file for the process id")(
        "control", path(defaults.control), "socket for the command cfsgate")(
        "corosync-conf", path(defaults.corosync_conf), "corosync's configuration")(
        "node-name", po::value<std::string>()->value_name("NAME"),
        "name of this node (default: the machine's, up to the first dot)")(
        "durability", word("durable|relaxed", "durable"),
        "what a power cut may take: nothing acknowledged, or the last moments")(
        "ack", word("delivery|rotation", "delivery"),
        "in a cluster: a change returns when it is stored here, or when others have it too")(
        "chmod", word("strict|lenient", "strict"),
        "refuse a chmod that the path does not allow, or ignore it")(
        "history-days", number("DAYS", defaults.history_days), "how long the past is kept")(
        "history-mib", number("MIB", defaults.history_mib),
        "how much of the past is kept, in MiB of journal; the nearer of both limits counts")(
        "config-db", po::value<std::string>()->value_name("keep|import"),
        "keep: config.db in the state directory is a copy of the tree, and one that somebody puts "
        "there is taken over. import: it is only read where there is no store yet (default: keep "
        "where started as pmxcfs, else import)")(
        "config-db-age",
        number("SECONDS", static_cast<std::uint64_t>(defaults.config_db_age.count())),
        "how old the copy in config.db may become while the daemon runs")(
        "tree-bytes-max", number("BYTES", defaults.tree_bytes_max), "limit of all file contents")(
        "entries-max", number("COUNT", defaults.entries_max), "limit of files and directories")(
        "deadline", number("SECONDS", static_cast<std::uint64_t>(defaults.deadline.count())),
        "a change that is not done by then fails, outcome unknown")("nfs", word("on|off", "on"),
                                                                    "serve the tree by NFSv3 too")(
        "ipc", word("auto|off|NAME", "auto"),
        "the IPC service of the management stack; auto: pve2 for a tree at /etc/pve, else none")(
        "metrics", path(defaults.metrics_directory),
        "where metrics that come by IPC are stored for graphs")(
        "metrics-listen", po::value<std::string>()->value_name("ADDRESS:PORT|PATH"),
        "answer Prometheus there, by HTTP; PATH: a UNIX socket (default: nowhere)")(
        "invite-port", number("PORT", defaults.invite_port),
        "in a cluster: where invited hosts are answered while an invitation holds; the same on all "
        "members")("nfs-port", number("PORT", defaults.nfs.port),
                   "for NFS and MOUNT; 0: any free one")(
        "nfs-listen", po::value<std::vector<std::string>>()->value_name("ADDRESS")->composing(),
        "where NFS listens; may be given more than once (default: 127.0.0.1 and ::1)")(
        "nfs-grace", number("SECONDS", static_cast<std::uint64_t>(defaults.nfs.grace.count())),
        "after a restart: how long other hosts may claim their locks before new ones are given")(
        "nfs-rpcbind", word("off|on", "off"),
        "register with this host's portmapper, which locks of other hosts need")(
        "9p", word("on|off", "on"),
        "serve the tree by 9P too, at the socket 9p beside that of --control")(
        "9p-listen", po::value<std::vector<std::string>>()->value_name("ADDRESS:PORT")->composing(),
        "where 9P listens by TCP; may be given more than once (default: nowhere)")(
        "export.allow", po::value<std::vector<std::string>>()->value_name("RULE")->composing(),
        "other hosts that may use NFS and 9P: 'NETWORK [ro|rw] [squash=root|all|none] "
        "[insecure] "
        "[private=PATH,...]'; may be given more than once")(
        "export.beyond-proof", word("refuse|squash", "refuse"),
        "what becomes of a local caller that claims to be another user")(
        "export.root-from-high-ports", word("off|on", "off"),
        "believe that root is root also from a port above 1023");
    return options;
}

po::options_description command_line_only() {
    po::options_description options("Command line only");
    options.add_options()("version", "print the version")(
        "config", po::value<std::string>()->value_name("FILE"), "configuration file")(
        "use", po::value<std::string>()->value_name("store|config.db"),
        "which database counts where both have changed")(
        "take-over", po::bool_switch(),
        "take the place of the daemon that runs with this pid file, under its mount; without "
        "systemd")("unmount-dead", po::bool_switch(),
                   "only take away the mount that a daemon left when it died, and end")(
        "check-start", po::bool_switch(),
        "only say whether this program could take the place of the one that runs, and end");
    return options;
}

std::string absolute(const std::string& path, const char* key) {
    std::error_code error;
    if (path.empty()) throw BadValue{std::string(key) + ": the path is empty"};
    auto whole = std::filesystem::absolute(path, error).lexically_normal();
    if (error) throw BadValue{std::string(key) + ": " + path + ": " + error.message()};
    if (!whole.has_filename() && whole.has_relative_path()) whole = whole.parent_path();
    return whole.string();
}

std::uint64_t number_within(const po::variables_map& values, const char* key, std::uint64_t least,
                            std::uint64_t most) {
    const auto& text = values[key].as<std::string>();
    const auto value = parse_number(text);
    if (!value || *value < least || *value > most) {
        throw BadValue{std::string(key) + ": '" + text + "' is no number from " +
                       std::to_string(least) + " to " + std::to_string(most)};
    }
    return *value;
}

/// Whether the word is `second` rather than `first`; BadValue for any other.
bool is_second(const po::variables_map& values, const char* key, const std::string& first,
               const std::string& second) {
    const auto& text = values[key].as<std::string>();
    if (text != first && text != second) {
        throw BadValue{std::string(key) + ": '" + text + "' is neither '" + first + "' nor '" +
                       second + "'"};
    }
    return text == second;
}

bool is_enabled(const po::variables_map& values, const char* key) {
    const auto& text = values[key].as<std::string>();
    if (const auto enabled = parse_boolean(text)) return *enabled;
    throw BadValue{std::string(key) + ": invalid value '" + text + "': expected on or off"};
}

/// Returns the name of the IPC service, or "" for none.
std::string select_ipc_service(const std::string& value, const std::string& mount_point) {
    const bool is_auto = ::strcasecmp(value.c_str(), "auto") == 0;
    const std::optional<bool> enabled =
        is_auto ? mount_point == default_paths::kMountPoint : parse_boolean(value);
    if (!enabled) return value;
    return *enabled ? default_paths::kIpcService : "";
}

/// Tools and procedures of the original expect its database, if the program stands in for it.
ConfigDbUse config_db_use(const po::variables_map& values, bool is_original) {
    if (values.count("config-db") == 0) {
        return is_original ? ConfigDbUse::Keep : ConfigDbUse::Import;
    }
    return is_second(values, "config-db", "keep", "import") ? ConfigDbUse::Import
                                                            : ConfigDbUse::Keep;
}

/// Callers from the network are judged by the same rules as those of NFS.
P9Options p9_options(const po::variables_map& values, const Options& others) {
    P9Options options;
    options.on = is_enabled(values, "9p");
    options.socket = std::filesystem::path(others.control).replace_filename("9p");
    if (values.count("9p-listen") > 0) {
        options.listen = values["9p-listen"].as<std::vector<std::string>>();
    }
    options.allow = others.nfs.allow;
    options.policy.beyond = others.nfs.beyond_proof;
    options.policy.root_from_high_ports = others.nfs.root_from_high_ports;
    if (const auto checked = to_server_options(options); !checked) {
        throw BadValue{checked.error().detail};
    }
    return options;
}

Options to_options(const po::variables_map& values, const CommandLine& line) {
    Options options;
    options.identity = line.identity;
    options.local = values["local"].as<bool>();
    options.foreground = values["foreground"].as<bool>();
    options.debug = values["debug"].as<bool>();
    const auto path = [&](const char* key) { return absolute(values[key].as<std::string>(), key); };
    options.mount_point = path("mount");
    options.state_directory = path("state");
    options.run_directory = path("run");
    options.pid_file = path("pid-file");
    options.control = path("control");
    options.corosync_conf = path("corosync-conf");
    if (values.count("node-name") > 0) options.node_name = values["node-name"].as<std::string>();
    if (is_second(values, "durability", "durable", "relaxed")) {
        options.durability = store::Durability::Relaxed;
    }
    if (is_second(values, "ack", "delivery", "rotation")) options.ack = replication::Ack::Rotation;
    if (is_second(values, "chmod", "strict", "lenient")) {
        options.chmod_policy = ChmodPolicy::Lenient;
    }
    options.history_days =
        static_cast<std::uint32_t>(number_within(values, "history-days", 1, 36500));
    options.history_mib = number_within(values, "history-mib", 1, 1ULL << 20);
    options.config_db = config_db_use(values, line.is_original);
    options.config_db_age =
        std::chrono::seconds(number_within(values, "config-db-age", 1, 31'536'000));
    options.tree_bytes_max = number_within(values, "tree-bytes-max", 1, 4ULL << 30);
    options.entries_max = number_within(values, "entries-max", 1, 16ULL << 20);
    options.deadline = std::chrono::seconds(number_within(values, "deadline", 1, 3600));
    options.ipc = select_ipc_service(values["ipc"].as<std::string>(), options.mount_point);
    options.metrics_directory = absolute(values["metrics"].as<std::string>(), "metrics");
    if (values.count("metrics-listen") > 0) {
        options.metrics_listen = values["metrics-listen"].as<std::string>();
        if (const auto place = http::check_place(options.metrics_listen); !place) {
            throw BadValue{"metrics-listen: " + place.error().detail};
        }
    }
    options.invite_port =
        static_cast<std::uint16_t>(number_within(values, "invite-port", 1, 65535));
    options.nfs.on = is_enabled(values, "nfs");
    options.nfs.port = static_cast<std::uint16_t>(number_within(values, "nfs-port", 0, 65535));
    if (values.count("nfs-listen") > 0) {
        options.nfs.listen = values["nfs-listen"].as<std::vector<std::string>>();
    }
    options.nfs.grace = std::chrono::seconds(number_within(values, "nfs-grace", 0, 3600));
    options.nfs.rpcbind = is_enabled(values, "nfs-rpcbind");
    options.nfs.state_directory = options.state_directory;
    if (values.count("export.allow") > 0) {
        options.nfs.allow = values["export.allow"].as<std::vector<std::string>>();
    }
    if (is_second(values, "export.beyond-proof", "refuse", "squash")) {
        options.nfs.beyond_proof = BeyondProof::Squash;
    }
    options.nfs.root_from_high_ports = is_enabled(values, "export.root-from-high-ports");
    if (const auto checked = to_server_options(options.nfs, options.deadline); !checked) {
        throw BadValue{checked.error().detail};
    }
    options.take_over = values.count("take-over") > 0 && values["take-over"].as<bool>();
    options.p9 = p9_options(values, options);
    options.unmount_dead = values.count("unmount-dead") > 0 && values["unmount-dead"].as<bool>();
    options.check_start = values.count("check-start") > 0 && values["check-start"].as<bool>();
    if (values.count("use") > 0) {
        options.use = is_second(values, "use", "store", "config.db") ? DatabaseChoice::ConfigDb
                                                                     : DatabaseChoice::Store;
    }
    return options;
}

/// The keys of the configuration file: the settings, the two modes that make sense in it, and what only
/// `cfsgate backup-job` reads.
po::options_description config_keys() {
    auto keys = settings();
    keys.add_options()("debug", po::bool_switch())("local", po::bool_switch());
    for (const char* key : {"directory", "command", "certificate", "keep"}) {
        keys.add_options()((std::string("backup.") + key).c_str(), po::value<std::string>());
    }
    return keys;
}

/// A key at the end of the file belongs to its last section.
std::string why_unknown(const std::string& key) {
    const auto dot = key.rfind('.');
    const std::string name = key.substr(dot + 1);
    if (dot == std::string::npos || config_keys().find_nothrow(name, false) == nullptr) {
        return "unknown key '" + key + "'";
    }
    return "'" + name + "' stands below [" + key.substr(0, dot) +
           "]; move it above the first section";
}

/// Values from the command line take precedence over `entries`.
Options apply_config(std::span<const ConfigEntry> entries, po::variables_map values,
                     const CommandLine& line) {
    const auto keys = config_keys();
    po::parsed_options parsed(&keys);
    for (const ConfigEntry& entry : entries) {
        parsed.options.emplace_back(entry.key, std::vector{entry.value});
    }
    try {
        po::store(parsed, values);
    } catch (const po::error& error) {
        throw BadValue{error.what()};
    }
    return to_options(values, line);
}

/// Finds the entry that causes `error`: the one that reproduces it when added to those before it.
/// Returns null if the command line causes it.
const ConfigEntry* find_cause(const BadValue& error, std::span<const ConfigEntry> entries,
                              const po::variables_map& values, const CommandLine& line) {
    for (std::size_t count = 0; count <= entries.size(); ++count) {
        try {
            apply_config(entries.first(count), values, line);
        } catch (const BadValue& partial) {
            if (partial.text == error.text) return count == 0 ? nullptr : &entries[count - 1];
        }
    }
    return nullptr;
}

Options apply_config_with_locations(std::span<const ConfigEntry> entries,
                                    const po::variables_map& values, const CommandLine& line) {
    try {
        return apply_config(entries, values, line);
    } catch (const BadValue& error) {
        const ConfigEntry* const cause = find_cause(error, entries, values, line);
        if (cause == nullptr) throw;
        const std::string key = error.text.starts_with(cause->key + ":") ? "" : cause->key + ": ";
        throw BadValue{cause->location + ": " + key + printable(error.text)};
    }
}

Options load_options(const std::string& file, bool required, const po::variables_map& values,
                     const CommandLine& line) {
    const auto entries = read_config_file(file, required);
    if (!entries) throw BadValue{entries.error().detail};
    const auto keys = config_keys();
    std::vector<ConfigEntry> used;
    std::vector<std::string> warnings;
    std::string empty_local;
    for (const ConfigEntry& entry : *entries) {
        const std::string prefix = entry.location + ": ";
        if (entry.key.empty() || keys.find_nothrow(entry.key, false) == nullptr) {
            throw BadValue{prefix + printable(why_unknown(entry.key))};
        }
        if (!entry.warning.empty()) warnings.push_back(prefix + entry.warning);
        if (entry.value.empty() && (entry.key == "local" || entry.key == "debug")) {
            warnings.push_back(prefix + entry.key + ": missing value; write yes or no");
            if (entry.key == "local") empty_local = warnings.back();
        } else {
            used.push_back(entry);
        }
    }
    Options options = apply_config_with_locations(used, values, line);
    // Earlier releases read an empty value as yes. On a cluster node, neither guess is safe.
    if (!empty_local.empty() && !options.local && exists(options.corosync_conf)) {
        throw BadValue{empty_local};
    }
    options.warnings = std::move(warnings);
    return options;
}

CommandLine describe(const std::string& program) {
    CommandLine line;
    line.is_original = std::filesystem::path(program).filename() == "pmxcfs";
    line.identity = line.is_original ? "pmxcfs" : "cfsgated";
    line.visible.add(help_options()).add(original_options());
    if (!line.is_original) line.visible.add(settings()).add(command_line_only());
    return line;
}

EarlyExit help(const CommandLine& line) {
    std::ostringstream text;
    text << "Usage: " << line.identity << " [OPTION...]\n"
         << "Mounts the replicated configuration tree.\n\n"
         << line.visible;
    return {0, text.str(), {}};
}

/// The parsed values refer to the description, so both live here.
void store_arguments(const std::vector<std::string>& arguments, const CommandLine& line,
                     po::variables_map& values) {
    po::options_description all;
    all.add(line.visible).add_options()("left-over", po::value<std::vector<std::string>>());
    // Asked before the program takes the original's place, with the defaults that it has there.
    if (line.is_original) all.add_options()("check-start", po::bool_switch());
    po::positional_options_description positions;
    positions.add("left-over", -1);
    namespace style = po::command_line_style;
    const std::vector<std::string> words(arguments.begin() + 1, arguments.end());
    po::store(po::command_line_parser(words)
                  .options(all)
                  .positional(positions)
                  .style(style::unix_style & ~style::allow_guessing)
                  .run(),
              values);
}

/// The other spellings under which the original prints its help.
void spell_help(std::vector<std::string>& arguments) {
    for (auto& argument : arguments) {
        if (argument == "-?" || argument == "--help-all") argument = "--help";
    }
}

std::variant<Options, EarlyExit> parse(const std::vector<std::string>& arguments,
                                       const CommandLine& line, const std::string& default_config) {
    po::variables_map values;
    store_arguments(arguments, line, values);
    if (values.count("help") > 0) return help(line);
    if (values.count("version") > 0) return EarlyExit{0, "cfsgated " CFSGATE_VERSION "\n", {}};
    if (values.count("left-over") > 0) {
        const auto& first = values["left-over"].as<std::vector<std::string>>().front();
        return EarlyExit{kExitStartFailed, {}, "'" + first + "' is no option; see --help"};
    }
    const bool named = values.count("config") > 0;
    return load_options(named ? values["config"].as<std::string>() : default_config, named, values,
                        line);
}

}  // namespace

std::variant<Options, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                               const std::string& default_config) {
    std::vector<std::string> words = arguments;
    if (words.empty()) words.emplace_back("cfsgated");
    const CommandLine line = describe(words.front());
    if (line.is_original) spell_help(words);
    try {
        auto parsed = parse(words, line, default_config);
        if (auto* const options = std::get_if<Options>(&parsed)) options->arguments = words;
        return parsed;
    } catch (const BadValue& refused) {
        return EarlyExit{kExitUsage, {}, refused.text};
    } catch (const po::error& error) {
        return EarlyExit{kExitUsage, {}, std::string(error.what()) + "; see --help"};
    }
}

}  // namespace cfsgate::gateway::daemon
