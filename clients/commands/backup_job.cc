// SPDX-License-Identifier: Apache-2.0
// The backup that a timer makes: where the configuration says, encrypted, and without anybody's help.
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/settings.h"
#include "clients/commands/backup_file.h"
#include "clients/commands/command_table.h"
#include "clients/host/encryption.h"
#include "clients/terminal/output.h"
#include "clients/terminal/read_input.h"
#include "gateway/health/host_record.h"
#include "store/base/display.h"
#include "store/base/files.h"
#include "store/base/last_backup.h"
#include "store/base/list_files.h"
#include "store/base/process.h"
#include "store/base/text.h"
#include "store/files/file_io.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kDirectory{.name = "directory",
                            .value = "DIR",
                            .help = "existing directory in which to store backups",
                            .file_key = "backup.directory"};
constexpr Option kTakenBy{.name = "command",
                          .value = "COMMAND",
                          .help =
                              "shell command that reads each backup from standard input; "
                              "$CFSGATE_BACKUP contains the file name",
                          .file_key = "backup.command"};
constexpr Option kCertificate{.name = "certificate",
                              .value = "FILE",
                              .help = "certificate to encrypt backups with",
                              .file_key = "backup.certificate"};
constexpr Option kKept{.name = "keep",
                       .value = "COUNT",
                       .help = "number of this node's backups to keep in the directory",
                       .initial = "30",
                       .max = 100'000,
                       .file_key = "backup.keep"};

constexpr const char* kEnding = ".cfsgate";

/// "20261221T010342Z".
bool is_time_name(std::string_view text) {
    const std::string pattern = time_name(0);
    return text.size() == pattern.size() &&
           std::equal(text.begin(), text.end(), pattern.begin(), [](char one, char other) {
               return is_digit(other) ? is_digit(one) : one == other;
           });
}

/// Those whose names begin so, the oldest first.
Result<std::vector<std::string>> backups_in(const std::string& directory,
                                            const std::string& begin) {
    std::vector<std::string> names = CFSGATE_TRY(list_files(directory, begin));
    std::erase_if(names, [&](const std::string& name) {
        const std::string_view rest = std::string_view(name).substr(begin.size());
        return !rest.ends_with(kEnding) ||
               !is_time_name(rest.substr(0, rest.size() - std::strlen(kEnding)));
    });
    return names;
}

/// Jobs that were killed have left them.
Status remove_parts(const std::string& directory, const std::string& begin) {
    for (const std::string& name : CFSGATE_TRY(list_files(directory, begin))) {
        if (name.find(std::string(kEnding) + ".part-") == std::string::npos) continue;
        CFSGATE_TRY(store::remove_file(directory + "/" + name));
    }
    return {};
}

/// Returns how many old ones were removed.
Result<std::size_t> put_into(const std::string& directory, const std::string& name,
                             const std::string& begin, const std::string& bytes, std::size_t keep) {
    std::error_code error;
    if (!std::filesystem::is_directory(directory, error)) {
        return fail(Errno::NotFound, "cannot write backup to " + directory + ": " +
                                         (error ? error.message() : "not a directory") +
                                         "; is its disk mounted?");
    }
    CFSGATE_TRY(remove_parts(directory, begin));
    const std::string file = directory + "/" + name;
    CFSGATE_TRY(store::save_backup({file, store::temporary_beside(file), true, {}}, bytes));
    std::vector<std::string> names = CFSGATE_TRY(backups_in(directory, begin));
    // A clock that was wrong makes old names; the new backup stays whatever it is called.
    std::erase(names, name);
    const std::size_t old = names.size() - std::min(names.size(), keep - 1);
    for (std::size_t i = 0; i < old; ++i) {
        CFSGATE_TRY(store::remove_file(directory + "/" + names[i]));
    }
    return old;
}

Status hand_to(const std::string& command, const std::string& name, const std::string& bytes) {
    ::setenv("CFSGATE_BACKUP", name.c_str(), 1);
    const UniqueFd input = CFSGATE_TRY(make_memory_file(bytes));
    const std::array<timespec, 2> never{{{}, {0, UTIME_OMIT}}};
    if (::futimens(input.get(), never.data()) != 0) return fail_posix(errno, "backup command");
    ChildProcess child =
        CFSGATE_TRY(ChildProcess::start({"/bin/sh", "-c", command}, {.input = input.get()}));
    if (const int code = CFSGATE_TRY(child.wait()); code != 0)
        return fail(Errno::InputOutput,
                    "backup command failed with exit code " + std::to_string(code));
    struct stat info{};
    if (::fstat(input.get(), &info) != 0) return fail_posix(errno, "backup command");
    // A command that opens /dev/stdin has its own offset, and changes only the access time.
    const off_t offset = ::lseek(input.get(), 0, SEEK_CUR);
    if (offset == 0 ? info.st_atime != 0 : offset >= info.st_size) return {};
    return fail(Errno::InputOutput,
                "backup command did not read the whole backup from its standard input");
}

/// A destination on the command line replaces the configured one, also one of the other kind.
std::string destination(const Arguments& arguments, const Option& option, const Option& other) {
    const bool is_replaced =
        arguments.source(other) > arguments.source(option) && !arguments.text(other).empty();
    return is_replaced ? "" : arguments.text(option);
}

Result<int> back_up_once(const Arguments& arguments) {
    const std::string directory = destination(arguments, kDirectory, kTakenBy);
    const std::string command = destination(arguments, kTakenBy, kDirectory);
    if (directory.empty() == command.empty()) {
        return report({kUsage,
                       "set exactly one of backup.directory and backup.command; "
                       "see /usr/share/doc/cfsgate/backup.md"});
    }
    if (!arguments.has(kCertificate)) {
        return report({kUsage,
                       "backup.certificate is not set; it is required because backups contain keys "
                       "and passwords; see /usr/share/doc/cfsgate/backup.md"});
    }
    CFSGATE_TRY(require_outside_mount(arguments, directory));
    const auto certificate = CFSGATE_TRY(read_pem_file(arguments.text(kCertificate)));
    HostFiles host;
    Answer backup = take_backup(arguments, host);
    if (!backup.response) return report(backup.error);
    if (backup.response->value("damaged", false)) {
        return report({kFailed, arguments.state +
                                    ": backup skipped because the store is corrupt; existing "
                                    "backups were kept. Run 'cfsgate repair --dry-run'"});
    }
    const auto sealed = encrypt_for(certificate, backup.body);
    if (!sealed) {
        return report({kFailed, arguments.text(kCertificate) + ": " + sealed.error().detail});
    }
    json& answer = *backup.response;
    const auto taken_from = responses::decode<responses::BackedUp>(answer);
    // Many clusters have a node of this name.
    const std::string begin =
        (taken_from.cluster.empty() ? "" : taken_from.cluster + "-") + taken_from.node + "-";
    const std::string name = begin + time_name(taken_from.time) + kEnding;
    std::size_t removed = 0;
    if (directory.empty()) {
        CFSGATE_TRY(hand_to(command, name, *sealed));
    } else {
        removed = CFSGATE_TRY(put_into(directory, name, begin, *sealed, arguments.number(kKept)));
    }
    const std::string noted = arguments.state + "/" + kLastBackupFile;
    CFSGATE_TRY(write_file_atomically(noted, name + "\n", 0600, Flush::Yes));
    answer["name"] = name;
    answer["removed"] = removed;
    report_success(arguments, answer,
                   {name + ": " + std::to_string(sealed->size()) + " bytes, " +
                    (directory.empty() ? "passed to the backup command" : "in " + directory) +
                    (removed == 0 ? "" : "; old backups deleted: " + std::to_string(removed))});
    return report_unreadable(host);
}

/// A misspelled key leaves something out of the backups, and prevents the daemon's next start.
int check_backup_section(const Arguments& arguments) {
    const auto settings = configured_settings(arguments.config);
    if (!settings) return report({kUsage, settings.error().detail});
    int code = kOk;
    for (const auto& [key, setting] : *settings) {
        const auto is_key = [&name = key](const Option& option) {
            return option.file_key != nullptr && name == option.file_key;
        };
        if (!key.starts_with("backup.") ||
            std::ranges::any_of(find_command("backup-job")->options, is_key))
            continue;
        code =
            report({kUsage, setting.origin + ": unknown key; the daemon does not start with it"});
    }
    return code;
}

/// A full or read-only state directory is no reason to go without a backup.
UniqueFd mark_started(const Arguments& arguments) {
    auto marker =
        health::mark_running(arguments.state + "/" + kBackupMarkerFile, /*is_exclusive=*/false);
    if (marker) return std::move(*marker);
    report({kFailed, "warning: status cannot show this job's result: " + marker.error().detail});
    return {};
}

Result<int> run_backup_job(const Arguments& arguments) {
    const UniqueFd marker = mark_started(arguments);
    const int settings_code = check_backup_section(arguments);
    if (const int code = CFSGATE_TRY(back_up_once(arguments)); code != kOk) return code;
    if (settings_code != kOk || !marker.valid()) return settings_code;
    const Status removed = store::remove_file(arguments.state + "/" + kBackupMarkerFile);
    return removed ? kOk : report({kFailed, removed.error().detail});
}

}  // namespace

const DeclaredCommand kBackupJobCommand({
    .name = "backup-job",
    .summary = "Run the scheduled, encrypted backup",
    .description =
        "Encrypts a backup and either stores it in a directory, deleting the oldest ones, or pipes "
        "it to a command. The options default to the [backup] section of cfsgate.conf. "
        "cfsgate-backup.timer runs this daily. Exits with 5 if the backup lacks an unreadable host "
        "file.",
    .examples = {"cfsgate backup-job --directory /mnt/backup --certificate /root/backup.crt"},
    .options = {kDirectory, kTakenBy, kCertificate, kKept, kIncludedPaths, kHostRoot,
                kNodeOfBackup},
    .run = run_backup_job,
    .note_refusal = [](const Arguments& arguments) { mark_started(arguments); },
    .listed = {Section::Backup, 2},
    .use = {Reach::Store, InShadow::NeedsCurrent},
});

}  // namespace cfsgate::clients
