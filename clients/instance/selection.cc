// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/selection.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "clients/cli/settings.h"
#include "clients/instance/shadow.h"
#include "clients/instance/status_client.h"
#include "store/files/directory_lock.h"
#include "store/store.h"

namespace cfsgate::clients {
namespace {

using InstanceRefusal = std::optional<AskError>;

/// Equal names need no access to a disk that may hang.
bool is_same_place(const std::string& one, const std::string& other) {
    std::error_code error;
    return one == other || std::filesystem::equivalent(one, other, error);
}

/// Does not access the mount point itself, which may be hung.
std::filesystem::path resolved_mount_point(const std::string& mount) {
    std::error_code error;
    auto path = std::filesystem::absolute(mount, error).lexically_normal();
    if (!path.has_filename()) path = path.parent_path();
    const auto parent = std::filesystem::canonical(path.parent_path(), error);
    return error ? path : parent / path.filename();
}

/// A daemon holds the lock of its state directory for as long as it runs.
bool may_have_daemon(const std::string& directory) {
    return !store::DirectoryLock::share(directory).has_value();
}

class InstanceSelector {
public:
    InstanceSelector(const Command& command, Reach reach, Arguments& arguments)
        : name_("'" + command.name + "'"),
          reach_(reach),
          timeout_(command.use.gives_up ? kAnswerTimeout : std::chrono::seconds()),
          arguments_(arguments),
          state_source_(arguments.source(kStateOption)),
          control_source_(arguments.source(kControlOption)),
          mount_source_(arguments.source(kMountOption)) {}

    InstanceRefusal select() {
        if (auto refusal = redirect_to_shadow()) return refusal;
        if (reach_ == Reach::None) return {};
        if (reach_ == Reach::Export) return check_export();
        if (reach_ == Reach::Mount) return select_mount();
        if (mount_source_ == Source::CommandLine && !names_instance()) {
            if (auto refusal = check_mount()) return refusal;
        }
        if (reach_ == Reach::Host) return select_host();
        return select_daemon();
    }

    /// Set if the selected daemon was queried and has responded.
    const std::optional<responses::Status>& daemon() const { return daemon_; }

private:
    StatusAnswer query(const std::string& control) const {
        if (arguments_.is_daemon_silent) return ask_status(arguments_);
        StatusAnswer answer = ask_status(control, {}, timeout_);
        arguments_.is_daemon_silent = answer.error.name == kSilent;
        return answer;
    }

    bool names_instance() const {
        return std::max(state_source_, control_source_) > Source::ConfigFile;
    }

    /// The shadow was started by hand or has been disabled, and the command would find no store.
    bool is_shadow_only_store() const {
        return reach_ == Reach::Store && state_source_ <= Source::ConfigFile &&
               store::Store::exists(default_paths::kShadow) &&
               !store::Store::exists(arguments_.state);
    }

    InstanceRefusal redirect_to_shadow() {
        if (!is_shadow_enabled() && !is_shadow_only_store()) return {};
        if (!is_same_place(arguments_.state, default_paths::kState)) return {};
        if (state_source_ > Source::ConfigFile) {
            return AskError{kUsage, "cannot use " + arguments_.state +
                                        " in shadow mode: it belongs to pmxcfs; the shadow's "
                                        "store is " +
                                        default_paths::kShadow};
        }
        if (arguments_.control == default_paths::kControl) {
            arguments_.state = default_paths::kShadow;
        }
        return {};
    }

    /// An unreadable configuration file confirms nothing, here and below.
    bool is_host_socket() const {
        const auto host = configured_settings(arguments_.config);
        return host && is_same_place(arguments_.control, setting_text(*host, kControlOption));
    }

    bool is_host_state() const {
        if (is_same_place(arguments_.state, default_paths::kShadow)) return true;
        const auto host = configured_settings(arguments_.config);
        return host && is_same_place(arguments_.state, setting_text(*host, kStateOption));
    }

    InstanceRefusal select_daemon() {
        const bool state_decides =
            state_source_ != Source::Default && state_source_ >= control_source_;
        return state_decides ? find_daemon_of_state() : find_state_of_daemon();
    }

    void use_daemon(std::string control, responses::Status status) {
        arguments_.control = std::move(control);
        if (mount_source_ != Source::CommandLine && !status.mount.point.empty()) {
            arguments_.mount = status.mount.point;
        }
        daemon_ = std::move(status);
    }

    InstanceRefusal find_state_of_daemon() {
        const bool is_named = control_source_ == Source::CommandLine;
        if (reach_ == Reach::Socket || (reach_ == Reach::Files && !is_named)) return {};
        StatusAnswer answer = query(arguments_.control);
        if (answer.status) {
            arguments_.state = answer.status->store.directory;
            use_daemon(arguments_.control, std::move(*answer.status));
            return {};
        }
        // Only the daemon could say which store belongs to another socket.
        if (is_named && !(is_host_socket() && is_host_state())) return answer.error;
        return {};
    }

    /// Whether the administrator has paired the socket with the state directory. Such a socket stays
    /// selected while no daemon responds, because some commands wait for the daemon or start it.
    bool is_socket_declared() const {
        return state_source_ == Source::ConfigFile || control_source_ == Source::CommandLine ||
               (is_host_state() && is_host_socket());
    }

    bool use_if_serving(const std::string& control, StatusAnswer& answer) {
        answer = query(control);
        if (!answer.status || !is_same_place(answer.status->store.directory, arguments_.state)) {
            return false;
        }
        use_daemon(control, std::move(*answer.status));
        return true;
    }

    InstanceRefusal find_daemon_of_state() {
        if (reach_ == Reach::Files) return {};
        const bool is_declared = is_socket_declared();
        StatusAnswer answer;
        if (is_declared) {
            if (use_if_serving(arguments_.control, answer)) return {};
            if (!answer.status) {
                return answer.error.code == kNotReachable ? InstanceRefusal() : answer.error;
            }
        } else if (may_have_daemon(arguments_.state)) {
            const auto recorded = recorded_settings(arguments_.state);
            if (!recorded) return AskError{kFailed, recorded.error().detail};
            // The shadow of an earlier release records no socket.
            if (use_if_serving(setting_text(*recorded, kControlOption), answer) ||
                use_if_serving(arguments_.control, answer)) {
                return {};
            }
        }
        if (reach_ == Reach::Store) {
            arguments_.control.clear();
            arguments_.pid_file.clear();
            return {};
        }
        return no_daemon(is_declared ? "; the daemon on " + arguments_.control + " serves " +
                                           answer.status->store.directory
                                     : "");
    }

    AskError no_daemon(const std::string& detail = "") const {
        return {kNotReachable, "cannot run " + name_ + ": found no daemon that serves " +
                                   arguments_.state + detail +
                                   "; ls, cat, show, diff, history, check, backup and export can "
                                   "read a store without a daemon"};
    }

    InstanceRefusal select_host() {
        const bool is_host = is_host_socket() && is_host_state();
        if (is_host && arguments_.config.empty()) return {};
        // The service may have been started with its own --config or --state.
        if (!select_daemon() && (is_host || (daemon_ && is_host_socket()))) return {};
        return AskError{kUsage, "cannot run " + name_ +
                                    " on the selected instance: it changes this host's services; "
                                    "omit --state, --control, --instance and CFSGATE_INSTANCE"};
    }

    /// Nothing leads from a mount point to its daemon, so --mount alone can only be verified.
    InstanceRefusal check_mount() const {
        const auto host = configured_settings(arguments_.config);
        const auto wanted = resolved_mount_point(arguments_.mount);
        if (host && wanted == resolved_mount_point(setting_text(*host, kMountOption))) return {};
        const auto status = query(arguments_.control).status;
        if (status && !status->mount.point.empty() &&
            wanted == resolved_mount_point(status->mount.point)) {
            return {};
        }
        return AskError{kUsage, "cannot run " + name_ + ": no daemon on " + arguments_.control +
                                    " serves " + arguments_.mount +
                                    "; add --state or --control to select the instance"};
    }

    InstanceRefusal select_mount() {
        if (mount_source_ == Source::CommandLine || !names_instance()) return {};
        if (is_host_socket() && is_host_state()) return {};
        if (state_source_ >= control_source_ && may_have_daemon(arguments_.state)) {
            const auto recorded = recorded_settings(arguments_.state);
            if (!recorded) return AskError{kFailed, recorded.error().detail};
            if (const Status mounted = check_has_mount(arguments_); !mounted)
                return AskError{kFailed, mounted.error().detail};
            if (recorded->contains(kMountOption.file_key)) {
                arguments_.mount = setting_text(*recorded, kMountOption);
                return {};
            }
        }
        return AskError{kUsage, "cannot run " + name_ +
                                    ": the mount point of the selected instance is unknown; "
                                    "specify it with --mount"};
    }

    InstanceRefusal check_export() const {
        const Source port = arguments_.source(kNfsPort);
        if (!names_instance() || port == Source::CommandLine ||
            arguments_.source(kNfsServer) == Source::CommandLine) {
            return {};
        }
        if (!may_have_daemon(arguments_.state)) return no_daemon();
        if (port == Source::InstanceFile) return {};
        return AskError{kNotReachable, "cannot run " + name_ + ": the daemon of " +
                                           arguments_.state + " has no NFS export"};
    }

    const std::string name_;
    const Reach reach_;
    const std::chrono::seconds timeout_;
    Arguments& arguments_;
    const Source state_source_;
    const Source control_source_;
    const Source mount_source_;
    std::optional<responses::Status> daemon_;
};

InstanceUse instance_use(const Command& command, const Arguments& arguments) {
    const auto special = std::ranges::find_if(
        command.use_with, [&](const auto& rule) { return arguments.has(rule.first); });
    InstanceUse use = special == command.use_with.end() ? command.use : special->second;
    if (use.reach == Reach::Host && arguments.has(kDryRun)) use.reach = Reach::Daemon;
    if (use.reach == Reach::History)
        use.reach =
            arguments.source(kStateOption) > Source::ConfigFile ? Reach::Store : Reach::Daemon;
    return use;
}

}  // namespace

Status check_has_mount(const Arguments& arguments) {
    const Settings recorded = CFSGATE_TRY(recorded_settings(arguments.state));
    const auto type = recorded.find("mount-type");
    if (type == recorded.end() || type->second.values.back() != "none") return {};
    return fail(Errno::NotSupported, "this command needs the mount, but the daemon of " +
                                         arguments.state +
                                         " has mount-type = none; restart it with fuse or nfs");
}

Selection select_instance(const Command& command, Arguments& arguments) {
    const InstanceUse use = instance_use(command, arguments);
    InstanceSelector selector(command, use.reach, arguments);
    const InstanceRefusal refusal = selector.select();
    if (!arguments.invalid_setting.empty()) {
        if (!refusal) command.note_refusal(arguments);
        return {.refusal = AskError{kUsage, arguments.invalid_setting + "; see cfsgate " +
                                                command.name + " --help"}};
    }
    if (refusal) return {.refusal = arguments.is_daemon_silent ? silent_daemon() : *refusal};
    arguments.may_read_files = use.reach == Reach::Store;
    if (use.in_shadow == InShadow::Refused && arguments.state == default_paths::kShadow) {
        return {.refusal = AskError{kFailed, unavailable_in_shadow(command)}};
    }
    if (use.in_shadow != InShadow::Reads && use.in_shadow != InShadow::NeedsCurrent) return {};
    std::optional<std::string> outdated;
    if (selector.daemon()) {
        if (selector.daemon()->shadow) outdated = lag_of_running_shadow(arguments);
    } else if (use.reach == Reach::Store) {
        outdated = lag_of_stopped_shadow(arguments);
    }
    if (outdated && use.in_shadow == InShadow::NeedsCurrent) {
        if (command.note_refusal != nullptr) command.note_refusal(arguments);
        return {.refusal = AskError{kFailed, "cannot run '" + command.name + "': " + *outdated}};
    }
    return {.outdated = std::move(outdated)};
}

}  // namespace cfsgate::clients
