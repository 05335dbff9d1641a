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
        case Kind::Mark:
        case Kind::Lose:
        case Kind::Cut:
        case Kind::Spoil: return "";  // what they are depends on the moment
    }
    return "";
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
        case Kind::Snapshot: return {{"command", "snapshot"}};
        case Kind::CreateSnapshot: return {{"command", "snapshot-create"}, {"name", act.target}};
        case Kind::DeleteSnapshot: return {{"command", "snapshot-delete"}, {"name", act.target}};
        default: return {};
    }
}

}  // namespace cfsgate::sequences
