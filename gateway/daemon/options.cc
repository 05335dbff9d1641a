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

// --- Kinds of values ---
// Each function binds an option to a member of Options, whose current value is the default.

/// A text that `set` converts, or refuses with BadValue.
po::typed_value<std::string>* text(const std::string& form,
                                   const std::function<void(const std::string&)>& set) {
    return po::value<std::string>()->value_name(form)->notifier(set);
}

BadValue invalid_value(const std::string& given, const std::string& expected) {
    return {"invalid value '" + given + "': expected " + expected};
}

po::value_semantic* texts(std::vector<std::string>& member, const char* form) {
    return po::value(&member)->value_name(form)->composing();
}

po::value_semantic* path(std::string& member, const char* form = "PATH") {
    auto* const value = text(form, [&member](const std::string& given) {
        if (given.empty()) throw BadValue{"the path is empty"};
        std::error_code error;
        auto whole = std::filesystem::absolute(given, error).lexically_normal();
        if (error) throw BadValue{given + ": " + error.message()};
        if (!whole.has_filename() && whole.has_relative_path()) whole = whole.parent_path();
        member = whole.string();
    });
    return member.empty() ? value : value->default_value(member);
}

/// `Number` is an integer or a duration.
template <class Number>
po::value_semantic* number(Number& member, const char* form, std::uint64_t least,
                           std::uint64_t most) {
    const auto set = [&member, least, most](const std::string& given) {
        const auto value = parse_number(given);
        if (!value || *value < least || *value > most) {
            throw invalid_value(
                given, "an integer from " + std::to_string(least) + " to " + std::to_string(most));
        }
        member = static_cast<Number>(*value);
    };
    return text(form, set)->default_value(std::to_string(member / Number(1)));
}

po::value_semantic* on_or_off(bool& member) {
    const auto set = [&member](const std::string& given) {
        const auto enabled = parse_boolean(given);
        if (!enabled) throw invalid_value(given, "on or off");
        member = *enabled;
    };
    return text(member ? "on|off" : "off|on", set)->default_value(member ? "on" : "off");
}

/// With `shows_default`, one of the words must stand for the member's default.
template <class Enum>
po::typed_value<std::string>* choice(Enum& member, std::vector<std::pair<std::string, Enum>> words,
                                     bool shows_default = true) {
    using Word = std::pair<std::string, Enum>;
    std::string form = words.front().first;
    std::string expected = form;
    for (std::size_t i = 1; i < words.size(); ++i) {
        form += "|" + words[i].first;
        expected += (i + 1 < words.size() ? ", " : " or ") + words[i].first;
    }
    auto* const value = text(form, [&member, words, expected](const std::string& given) {
        const auto found = std::ranges::find(words, given, &Word::first);
        if (found == words.end()) throw invalid_value(given, expected);
        member = found->second;
    });
    if (shows_default) value->default_value(std::ranges::find(words, member, &Word::second)->first);
    return value;
}

/// Returns the name of the IPC service, or "" for none.
std::string select_ipc_service(const std::string& value, const Options& options) {
    const bool is_auto = ::strcasecmp(value.c_str(), "auto") == 0;
    const bool mounts_etc_pve =
        options.mount_type != MountType::None && options.mount_point == default_paths::kMountPoint;
    const std::optional<bool> enabled = is_auto ? mounts_etc_pve : parse_boolean(value);
    if (!enabled) return value;
    return *enabled ? default_paths::kIpcService : "";
}

AuditLogUse audit_log_use(const std::string& value) {
    if (::strcasecmp(value.c_str(), "auto") == 0) return AuditLogUse::Auto;
    if (const auto enabled = parse_boolean(value))
        return *enabled ? AuditLogUse::On : AuditLogUse::Off;
    throw invalid_value(value, "auto, on or off");
}

// --- The options ---
// Each is declared once, in the order of --help. to_options() sets them in the same order.

/// The options of pmxcfs, with the same letters.
void add_modes(po::options_description_easy_init add, Options& to) {
    add("help,h", "print this help");
    add("debug,d", po::bool_switch(&to.debug),
        "enable debug logging; /etc/pve/.debug changes this at run time");
    add("foreground,f", po::bool_switch(&to.foreground), "do not fork; also log to standard error");
    add("local,l", po::bool_switch(&to.local), "run in local mode even if corosync.conf exists");
}

void add_store_settings(po::options_description_easy_init add, Options& to) {
    using replication::Ack;
    using store::Durability;
    add("mount", path(to.mount_point), "mount point");
    add("mount-type",
        choice(to.mount_type,
               {{"fuse", MountType::Fuse}, {"nfs", MountType::Nfs}, {"none", MountType::None}}),
        "mount through FUSE, or through loopback NFS, which needs no /dev/fuse; none: serve only "
        "the exports and the control socket");
    add("state", path(to.state_directory), "state directory");
    add("run", path(to.run_directory), "directory of the restart flag");
    add("pid-file", path(to.pid_file), "PID file");
    add("control", path(to.control), "control socket for cfsgate");
    add("corosync-conf", path(to.corosync_conf),
        "local corosync configuration file; a new store imports it and joins that cluster, unless "
        "it has only loopback addresses");
    add("node-name", po::value(&to.node_name)->value_name("NAME"),
        "name of this node (default: the short host name)");
    add("durability",
        choice(to.durability, {{"durable", Durability::Durable}, {"relaxed", Durability::Relaxed}}),
        "durable: flush before close or fsync returns; relaxed: flush in the background, so a "
        "power failure can lose recent writes");
    add("ack",
        choice(to.ack, {{"auto", Ack::Auto},
                        {"majority", Ack::Majority},
                        {"delivery", Ack::Delivery},
                        {"rotation", Ack::Rotation}})
            ->value_name("MODE"),
        "when a cluster acknowledges a change. majority: once a majority has flushed it, and never "
        "without one; auto: the same where possible, else as delivery; delivery: once corosync has "
        "ordered it and this node has stored it; rotation: once the other nodes have also received "
        "it");
    add("chmod",
        choice(to.chmod_policy,
               {{"strict", ChmodPolicy::Strict}, {"lenient", ChmodPolicy::Lenient}}),
        "strict: reject a chmod or chown that requests other values; lenient: ignore it");
    add("history-days", number(to.history_days, "DAYS", 1, 36500),
        "minimum days of history, within history-mib, 1 to 36500");
    add("history-mib", number(to.history_mib, "MIB", 1, 1ULL << 20),
        "maximum size of history in MiB, 1 to 1048576");
    add("history-ignore", texts(to.history_ignore, "PATTERN"),
        "treat matching paths as runtime state in history; a shell pattern; repeatable");
    add("export-show", texts(to.export_show, "FILE[:KEY]"),
        "also show these files, keys or comments in Git exports and notifications; repeatable");
    const auto audit_log = [&to](const std::string& given) { to.audit_log = audit_log_use(given); };
    add("audit-log", text("auto|on|off", audit_log)->default_value("auto"),
        "log each edit to the systemd journal; auto is on if systemd has started the daemon");
    add("config-db",
        choice(to.config_db, {{"keep", ConfigDbUse::Keep}, {"import", ConfigDbUse::Import}}, false),
        "keep: maintain config.db as a copy, and at startup apply what was done to the file; "
        "import: read it only if there is no store (default: keep if invoked as "
        "pmxcfs, otherwise import)");
    add("config-db-age", number(to.config_db_age, "SECONDS", 1, 31'536'000),
        "no effect: config.db follows configuration changes within 2 s");
    add("tree-bytes-max", number(to.tree_bytes_max, "BYTES", 1, 4ULL << 30),
        "maximum total size of all files, up to 4 GiB");
    add("entries-max", number(to.entries_max, "COUNT", 1, 16ULL << 20),
        "maximum number of files and directories");
    add("deadline", number(to.deadline, "SECONDS", 1, 3600),
        "timeout for a change or sync, 1 to 3600; after a timeout, the outcome is unknown");
}

void add_front_end_settings(po::options_description_easy_init add, Options& to) {
    add("nfs", on_or_off(to.nfs.on), "enable the NFSv3 export");
    const auto ipc = [&to](const std::string& given) { to.ipc = select_ipc_service(given, to); };
    add("ipc", text("auto|off|NAME", ipc)->default_value("auto"),
        "name of the IPC service for Proxmox VE; auto is pve2 if the mount point is /etc/pve, and "
        "otherwise off");
    add("rrd-dir", path(to.metrics_directory),
        "directory of the RRD files for the graphs in Proxmox VE");
    const auto metrics = [&to](const std::string& given) {
        if (const auto place = http::check_place(given); !place)
            throw BadValue{place.error().detail};
        to.metrics_listen = given;
    };
    add("metrics-listen", text("ADDRESS:PORT|PATH", metrics),
        "serve Prometheus metrics on this TCP address or Unix socket");
    add("invite-port", number(to.invite_port, "PORT", 1, 65535),
        "TCP port for nodes that join with a token; must be the same on all members, and is open "
        "only while a token is valid");
    add("nfs-port", number(to.nfs.port, "PORT", 0, 65535),
        "TCP port for NFS and MOUNT; 0 selects a free port");
    add("nfs-listen", texts(to.nfs.listen, "ADDRESS"),
        "NFS listen address, which must exist; repeatable (default: 127.0.0.1 and ::1, if "
        "available)");
    add("nfs-grace", number(to.nfs.grace, "SECONDS", 0, 3600),
        "time after a restart in which NFS clients can reclaim their locks, 0 to 3600");
    add("nfs-rpcbind", on_or_off(to.nfs.rpcbind),
        "register with rpcbind, which remote clients need for locks");
    add("9p", on_or_off(to.p9.on),
        "serve 9P on the socket 9p in the directory of the control socket");
    add("9p-listen", texts(to.p9.listen, "ADDRESS:PORT"),
        "also serve 9P on this TCP address; repeatable");
    add("export.allow", texts(to.nfs.allow, "RULE"),
        "allow remote NFS and 9P clients; repeatable. RULE is \"NETWORK [ro|rw] "
        "[squash=root|all|none] [insecure] [private=PATH,...]\"");
    add("export.uid-mismatch",
        choice(to.nfs.policy.beyond,
               {{"refuse", BeyondProof::Refuse}, {"squash", BeyondProof::Squash}}),
        "how to treat a local client whose credentials do not match its user");
    add("export.root-from-high-ports", on_or_off(to.nfs.policy.root_from_high_ports),
        "accept root credentials from unprivileged source ports");
}

void add_command_line_only(po::options_description_easy_init add, Options& to) {
    add("version", "print the version");
    add("config", po::value<std::string>()->value_name("FILE"),
        "configuration file, which must exist if given (default: /etc/cfsgate/cfsgate.conf)");
    add("use",
        choice(
            to.use,
            {{"store", store::StartupChoice::Store}, {"config.db", store::StartupChoice::ConfigDb}},
            false),
        "select the database if both the store and config.db have changed");
    add("take-over", po::bool_switch(&to.take_over),
        "replace the daemon named in --pid-file and keep its mount, on hosts without systemd");
    add("unmount-dead", po::bool_switch(&to.unmount_dead),
        "remove the mount of a crashed daemon, then exit; a working mount is kept, and a hung one "
        "gives exit code 255");
    add("shadow", path(to.shadow_directory, "DIR"),
        "serve nothing, and record the history of a running pmxcfs in DIR; stays in the "
        "foreground");
    add("refuse-nfs", po::bool_switch(&to.refuse_nfs),
        "serve nothing, and fail the calls of local NFS mounts that are still in use; runs after "
        "a failed start that systemd does not retry, while the host shuts down, and after the "
        "package is removed");
    add("check-start", po::bool_switch(&to.check_start),
        "check whether this binary and configuration could replace the running daemon, then exit");
}

/// Those that are also keys of the configuration file.
void add_settings(po::options_description& options, Options& to) {
    add_store_settings(options.add_options(), to);
    add_front_end_settings(options.add_options(), to);
}

po::options_description declare_options(Options& to, bool only_of_pmxcfs) {
    po::options_description options;
    add_modes(options.add_options(), to);
    if (only_of_pmxcfs) return options;
    add_settings(options, to);
    add_command_line_only(options.add_options(), to);
    return options;
}

/// For descriptions that only parse or print: nothing sets these members.
Options& default_options() {
    static Options defaults;
    return defaults;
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

Options to_options(const po::variables_map& values, const CommandLine& line) {
    Options options;
    options.identity = line.identity;
    // The tools and procedures of Proxmox VE expect config.db.
    if (line.is_original) options.config_db = ConfigDbUse::Keep;
    const po::options_description declared = declare_options(options, false);
    for (const auto& option : declared.options()) {
        const std::string& name = option->long_name();
        try {
            if (values.count(name) > 0) option->semantic()->notify(values[name].value());
        } catch (const BadValue& error) {
            throw BadValue{name + ": " + error.text};
        }
    }
    // Proxmox VE would take an empty /etc/pve for its configuration.
    if (options.mount_type == MountType::None &&
        (line.is_original || options.ipc == default_paths::kIpcService)) {
        throw BadValue{
            "mount-type: cannot use none in place of pmxcfs, because Proxmox VE needs the mount; "
            "use fuse or nfs"};
    }
    const std::string prefix = options.mount_point + "/";
    for (auto* const patterns : {&options.history_ignore, &options.export_show}) {
        for (std::string& pattern : *patterns) {
            pattern = normalized_path(pattern.starts_with(prefix) ? pattern.substr(prefix.size())
                                                                  : pattern);
        }
    }
    options.history_mib_configured = !values["history-mib"].defaulted();
    options.nfs.state_directory = options.state_directory;
    options.p9.socket = std::filesystem::path(options.control).replace_filename("9p");
    // Remote clients of 9P are subject to the same rules as those of NFS.
    options.p9.allow = options.nfs.allow;
    options.p9.policy = options.nfs.policy;
    if (const auto checked = to_server_options(options.nfs, options.deadline); !checked) {
        throw BadValue{checked.error().detail};
    }
    if (const auto checked = to_server_options(options.p9); !checked) {
        throw BadValue{checked.error().detail};
    }
    return options;
}

/// The keys of the configuration file: the settings, the two modes that make sense in it, and what only
/// `cfsgate backup`, `cfsgate backup-job` and `cfsgate notify` read.
po::options_description config_keys() {
    po::options_description keys;
    add_settings(keys, default_options());
    add_aliases(keys);
    keys.add_options()("debug", po::bool_switch())("local", po::bool_switch());
    for (const char* key : {"directory", "command", "certificate", "keep"}) {
        keys.add_options()((std::string("backup.") + key).c_str(), po::value<std::string>());
    }
    keys.add_options()("mail-to", po::value<std::string>());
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
    line.visible.add(declare_options(default_options(), line.is_original));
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
        return parse(words, line, default_config);
    } catch (const BadValue& refused) {
        return EarlyExit{kExitUsage, {}, refused.text};
    } catch (const po::error& error) {
        return EarlyExit{kExitUsage, {}, std::string(error.what()) + "; see --help"};
    }
}

}  // namespace cfsgate::gateway::daemon
