// SPDX-License-Identifier: Apache-2.0
// The console is a program of its own, which this command becomes.
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "store/base/process.h"

namespace cfsgate::clients {
namespace {

constexpr Option kWebPort{.name = "port",
                          .value = "PORT",
                          .help = "TCP port on 127.0.0.1 (default: any free port)",
                          .min = 1,
                          .max = 65535};
constexpr Option kIdle{.name = "idle",
                       .value = "SECONDS",
                       .help = "exit after this period of inactivity",
                       .initial = "3600",
                       .max = 1'000'000};

/// Beside the command in a build, in the packages' folder for programs that people do not call.
std::filesystem::path console_beside(const std::filesystem::path& command) {
    const auto folder = command.parent_path();
    std::error_code error;
    const auto beside = folder / "cfsgate-console";
    if (std::filesystem::exists(beside, error)) return beside;
    return folder.parent_path() / "lib/cfsgate/cfsgate-console";
}

int run_web(const Arguments& arguments) {
    if (::geteuid() != 0)
        return report({kFailed, "cannot start the console: root privileges are required"});
    std::error_code error;
    const auto command = std::filesystem::read_symlink("/proc/self/exe", error);
    const std::string console = console_beside(command);
    std::vector<std::string> words{console,
                                   std::to_string(arguments.number(kWebPort)),
                                   std::to_string(arguments.number(kIdle)),
                                   arguments.control,
                                   command,
                                   "--control=" + arguments.control,
                                   "--state=" + arguments.state,
                                   "--mount=" + arguments.mount};
    ::execv(console.c_str(), pointers_to(words).data());
    return report({kFailed, console + ": " + std::generic_category().message(errno)});
}

}  // namespace

const DeclaredCommand kWebCommand({
    .name = "web",
    .summary = "Start the web console",
    .description =
        "Listens on 127.0.0.1 and prints a single-use login URL. Use an SSH tunnel to connect from "
        "another machine. The console has root access to the cluster, and runs until it is "
        "interrupted or idle.",
    .examples = {"cfsgate web --port 8080"},
    .options = {kWebPort, kIdle},
    .run = run_web,
    .common = Common::Places,
    .listed = {Section::Status, 4},
    .use = {.reach = Reach::Daemon, .in_shadow = InShadow::Allowed, .gives_up = true},
});

}  // namespace cfsgate::clients
