// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/options.h"

#include <strings.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <span>
#include <system_error>

#include <boost/program_options.hpp>

#include "gateway/daemon/startup/inspection.h"
#include "gateway/http/server.h"
#include "store/base/build_version.h"
#include "store/base/config_file.h"
#include "store/base/files.h"
#include "store/base/help_text.h"
#include "store/base/json.h"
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
    options.add_options()("help,h", "print this help");
    return options;
}

/// Options of the original, with the same letters.
po::options_description original_options() {
    po::options_description options("Mode");
    options.add_options()("debug,d", po::bool_switch(),
                          "enable debug logging; /etc/pve/.debug changes this at run time")(
        "foreground,f", po::bool_switch(), "do not fork; also log to standard error")(
        "local,l", po::bool_switch(), "run in local mode even if corosync.conf exists");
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
    options.add_options()("mount", path(defaults.mount_point), "mount point")(
        "mount-type", word("fuse|nfs", "fuse"),
        "mount through FUSE, or through loopback NFS, which needs no /dev/fuse")(
        "state", path(defaults.state_directory), "state directory")(
        "run", path(defaults.run_directory), "directory of the restart flag")(
        "pid-file", path(defaults.pid_file), "PID file")("control", path(defaults.control),
                                                         "control socket for cfsgate")(
        "corosync-conf", path(defaults.corosync_conf),
        "local corosync configuration file; a new store imports it and joins that cluster, unless "
        "it has only loopback addresses")("node-name", po::value<std::string>()->value_name("NAME"),
                                          "name of this node (default: the short host name)")(
        "durability", word("durable|relaxed", "durable"),
        "durable: flush before close or fsync returns; relaxed: flush in the background, so a "
        "power failure can lose recent writes")(
        "ack", word("MODE", "auto"),
        "when a cluster acknowledges a change. majority: once a majority has flushed it, and never "
        "without one; auto: the same where possible, else as delivery; delivery: once corosync has "
        "ordered it and this node has stored it; rotation: once the other nodes have also received "
        "it")("chmod", word("strict|lenient", "strict"),
              "strict: reject a chmod or chown that requests other values; lenient: ignore it")(
        "history-days", number("DAYS", defaults.history_days),
        "maximum age of history, 1 to 36500")("history-mib", number("MIB", defaults.history_mib),
                                              "maximum size of history in MiB, 1 to 1048576")(
        "history-ignore", po::value<std::vector<std::string>>()->value_name("PATTERN")->composing(),
        "treat matching paths as runtime state in history; a shell pattern; repeatable")(
        "audit-log", word("auto|on|off", "auto"),
        "log each edit to the systemd journal; auto is on if systemd has started the daemon")(
        "config-db", po::value<std::string>()->value_name("keep|import"),
        "keep: maintain config.db as a copy, and at startup apply what was done to the file; "
        "import: read it only if there is no store (default: keep if invoked as "
        "pmxcfs, otherwise import)")(
        "config-db-age",
        number("SECONDS", static_cast<std::uint64_t>(defaults.config_db_age.count())),
        "no effect: config.db follows configuration changes within 2 s")(
        "tree-bytes-max", number("BYTES", defaults.tree_bytes_max),
        "maximum total size of all files, up to 4 GiB")("entries-max",
                                                        number("COUNT", defaults.entries_max),
                                                        "maximum number of files and directories")(
        "deadline", number("SECONDS", static_cast<std::uint64_t>(defaults.deadline.count())),
        "timeout for a change or sync, 1 to 3600; after a timeout, the outcome is unknown")(
        "nfs", word("on|off", "on"), "enable the NFSv3 export")(
        "ipc", word("auto|off|NAME", "auto"),
        "name of the IPC service for Proxmox VE; auto is pve2 if the mount point is /etc/pve, and "
        "otherwise off")("rrd-dir", path(defaults.metrics_directory),
                         "directory of the RRD files for the graphs in Proxmox VE")(
        "metrics-listen", po::value<std::string>()->value_name("ADDRESS:PORT|PATH"),
        "serve Prometheus metrics on this TCP address or Unix socket")(
        "invite-port", number("PORT", defaults.invite_port),
        "TCP port for nodes that join with a token; must be the same on all members, and is open "
        "only while a token is valid")("nfs-port", number("PORT", defaults.nfs.port),
                                       "TCP port for NFS and MOUNT; 0 selects a free port")(
        "nfs-listen", po::value<std::vector<std::string>>()->value_name("ADDRESS")->composing(),
        "NFS listen address, which must exist; repeatable (default: 127.0.0.1 and ::1, if "
        "available)")(
        "nfs-grace", number("SECONDS", static_cast<std::uint64_t>(defaults.nfs.grace.count())),
        "time after a restart in which NFS clients can reclaim their locks, 0 to 3600")(
        "nfs-rpcbind", word("off|on", "off"),
        "register with rpcbind, which remote clients need for locks")(
        "9p", word("on|off", "on"),
        "serve 9P on the socket 9p in the directory of the control socket")(
        "9p-listen", po::value<std::vector<std::string>>()->value_name("ADDRESS:PORT")->composing(),
        "also serve 9P on this TCP address; repeatable")(
        "export.allow", po::value<std::vector<std::string>>()->value_name("RULE")->composing(),
        "allow remote NFS and 9P clients; repeatable. RULE is \"NETWORK [ro|rw] "
        "[squash=root|all|none] [insecure] [private=PATH,...]\"")(
        "export.uid-mismatch", word("refuse|squash", "refuse"),
        "how to treat a local client whose credentials do not match its user")(
        "export.root-from-high-ports", word("off|on", "off"),
        "accept root credentials from unprivileged source ports");
    return options;
}

/// A former name of a setting. It is accepted on the command line and in the file, but not shown in help.
struct SettingAlias {
    const char* alias;
    const char* name;
};
constexpr std::array kSettingAliases{
    SettingAlias{"metrics", "rrd-dir"},
    SettingAlias{"export.beyond-proof", "export.uid-mismatch"},
};

void add_aliases(po::options_description& options) {
    for (const SettingAlias& setting : kSettingAliases) {
        options.add_options()(setting.alias, po::value<std::string>());
    }
}

po::parsed_options resolve_aliases(po::parsed_options parsed) {
    for (po::option& given : parsed.options) {
        for (const SettingAlias& setting : kSettingAliases) {
            if (given.string_key == setting.alias) given.string_key = setting.name;
        }
    }
    return parsed;
}

po::options_description command_line_only() {
    po::options_description options("Command line only");
    options.add_options()("version", "print the version")(
        "config", po::value<std::string>()->value_name("FILE"),
        "configuration file, which must exist if given (default: /etc/cfsgate/cfsgate.conf)")(
        "use", po::value<std::string>()->value_name("store|config.db"),
        "select the database if both the store and config.db have changed")(
        "take-over", po::bool_switch(),
        "replace the daemon named in --pid-file and keep its mount, on hosts without systemd")(
        "unmount-dead", po::bool_switch(),
        "remove the mount of a crashed daemon, then exit; a working mount is kept, and a hung one "
        "gives exit code 255")("shadow", po::value<std::string>()->value_name("DIR"),
                               "serve nothing, and record the history of a running pmxcfs in DIR; "
                               "stays in the foreground")(
        "refuse-nfs", po::bool_switch(),
        "serve nothing, and fail the calls of local NFS mounts that are still in use; runs after "
        "a failed start that systemd does not retry, while the host shuts down, and after the "
        "package is removed")(
        "check-start", po::bool_switch(),
        "check whether this binary and configuration could replace the running daemon, then exit");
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
        throw BadValue{std::string(key) + ": invalid value '" + text +
                       "': expected an integer from " + std::to_string(least) + " to " +
                       std::to_string(most)};
    }
    return *value;
}

/// Whether the word is `second` rather than `first`; BadValue for any other.
bool is_second(const po::variables_map& values, const char* key, const std::string& first,
               const std::string& second) {
    const auto& text = values[key].as<std::string>();
    if (text != first && text != second) {
        throw BadValue{std::string(key) + ": invalid value '" + text + "': expected " + first +
                       " or " + second};
    }
    return text == second;
}

replication::Ack ack_mode(const std::string& text) {
    if (text == "auto") return replication::Ack::Auto;
    if (text == "majority") return replication::Ack::Majority;
    if (text == "delivery") return replication::Ack::Delivery;
    if (text == "rotation") return replication::Ack::Rotation;
    throw BadValue{"ack: invalid value '" + text +
                   "': expected auto, majority, delivery or rotation"};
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

AuditLogUse audit_log_use(const std::string& value) {
    if (::strcasecmp(value.c_str(), "auto") == 0) return AuditLogUse::Auto;
    if (const auto enabled = parse_boolean(value))
        return *enabled ? AuditLogUse::On : AuditLogUse::Off;
    throw BadValue{"audit-log: invalid value '" + value + "': expected auto, on or off"};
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
    if (is_second(values, "mount-type", "fuse", "nfs")) options.mount_type = MountType::Nfs;
    options.state_directory = path("state");
    options.run_directory = path("run");
    options.pid_file = path("pid-file");
    options.control = path("control");
    options.corosync_conf = path("corosync-conf");
    if (values.count("node-name") > 0) options.node_name = values["node-name"].as<std::string>();
    if (is_second(values, "durability", "durable", "relaxed")) {
        options.durability = store::Durability::Relaxed;
    }
    options.ack = ack_mode(values["ack"].as<std::string>());
    if (is_second(values, "chmod", "strict", "lenient")) {
        options.chmod_policy = ChmodPolicy::Lenient;
    }
    options.history_days =
        static_cast<std::uint32_t>(number_within(values, "history-days", 1, 36500));
    options.history_mib = number_within(values, "history-mib", 1, 1ULL << 20);
    if (values.count("history-ignore") > 0) {
        for (const auto& pattern : values["history-ignore"].as<std::vector<std::string>>()) {
            const std::string prefix = options.mount_point + "/";
            options.history_ignore.push_back(normalized_path(
                pattern.starts_with(prefix) ? pattern.substr(prefix.size()) : pattern));
        }
    }
    options.history_mib_configured = !values["history-mib"].defaulted();
    options.audit_log = audit_log_use(values["audit-log"].as<std::string>());
    options.config_db = config_db_use(values, line.is_original);
    options.config_db_age =
        std::chrono::seconds(number_within(values, "config-db-age", 1, 31'536'000));
    options.tree_bytes_max = number_within(values, "tree-bytes-max", 1, 4ULL << 30);
    options.entries_max = number_within(values, "entries-max", 1, 16ULL << 20);
    options.deadline = std::chrono::seconds(number_within(values, "deadline", 1, 3600));
    options.ipc = select_ipc_service(values["ipc"].as<std::string>(), options.mount_point);
    options.metrics_directory = absolute(values["rrd-dir"].as<std::string>(), "rrd-dir");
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
    if (is_second(values, "export.uid-mismatch", "refuse", "squash")) {
        options.nfs.beyond_proof = BeyondProof::Squash;
    }
    options.nfs.root_from_high_ports = is_enabled(values, "export.root-from-high-ports");
    if (const auto checked = to_server_options(options.nfs, options.deadline); !checked) {
        throw BadValue{checked.error().detail};
    }
    options.take_over = values.count("take-over") > 0 && values["take-over"].as<bool>();
    options.p9 = p9_options(values, options);
    options.unmount_dead = values.count("unmount-dead") > 0 && values["unmount-dead"].as<bool>();
    options.refuse_nfs = values.count("refuse-nfs") > 0 && values["refuse-nfs"].as<bool>();
    options.check_start = values.count("check-start") > 0 && values["check-start"].as<bool>();
    if (values.count("shadow") > 0) options.shadow_directory = path("shadow");
    if (values.count("use") > 0) {
        options.use = is_second(values, "use", "store", "config.db") ? DatabaseChoice::ConfigDb
                                                                     : DatabaseChoice::Store;
    }
    return options;
}

/// The keys of the configuration file: the settings, the two modes that make sense in it, and what only
/// `cfsgate backup` and `cfsgate backup-job` read.
po::options_description config_keys() {
    auto keys = settings();
    add_aliases(keys);
    keys.add_options()("debug", po::bool_switch())("local", po::bool_switch());
    for (const char* key : {"directory", "command", "certificate", "keep"}) {
        keys.add_options()((std::string("backup.") + key).c_str(), po::value<std::string>());
    }
    keys.add_options()("backup.include", po::value<std::vector<std::string>>());
    return keys;
}

/// A key at the end of the file belongs to its last section.
std::string why_unknown(const std::string& key) {
    const auto dot = key.rfind('.');
    const std::string name = key.substr(dot + 1);
    if (dot == std::string::npos || config_keys().find_nothrow(name, false) == nullptr) {
        return "unknown key '" + key + "'";
    }
    return "'" + name + "' is in section [" + key.substr(0, dot) +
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
        po::store(resolve_aliases(parsed), values);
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
    const auto entries = read_config_with_defaults(file, required);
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
    if (!empty_local.empty() && !options.local) {
        if (has_cluster_configuration(options.corosync_conf)) throw BadValue{empty_local};
        options.cluster_mode_error = empty_local;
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

std::vector<OptionHelp> help_of(const po::options_description& options) {
    const po::options_description keys = config_keys();
    std::vector<OptionHelp> described;
    for (const auto& option : options.options()) {
        OptionHelp& entry = described.emplace_back();
        entry.name = option->long_name();
        entry.text = option->description();
        if (keys.find_nothrow(entry.name, false) != nullptr) entry.file_key = entry.name;
        // "-d", or the long name if there is no letter.
        const std::string shortest =
            option->canonical_display_name(po::command_line_style::allow_dash_for_short);
        if (shortest.starts_with('-')) entry.letter = shortest.substr(1);
        // "PATH" or "PATH (=/etc/pve)"
        const std::string parameter = option->format_parameter();
        entry.value = parameter.substr(0, parameter.find(" (="));
        if (entry.value != parameter) {
            entry.initial = parameter.substr(parameter.find('=') + 1);
            entry.initial.pop_back();
        }
    }
    return described;
}

EarlyExit help(const CommandLine& line) {
    std::vector<OptionHelp> options = help_of(line.visible);
    const auto others =
        std::stable_partition(options.begin(), options.end(), [&](const OptionHelp& option) {
            return option.file_key.empty() || !option.letter.empty();
        });
    const std::vector<OptionHelp> keys(others, options.end());
    options.erase(others, options.end());
    return {0,
            "Usage: " + line.identity +
                " [OPTION...]\n\nMount and serve the Proxmox VE cluster file system\n" +
                format_options("Options", options) +
                format_options("Settings (also keys in cfsgate.conf)", keys),
            {}};
}

/// The parsed values refer to the description, so both live here.
void store_arguments(const std::vector<std::string>& arguments, const CommandLine& line,
                     po::variables_map& values) {
    po::options_description all;
    all.add(line.visible).add_options()("left-over", po::value<std::vector<std::string>>());
    // Asked before the program takes the original's place, with the defaults that it has there.
    if (line.is_original) all.add_options()("check-start", po::bool_switch());
    if (!line.is_original) {
        add_aliases(all);
        all.add_options()("help-json", "print the options for scripts/man_pages.py");
    }
    po::positional_options_description positions;
    positions.add("left-over", -1);
    namespace style = po::command_line_style;
    const std::vector<std::string> words(arguments.begin() + 1, arguments.end());
    const auto parsed = po::command_line_parser(words)
                            .options(all)
                            .positional(positions)
                            .style(style::unix_style & ~style::allow_guessing)
                            .run();
    po::store(resolve_aliases(parsed), values);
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
    if (values.count("help-json") > 0) {
        return EarlyExit{
            0, options_to_json<nlohmann::json>(help_of(line.visible)).dump() + "\n", {}};
    }
    if (values.count("version") > 0) return EarlyExit{0, "cfsgated " + build_version() + "\n", {}};
    if (values.count("left-over") > 0) {
        const auto& first = values["left-over"].as<std::vector<std::string>>().front();
        return EarlyExit{kExitStartFailed, {}, "unexpected argument '" + first + "'; see --help"};
    }
    const bool named = values.count("config") > 0;
    try {
        return load_options(named ? values["config"].as<std::string>() : default_config, named,
                            values, line);
    } catch (const BadValue& error) {
        // These two release the users of a daemon that cannot start, often for this very error.
        Options options = apply_config({}, values, line);
        if (!options.unmount_dead && !options.refuse_nfs) throw;
        options.warnings.push_back(error.text + "; using the defaults");
        return options;
    }
}

}  // namespace

StartupOptions startup_options(const Options& options) {
    StartupOptions result;
    result.store.directory = options.state_directory;
    result.store.durability = options.durability;
    result.store.journal_keep_seconds = options.history_days * 24U * 3600U;
    result.store.journal_keep_bytes = options.history_mib << 20;
    result.store.ignored = {options.history_ignore};
    result.store.journal_keep_bytes_configured = options.history_mib_configured;
    result.use = options.config_db;
    result.choice = options.use;
    result.local = options.local;
    result.corosync_conf = options.corosync_conf;
    return result;
}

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
