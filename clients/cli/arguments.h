// SPDX-License-Identifier: Apache-2.0
// The commands of `cfsgate`, and the words of a call. Each command is one file below commands/, which
// has all of it: its name, its options and its work.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "store/base/default_paths.h"
#include "store/base/early_exit.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// An option of a command. The command asks for the value with the same object, so the name is written
/// once.
struct Option {
    const char* name;             ///< "count", or with a letter "count,n"
    const char* value = nullptr;  ///< how help calls its value, such as "COUNT"; null: a switch
    const char* help = "";
    const char* initial = nullptr;  ///< the value if neither the call nor a file has one
    std::uint32_t min = 1;
    std::uint32_t max = 0;           ///< the value is a number from min to max; 0: it is text
    bool repeats = false;            ///< may be given more than once
    const char* file_key = nullptr;  ///< the key of the configuration file that sets it too
    const char* alias = nullptr;     ///< a former name, accepted but not shown in help
};

/// Where the value of an option comes from, least specific first.
enum class Source : std::uint8_t { Default, ConfigFile, InstanceFile, CommandLine };

/// The words of a call, and the paths of its instance. The paths can belong to different instances
/// until select_instance() has run.
class Arguments {
public:
    std::string control = default_paths::kControl;
    std::string state = default_paths::kState;
    std::string mount = default_paths::kMountPoint;
    std::string pid_file = default_paths::kPidFile;
    std::string config;  ///< the value of --config; empty for the host's configuration file
    bool json = false;
    /// Set by select_instance(): if no daemon responds, queries may read `state` itself.
    bool may_read_files = false;
    /// Set by select_instance(): the daemon has not responded in time, and is not queried again.
    bool is_daemon_silent = false;
    /// Why a setting from a file is invalid. Only a command with `note_refusal` gets this far with
    /// one, and select_instance() then refuses it.
    std::string invalid_setting;
    std::string command;  ///< its name
    std::vector<std::string> operands;

    /// Whether a switch is set, or an option has a value that is not empty.
    bool has(const Option& option) const;
    /// Empty if it has none.
    std::string text(const Option& option) const;
    /// 0 if it has none.
    std::uint32_t number(const Option& option) const;
    std::vector<std::string> texts(const Option& option) const;
    Source source(const Option& option) const;
    void set(const Option& option, std::vector<std::string> values,
             Source source = Source::CommandLine);

private:
    std::map<std::string, std::vector<std::string>, std::less<>> values_;
    std::map<std::string, Source, std::less<>> sources_;
};

/// The options that many commands have, after their own ones.
enum class Common : std::uint8_t {
    Daemon,    ///< --json and the places of the daemon
    Places,    ///< those places alone
    NfsServer  ///< none: the command lists those of nfs_commands.h itself
};

/// The parts of an instance that a command uses.
enum class Reach : std::uint8_t {
    None,    ///< only its operands
    Socket,  ///< only the daemon's socket
    Daemon,  ///< the daemon, and also its state directory or mount point
    Store,   ///< the daemon if one serves the state directory, and otherwise the files
    /// Store if the caller has named a state directory. Otherwise Daemon, so that the command exits
    /// with 3 while the daemon is stopped, as in earlier releases.
    History,
    Files,   ///< only the state directory
    Mount,   ///< only the mount point; the daemon may be hung, so it is never queried
    Export,  ///< the daemon's NFS port
    Host,  ///< this host's services and corosync, which belong to one instance; with --dry-run, Daemon
};

enum class InShadow : std::uint8_t {
    Refused,
    Allowed,
    Reads,         ///< if the shadow is not recording, it runs, but warns and fails
    NeedsCurrent,  ///< refused if the shadow is not recording
};

/// The default is the most restrictive use.
struct InstanceUse {
    Reach reach = Reach::Host;
    InShadow in_shadow = InShadow::Refused;
    bool gives_up = false;  ///< it reports a frozen daemon instead of waiting for it
};

/// The sections of help, in its order. Hidden is for commands that other programs run, or that exist
/// for compatibility.
// clang-format off
enum class Section : std::uint8_t {
    Status, Files, History, Backup, Exports,
    ClusterStatus, Membership, Quorum, Networks, Keys, Guests,
    Hidden
};
// clang-format on

/// Terms with their explanations, which help and the man page show after a command's options.
struct HelpList {
    std::string title;
    std::vector<std::pair<std::string, std::string>> entries = {};
};

struct Command {
    std::string name;
    std::string alias = {};               ///< a former name, accepted but not shown in help
    std::string operands = {};            ///< as help shows them, such as "FILE" or "PATH [FILE]"
    std::vector<std::string> forms = {};  ///< usage lines, if `operands` alone would mislead
    std::string summary;                  ///< imperative, at most 60 characters, no final period
    std::string description =
        {};  ///< one paragraph; states the effect of a command that changes something
    std::vector<std::string> examples = {};  ///< complete command lines
    std::vector<Option> options = {};
    /// Returns an ExitCode after printing its own messages, or an Error for run_command().
    std::function<Result<int>(const Arguments&)> run = {};
    Common common = Common::Daemon;
    /// Called instead of `run` if a setting is invalid, or the selected shadow lacks current data.
    void (*note_refusal)(const Arguments&) = nullptr;
    std::pair<Section, int> listed = {Section::Hidden, 0};  ///< with its position in the section
    InstanceUse use = {};
    /// Replaces `use` if that option is given. The first match applies.
    std::vector<std::pair<Option, InstanceUse>> use_with = {};
    /// A function, because the tables of other files may be initialized after the command.
    HelpList (*help_list)(const Command&) = nullptr;
};

// --- Options of several commands ---

inline constexpr Option kJson{.name = "json", .help = "print the result as JSON"};
inline constexpr Option kDryRun{.name = "dry-run",
                                .help = "show what would be done without changing anything"};
inline constexpr Option kCorosyncConf{.name = "corosync-conf",
                                      .value = "PATH",
                                      .help = "local corosync configuration file",
                                      .initial = default_paths::kCorosyncConf,
                                      .file_key = "corosync-conf"};

/// "cluster" for "cluster join".
std::string first_word(std::string_view name);

/// The options that `command` accepts in addition to its own.
std::vector<Option> global_options(const Command& command);

/// `words` follow the command's name.
std::variant<Arguments, EarlyExit> parse_arguments(const Command& command,
                                                   const std::vector<std::string>& words);

}  // namespace cfsgate::clients
