// SPDX-License-Identifier: Apache-2.0
#include "tests/random/act.h"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

namespace cfsgate::sequences {
namespace {

using Kind = Act::Kind;

constexpr std::array<std::pair<Kind, std::string_view>, 42> kKinds{{
    {Kind::Write, "write"},
    {Kind::Append, "append"},
    {Kind::WriteAt, "write-at"},
    {Kind::Truncate, "truncate"},
    {Kind::MakeDirectory, "mkdir"},
    {Kind::Remove, "remove"},
    {Kind::Rename, "rename"},
    {Kind::Touch, "touch"},
    {Kind::Mark, "mark"},
    {Kind::Restore, "restore"},
    {Kind::RestoreAll, "restore-all"},
    {Kind::RestoreTime, "restore-time"},
    {Kind::Purge, "purge"},
    {Kind::Snapshot, "snapshot"},
    {Kind::CreateSnapshot, "snapshot-create"},
    {Kind::DeleteSnapshot, "snapshot-delete"},
    {Kind::Heal, "heal"},
    {Kind::Backup, "backup"},
    {Kind::Export, "export"},
    {Kind::Start, "start"},
    {Kind::Stop, "stop"},
    {Kind::Kill, "kill"},
    {Kind::PowerCut, "power-cut"},
    {Kind::Repair, "repair"},
    {Kind::Recover, "recover"},
    {Kind::Import, "import"},
    {Kind::Lose, "lose"},
    {Kind::Cut, "cut"},
    {Kind::Spoil, "spoil"},
    {Kind::KeepConfigDb, "keep-config-db"},
    {Kind::Save, "save"},
    {Kind::UpdateCopy, "update-copy"},
    {Kind::CopyDatabase, "copy-database"},
    {Kind::PutBack, "put-back"},
    {Kind::SetRow, "set-row"},
    {Kind::DeleteRow, "delete-row"},
    {Kind::Vacuum, "vacuum"},
    {Kind::DeleteDatabase, "delete-database"},
    {Kind::Archive, "archive"},
    {Kind::Unpack, "unpack"},
    {Kind::Choose, "choose"},
    {Kind::Acknowledge, "acknowledge"},
}};

constexpr std::array<std::string_view, 6> kFaultNames{"kill",   "power-cut",   "EIO",
                                                      "ENOSPC", "lasting-EIO", "lasting-ENOSPC"};

std::string word_of(const std::string& text) { return text.empty() ? "-" : text; }
std::string text_of(const std::string& word) { return word == "-" ? "" : word; }

}  // namespace

bool needs_daemon(Kind kind) {
    return kind <= Kind::Heal || kind == Kind::Stop || kind == Kind::Kill || kind == Kind::Save ||
           kind == Kind::UpdateCopy;
}

std::string_view name_of(Fault::Kind kind) {
    return kFaultNames.at(static_cast<std::size_t>(kind));
}

std::string to_text(const Act& act) {
    std::ostringstream line;
    line << std::find_if(kKinds.begin(), kKinds.end(),
                         [&](const auto& name) { return name.first == act.kind; })
                ->second
         << ' ' << word_of(act.path) << ' ' << word_of(act.target) << ' ' << act.number << ' '
         << act.size << ' ' << act.offset << ' ' << act.dry_run << ' ' << act.fault.at;
    if (act.fault.at > 0) line << ' ' << name_of(act.fault.kind);
    return line.str();
}

std::optional<Act> parse_act(std::string_view line) {
    std::istringstream words{std::string(line)};
    std::string name;
    Act act;
    words >> name >> act.path >> act.target >> act.number >> act.size >> act.offset >>
        act.dry_run >> act.fault.at;
    const auto* found = std::find_if(kKinds.begin(), kKinds.end(),
                                     [&](const auto& known) { return known.second == name; });
    if (words.fail() || found == kKinds.end()) return {};
    if (std::string fault; words >> fault) {
        const auto* known = std::find(kFaultNames.begin(), kFaultNames.end(), fault);
        if (known == kFaultNames.end()) return {};
        act.fault.kind = static_cast<Fault::Kind>(known - kFaultNames.begin());
    }
    act.kind = found->first;
    act.path = text_of(act.path);
    act.target = text_of(act.target);
    return act;
}

}  // namespace cfsgate::sequences
