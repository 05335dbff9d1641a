// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/backup.h"

#include <cstdio>
#include <filesystem>

#include "clients/commands/backup_file.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/output.h"
#include "clients/terminal/progress.h"
#include "store/model/digest.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kForce{.name = "force", .help = "overwrite FILE, unless the store is corrupt"};
constexpr Option kCheck{.name = "check",
                        .help = "verify the backup in FILE and print its node and time"};

void print_backup(const Arguments& arguments, const json& answer, const char* done) {
    if (arguments.json) return print_json(answer);
    const auto backup = responses::decode<responses::BackedUp>(answer);
    const std::string checksum = answer.value("checksum", "");
    const std::string source = (backup.node.empty() ? "an unnamed node" : "node " + backup.node) +
                               (backup.cluster.empty() ? "" : " of cluster " + backup.cluster);
    std::printf("%s: %s: %s, %s, version %s, %s entries, %s bytes, %s%s%s\n",
                backup.file.value_or("").c_str(), done, source.c_str(),
                time_text(backup.time).c_str(), std::to_string(backup.version).c_str(),
                std::to_string(backup.entries).c_str(), std::to_string(backup.bytes).c_str(),
                counted(answer.value("host_files", 0U), "host file").c_str(),
                checksum.empty() ? "" : ", checksum ", checksum.c_str());
}

/// Nobody is kept waiting by a disk that hangs here: neither the daemon nor the store's lock.
int save(const Arguments& arguments, const std::string& file, const std::string& bytes,
         const json& answer) {
    Progress progress("backup", bytes.size());
    // The rest of a damaged tree must not take the place of a good backup.
    const bool damaged = answer.value("damaged", false);
    const bool replace = arguments.has(kForce) && !damaged;
    store::BackupTarget target{file, store::temporary_beside(file), replace, {}};
    target.progress = [&](std::uint64_t done, std::uint64_t) {
        progress.advance(done);
        progress.tick();
        return Status();
    };
    const Status saved = store::save_backup(target, bytes);
    if (!saved && saved.error().code == Errno::Exists && damaged) {
        return report({kFailed, saved.error().detail +
                                    "; refusing to overwrite it because the store is corrupt and "
                                    "the backup may be incomplete; choose another file"});
    }
    if (!saved) return report({kFailed, saved.error().detail});
    print_backup(arguments, answer, "written");
    return damaged ? kLost : kOk;
}

Result<int> look_at(const Arguments& arguments, const std::string& file) {
    const auto backup = CFSGATE_TRY(open_backup(arguments, file));
    json answer = to_json(backup.header);
    answer["file"] = file;
    answer["checksum"] = to_hex(backup.tree.checksum());
    CFSGATE_TRY(require_consistent(backup, file));
    const auto host = decode_host_files(backup.host_files);
    if (!host) return report({kFailed, file + ": " + host.error().detail});
    describe_host_files(*host, answer);
    print_backup(arguments, answer, "intact");
    return report_unreadable(*host);
}

Result<int> run_backup(const Arguments& arguments) {
    std::error_code error;
    const std::string& operand = arguments.operands[0];
    if (arguments.has(kCheck)) return look_at(arguments, operand);
    if (operand.empty()) return report({kUsage, "cannot write backup: the file name is empty"});
    if (arguments.has(kBackupKey)) {
        return report({kUsage,
                       "--key only decrypts, and requires --check; for an encrypted backup, use "
                       "'cfsgate backup-job'"});
    }
    if (operand == "-")
        return report({kUsage, "cannot write backup to standard output; specify a file"});
    const std::string file = std::filesystem::absolute(operand, error).lexically_normal();
    CFSGATE_TRY(require_outside_mount(arguments, file));
    HostFiles host;
    Answer answer = take_backup(arguments, host);
    if (!answer.response) return report(answer.error);
    (*answer.response)["file"] = file;
    const int completeness = report_unreadable(host);
    const int code = save(arguments, file, answer.body, *answer.response);
    return code == kOk ? completeness : code;
}

}  // namespace

const DeclaredCommand kBackupCommand({
    .name = "backup",
    .operands = "FILE",
    .summary = "Write a backup to a file, or verify one",
    .description =
        "Writes a consistent copy of /etc/pve, whether or not the daemon is running, and the host "
        "files that a recovery needs. The file is "
        "not encrypted and contains private keys; it must be outside /etc/pve. Exits with 5 if the "
        "backup may be incomplete, because the store is corrupt or a host file is unreadable.",
    .examples = {"cfsgate backup /root/pve.backup", "cfsgate backup --check /root/pve.backup"},
    .options = {kForce, kCheck, kBackupKey, kIncludedPaths, kHostRoot, kNodeOfBackup},
    .run = run_backup,
    .listed = {Section::Backup, 1},
    .use = {Reach::Store, InShadow::NeedsCurrent},
    .use_with = {{kCheck, {Reach::None, InShadow::Allowed}}},
});

}  // namespace cfsgate::clients
