// SPDX-License-Identifier: Apache-2.0
#include "tests/random/commands.h"

#include "store/base/base64.h"
#include "tests/random/tree.h"

namespace cfsgate::sequences {
namespace {

using Kind = Act::Kind;

std::string text_command(const Act& act) {
    return "yes text-" + std::to_string(act.number) + " | head -c " + std::to_string(act.size);
}

std::string import_command(const std::string& file, std::uint64_t way) {
    const std::string anew = "mv $S $S.old; mkdir $S; ";
    if (way == 0) return "cfsgate import " + file;
    return anew + (way == 1 ? "cfsgate import " + file : "cp " + file + " $S/config.db");
}

}  // namespace

std::string command_of(const Act& act) {
    const std::string path = "$M/" + act.path;
    const std::string number = std::to_string(act.number);
    const std::string dry = act.dry_run ? " --dry-run" : "";
    const std::string file = "$B/" + act.target;
    switch (act.kind) {
        case Kind::Write: return text_command(act) + " >" + path;
        case Kind::Append: return text_command(act) + " >>" + path;
        case Kind::WriteAt:
            return text_command(act) + " | dd of=" + path +
                   " bs=1 conv=notrunc seek=" + std::to_string(act.offset);
        case Kind::Truncate: return "truncate -s " + std::to_string(act.size) + " " + path;
        case Kind::MakeDirectory: return "mkdir " + path;
        case Kind::Remove: return "rm -d " + path;
        case Kind::Rename: return "mv -T " + path + " $M/" + act.target;
        case Kind::Touch: return "touch -d @" + number + " " + path;
        case Kind::Restore: return "cfsgate restore " + act.path + "@$V" + number + dry;
        case Kind::RestoreAll: return "cfsgate restore --all --version $V" + number + dry;
        case Kind::RestoreTime: return "cfsgate restore --all --at $T" + number + dry;
        case Kind::Purge: return "cfsgate history purge " + act.path;
        case Kind::Snapshot: return "cfsgate snapshot";
        case Kind::CreateSnapshot: return "cfsgate snapshot create " + act.target;
        case Kind::DeleteSnapshot: return "cfsgate snapshot delete " + act.target;
        case Kind::Heal: return "sleep 10";
        case Kind::Backup: return "cfsgate backup --force " + file;
        case Kind::Export: return "cfsgate export " + file;
        case Kind::Start: return "cfsgated --foreground --local --mount $M --state $S &";
        case Kind::Stop: return "kill $!; wait";
        case Kind::Kill: return "kill -9 $!";
        case Kind::PowerCut: return "echo b >/proc/sysrq-trigger";
        case Kind::Repair: return "cfsgate repair" + dry;
        case Kind::Recover: return "cfsgate recover --replace " + file;
        case Kind::Import: return import_command(file, act.number);
        case Kind::Save: return text_command(act) + " >$M/save.tmp.1; mv $M/save.tmp.1 " + path;
        case Kind::UpdateCopy: return "sleep 2";
        case Kind::CopyDatabase:
            return act.number == 0 ? "cp $S/config.db " + file
                                   : "sqlite3 $S/config.db \".backup " + file + "\"";
        case Kind::PutBack:
            if (act.number == 2) return "sqlite3 $S/config.db \".restore " + file + "\"";
            return (act.number == 1 ? "rm $S/config.db; cp " : "cp ") + file + " $S/config.db";
        case Kind::DeleteDatabase:
            return act.number == 1 ? "rm $S/config.db{,-wal,-shm}" : "rm $S/config.db";
        case Kind::Archive: return "tar -C $S -cf " + file + " .";
        case Kind::Unpack:
            return std::string("tar -C $S ") + (act.number == 1 ? "--overwrite " : "") + "-xf " +
                   file;
        case Kind::Acknowledge: return "cfsgate acknowledge";
        default: return "";  // the command depends on the state
    }
}

std::string row_text(std::uint64_t number) { return "edit-" + std::to_string(number) + "."; }

/// A new row needs an inode number, and pmxcfs takes those from the version counter.
std::string sql_of(const Act& act, bool row_exists) {
    const std::string row = " WHERE name = '" + act.path + "'";
    const std::string text = "'" + row_text(act.number) + "'";
    if (act.kind == Kind::Vacuum) return "VACUUM";
    if (act.kind == Kind::DeleteRow) return "DELETE FROM tree" + row;
    if (row_exists) return "UPDATE tree SET data = " + text + row;
    return "BEGIN; UPDATE tree SET version = version + 1 WHERE inode = 0; INSERT INTO tree SELECT "
           "version, 0, version, 0, mtime, 8, '" +
           act.path + "', " + text + " FROM tree WHERE inode = 0; COMMIT";
}

nlohmann::json request_of(const Act& act) {
    switch (act.kind) {
        case Kind::Write:
            return {{"command", "put"},
                    {"path", act.path},
                    {"data", encode_base64(make_text(act.number, act.size))}};
        case Kind::Append:
        case Kind::WriteAt:
            return {{"command", "mount-write"}, {"path", act.path},
                    {"number", act.number},     {"size", act.size},
                    {"offset", act.offset},     {"append", act.kind == Kind::Append}};
        case Kind::Truncate:
            return {{"command", "mount-truncate"}, {"path", act.path}, {"size", act.size}};
        case Kind::MakeDirectory: return {{"command", "mkdir"}, {"path", act.path}};
        case Kind::Remove: return {{"command", "rm"}, {"path", act.path}};
        case Kind::Rename: return {{"command", "mv"}, {"path", act.path}, {"target", act.target}};
        case Kind::Touch:
            return {{"command", "mount-touch"}, {"path", act.path}, {"time", act.number}};
        case Kind::UpdateCopy: return {{"command", "update-copy"}};
        case Kind::Snapshot: return {{"command", "snapshot"}};
        case Kind::CreateSnapshot: return {{"command", "snapshot-create"}, {"name", act.target}};
        case Kind::DeleteSnapshot: return {{"command", "snapshot-delete"}, {"name", act.target}};
        default: return {};
    }
}

}  // namespace cfsgate::sequences
