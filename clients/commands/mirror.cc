// SPDX-License-Identifier: Apache-2.0
#include <sys/stat.h>

#include <filesystem>
#include <string>
#include <system_error>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/mirror/service.h"

namespace cfsgate::clients {
namespace {

constexpr Option kMirrorFile{.name = "file",
                             .value = "FILE",
                             .help =
                                 "read the declaration from FILE instead of "
                                 "/etc/cfsgate/mirrors/NAME.conf"};
constexpr Option kMirrorOnce{.name = "once", .help = "update the copy once and exit"};
constexpr Option kMirrorRemove{.name = "remove", .help = "delete the copy of a stopped mirror"};

Result<mirror::Declaration> read_mirror_declaration(const Arguments& arguments) {
    const std::string& name = arguments.operands.front();
    if (!mirror::is_valid_name(name)) {
        return fail(Errno::Invalid,
                    "invalid mirror name '" + name + "': use up to 64 letters, digits, - and _");
    }
    std::string file = std::string(mirror::kDeclarationDirectory) + "/" + name + ".conf";
    if (arguments.has(kMirrorFile)) {
        std::error_code error;
        file = std::filesystem::absolute(arguments.text(kMirrorFile), error);
        if (error) return fail_posix(error.value(), arguments.text(kMirrorFile));
    }
    const auto entries = CFSGATE_TRY(read_config_file(file, true));
    return mirror::parse_declaration(name, file, entries, arguments.mount);
}

Status operate_mirror(const Arguments& arguments, const mirror::Declaration& declaration) {
    // The directories above the target must be searchable for a container's root.
    const mode_t mask = ::umask(022);
    auto progress = CFSGATE_TRY(mirror::ProgressFile::open(arguments.control, declaration));
    auto target = mirror::Target::open(declaration);
    ::umask(mask);
    if (arguments.has(kMirrorOnce) || arguments.has(kMirrorRemove)) {
        if (!target) return tl::unexpected(target.error());
        if (arguments.has(kMirrorOnce))
            return mirror::copy_once(arguments.control, declaration, *target);
        CFSGATE_TRY(target->destroy());
        return progress.remove();
    }
    CFSGATE_TRY(progress.update({}));
    const Error error = target
                            ? mirror::run_service(arguments.control, declaration, *target, progress)
                            : target.error();
    if (const Status recorded = progress.update({.problem = error.detail}); !recorded) {
        report({kFailed, recorded.error().detail});
    }
    return tl::unexpected(error);
}

int run_mirror(const Arguments& arguments) {
    if (arguments.has(kMirrorOnce) && arguments.has(kMirrorRemove)) {
        return report({kUsage, "--once and --remove cannot be combined"});
    }
    const auto declaration = read_mirror_declaration(arguments);
    if (!declaration) return report({kUsage, declaration.error().detail});
    const Status done = operate_mirror(arguments, *declaration);
    if (done) return kOk;
    return report({kFailed, "mirror " + declaration->name + ": " + done.error().detail});
}

}  // namespace

const DeclaredCommand kMirrorCommand({
    .name = "mirror",
    .operands = "NAME",
    .summary = "Keep a live copy of selected files for a container",
    .description =
        "Copies the paths declared in /etc/cfsgate/mirrors/NAME.conf to a directory, with the "
        "declared owner and mode, and keeps them up to date. Each file is replaced atomically. "
        "cfsgate-mirror@NAME.service runs this command.",
    .examples = {"cfsgate mirror --once web", "cfsgate mirror --remove web"},
    .options = {kMirrorFile, kMirrorOnce, kMirrorRemove},
    .run = run_mirror,
    .common = Common::Places,
    .listed = {Section::Exports, 1},
    .use = {Reach::Socket, InShadow::Allowed},
    .use_with = {{kMirrorOnce, {Reach::Daemon, InShadow::NeedsCurrent}}},
});

}  // namespace cfsgate::clients
