// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <variant>
#include <vector>

#include "gateway/daemon/daemon.h"
#include "gateway/daemon/handover/handover.h"
#include "gateway/daemon/handover/loopback_mount.h"
#include "gateway/daemon/handover/mount_point.h"
#include "gateway/daemon/host_check.h"
#include "gateway/daemon/instance.h"
#include "gateway/daemon/logging.h"
#include "gateway/daemon/nfs_port_lock.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/probe.h"
#include "gateway/daemon/shadow_daemon.h"
#include "gateway/daemon/start_report.h"
#include "store/base/memory.h"
#include "store/files/directory_lock.h"

namespace {

namespace daemon_ns = cfsgate::gateway::daemon;

/// So that no file of the daemon gets the number of a standard stream.
void open_standard_streams() {
    int fd = 0;
    do {
        fd = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0) ::close(fd);
}

int leave(const std::string& program, const cfsgate::EarlyExit& exit) {
    if (!exit.output.empty()) std::fputs(exit.output.c_str(), stdout);
    if (!exit.error.empty()) std::fprintf(stderr, "%s: %s\n", program.c_str(), exit.error.c_str());
    return exit.code;
}

/// Does not return if the previous binary takes over.
void consider_fallback(daemon_ns::Handover& handover, const daemon_ns::handover::Event& event) {
    if (!handover.has_fallback()) return;
    daemon_ns::Logging logging("cfsgated", true, false);
    handover.consider_fallback(event, logging.part("main"));
}

/// Runs after a stop that had to kill the daemon.
int unmount_dead(const daemon_ns::Options& options) {
    daemon_ns::Logging logging(options.identity, true, options.debug);
    const cfsgate::Logger log = logging.part("fuse");
    daemon_ns::Prober prober;
    // systemd calls it when the unit's process has ended: a mount of that one has nobody behind it.
    const bool is_after_end =
        std::getenv("SERVICE_RESULT") != nullptr &&
        cfsgate::store::DirectoryLock::share(options.state_directory).has_value();
    const auto done =
        daemon_ns::take_away_dead_mounts(options.mount_point, is_after_end, prober, log);
    if (done) return 0;
    log->error("{}", done.error().detail);
    return daemon_ns::kExitStartFailed;
}

int refuse_nfs(const daemon_ns::Options& options) {
    daemon_ns::Logging logging(options.identity, true, options.debug);
    const cfsgate::Logger log = logging.part("nfs");
    const daemon_ns::NfsPortLock lock(options.control, daemon_ns::NfsPortLock::Side::Refuser, log);
    if (lock.sees_other_side()) return 0;
    const auto done = daemon_ns::refuse_local_nfs_calls(
        daemon_ns::recorded_export_ports(options), [&] { return lock.sees_other_side(); }, log);
    if (done) return 0;
    log->error("{}", done.error().detail);
    return daemon_ns::kExitStartFailed;
}

int say_whether_it_starts(const daemon_ns::Options& options) {
    const auto checked = daemon_ns::check_start(options);
    cfsgate::EarlyExit exit;
    if (checked) {
        exit.output = "startup check passed for " + options.mount_point + "\n" + *checked;
    } else {
        exit.code = daemon_ns::kExitStartFailed;
        exit.error = "startup check failed: " + checked.error().detail;
    }
    return leave(options.identity, exit);
}

int print_switch_obstacles(const daemon_ns::Options& options) {
    cfsgate::EarlyExit exit;
    for (const std::string& obstacle : daemon_ns::find_switch_obstacles(options)) {
        exit.code = daemon_ns::kExitStartFailed;
        exit.output += obstacle + "\n";
    }
    return leave(options.identity, exit);
}

void log_configuration_warnings(const daemon_ns::Options& options) {
    if (options.warnings.empty()) return;
    daemon_ns::Logging logging(options.identity, true, false);
    const cfsgate::Logger log = logging.part("main");
    for (const std::string& warning : options.warnings) log->warn("configuration: {}", warning);
}

int run(const daemon_ns::Options& options, daemon_ns::Handover& handover) {
    cfsgate::configure_allocator(daemon_ns::locks_memory(options));
    log_configuration_warnings(options);
    if (!options.shadow_directory.empty()) {
        return options.check_start ? print_switch_obstacles(options)
                                   : daemon_ns::run_shadow(options);
    }
    if (options.check_start) return say_whether_it_starts(options);
    if (options.unmount_dead) return unmount_dead(options);
    if (options.refuse_nfs) return refuse_nfs(options);
    daemon_ns::StartReport report;
    if (!options.foreground) {
        auto background = daemon_ns::fork_to_background(options.identity);
        if (!background) {
            return leave(options.identity,
                         {daemon_ns::kExitStartFailed, {}, background.error().detail});
        }
        if (background->parent_exit) return *background->parent_exit;
        report = std::move(background->report);
    }
    return daemon_ns::Daemon(options, std::move(report), handover).run();
}

}  // namespace

int main(int argc, char** argv) {
    open_standard_streams();
    const std::vector<std::string> arguments(argv, argv + argc);
    if (const auto code = daemon_ns::run_as_probe(arguments)) return *code;
    // One that was executed by the number of an open file would have that as its name.
    if (argc > 0) ::prctl(PR_SET_NAME, ::basename(argv[0]));
    daemon_ns::Handover handover(arguments);
    consider_fallback(handover, daemon_ns::handover::Launched{});
    const auto parsed = daemon_ns::parse_options(arguments);
    if (const auto* exit = std::get_if<cfsgate::EarlyExit>(&parsed)) {
        const int code = leave(arguments.empty() ? "cfsgated" : arguments.front(), *exit);
        if (code != 0) consider_fallback(handover, daemon_ns::handover::OptionsRejected{});
        return code;
    }
    return run(std::get<daemon_ns::Options>(parsed), handover);
}
