// SPDX-License-Identifier: Apache-2.0
#include "tests/random/admin_run.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <mutex>
#include <string_view>

#include "clients/terminal/exit_code.h"
#include "store/base/files.h"
#include "tests/random/broken.h"
#include "tests/random/commands.h"

namespace cfsgate::sequences {
namespace {

using Kind = Act::Kind;

constexpr std::array<std::string_view, 5> kChoices{"archive", "newest", "store", "config.db",
                                                   "empty"};
constexpr std::uint64_t kWholeArchive = 1000;
constexpr const char* kTemporaryName = "save.tmp.1";

void require(const std::string& rule, const std::string& violation) {
    if (!violation.empty()) throw Broken(rule, violation);
}

/// The choices for which a refusal gives the command.
std::vector<std::string> choices_in(const std::string& refusal) {
    std::vector<std::string> choices;
    for (const std::string_view choice : kChoices) {
        const std::string word(choice);
        if (refusal.find("cfsgate choose " + word) != std::string::npos) choices.push_back(word);
    }
    return choices;
}

std::set<std::string> names_in(const std::string& directory) {
    std::set<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
        names.insert(entry.path().filename());
    }
    return names;
}

}  // namespace

AdminRun::AdminRun(Host& host)
    : host_(host), state_(host.places().state), database_(state_ + "/config.db") {}

void AdminRun::perform(const std::vector<Act>& acts) {
    for (const Act& act : acts) perform(act);
    finish();
}

void AdminRun::perform(const Act& act) {
    const bool needs_stop =
        act.kind == Kind::Start || act.kind == Kind::Unpack || act.kind == Kind::Choose;
    if (host_.running() ? needs_stop : needs_daemon(act.kind)) return;
    host_.advance_clock(1);
    const std::size_t boots = host_.disk().boots();
    switch (act.kind) {
        case Kind::Write:
        case Kind::Save:
        case Kind::Remove:
        case Kind::Snapshot: change(act); break;
        case Kind::UpdateCopy: update_copy(act); break;
        case Kind::Start: start(act); break;
        case Kind::Stop: stop(act); break;
        case Kind::Kill:
        case Kind::PowerCut:
            host_.say(command_of(act));
            killed_ = true;
            act.kind == Kind::Kill ? host_.kill() : host_.cut_power(act.number);
            break;
        case Kind::CopyDatabase: copy_database(act); break;
        case Kind::PutBack: put_back(act); break;
        case Kind::SetRow:
        case Kind::DeleteRow:
        case Kind::Vacuum: edit_database(act); break;
        case Kind::DeleteDatabase: delete_database(act); break;
        case Kind::Archive: archive(act); break;
        case Kind::Unpack: unpack(act); break;
        case Kind::Choose: choose(act); break;
        case Kind::Acknowledge: acknowledge(act); break;
        default: break;
    }
    if (host_.disk().boots() != boots) killed_ = false;
}

/// The administrator follows the refusals until the node serves again.
void AdminRun::finish() {
    if (host_.running()) perform({.kind = Kind::Stop});
    for (int attempt = 0; attempt < 4 && !host_.running(); ++attempt) {
        perform({.kind = Kind::Choose});
        perform({.kind = Kind::Start});
    }
    if (!host_.running() && !repaired_) throw Broken("a refusal can be resolved", refusal_);
}

// --- The daemon ---

std::optional<AdminRun::json> AdminRun::ask(const json& request, Fault fault) {
    auto answer = host_.ask(request, fault);
    killed_ = !answer;
    needs_healing_ = needs_healing_ || host_.faulted();
    if (host_.faulted()) had_lasting_eio_ = fault.kind == Fault::Kind::LastingEio;
    if (answer && !is_ok(*answer)) host_.comment(error_of(*answer));
    if (answer && host_.faulted() && !is_ok(*answer)) return {};
    return answer;
}

void AdminRun::heal() {
    if (!std::exchange(needs_healing_, false)) return;
    const json answer = *host_.ask({{"command", "heal"}});
    if (!is_ok(answer)) throw Broken("the store recovers after an I/O error", error_of(answer));
}

void AdminRun::change(const Act& act) {
    heal();
    host_.say(command_of(act));
    FileValue value;
    if (act.kind == Kind::Write || act.kind == Kind::Save) {
        value = texts_.add(make_text(act.number, act.size), {act.number}).crc;
        host_.comment(std::to_string(*value));
    }
    Act step = act;
    if (act.kind == Kind::Save) {
        step = {.path = kTemporaryName, .number = act.number, .size = act.size};
        host_.ask(request_of(step));
        step = {.kind = Kind::Rename, .path = kTemporaryName, .target = act.path};
    }
    const auto answer = ask(request_of(step), act.fault);
    if (answer && !is_ok(*answer)) {
        if (act.kind == Kind::Remove && !served().contains(act.path)) return;
        throw Broken("a valid operation succeeds", error_of(*answer));
    }
    if (act.kind == Kind::Snapshot) return;
    model_.change(act.path, value, !answer);
    if (answer) require("the state matches the model", model_.observe(served()));
}

void AdminRun::update_copy(const Act& act) {
    heal();
    host_.say(command_of(act));
    const std::string before = foreign_file_ ? fingerprint_of(database_) : "";
    const auto rows_before = act.fault.at > 0 ? rows() : std::nullopt;
    const auto answer = ask(request_of(act), act.fault);
    const bool faulted = host_.faulted();
    finish_update(faulted, rows_before);
    // Edits that conflict with later changes may suspend the updates, which status reports.
    const bool suspended = answer && !is_ok(*answer) && model_.has_edits();
    if (foreign_file_ && fingerprint_of(database_) != before) {
        throw Broken("a replaced config.db receives no updates", "it was modified");
    }
    if (!faulted && !suspended && !model_.database_displaced()) check_copy(served());
}

void AdminRun::finish_update(bool faulted, const std::optional<Files>& rows_before) {
    if (!faulted) return model_.record_update();
    model_.interrupt_update(rows_before);
    // The daemon was writing a deleted file again, and may not have recorded that yet.
    if (model_.database_displaced()) copy_recorded_ = false;
}

void AdminRun::check_copy(const Files& expected) const {
    const std::string rule = "the bare config.db is complete and current";
    const auto found = rows(false);
    if (!found) throw Broken(rule, "it cannot be read");
    Files names = expected;
    names.insert(found->begin(), found->end());
    for (const auto& [name, value] : names) {
        if (model_.is_edited(name) || value_in(*found, name) == value_in(expected, name)) continue;
        throw Broken(rule, "it has " + to_text(*found) + ", expected " + to_text(expected));
    }
}

void AdminRun::start(const Act& act) {
    host_.say(command_of(act));
    const auto files_before = mixed_ ? state_files() : std::map<std::string, std::string>();
    const auto names_before = names_in(state_);
    const auto rows_before = act.fault.at > 0 ? rows(!foreign_log_) : std::nullopt;
    const auto started = host_.start({.tree_is_kept = killed_, .keeps_config_db = true}, act.fault);
    needs_healing_ = host_.faulted();
    refusal_ = host_.faulted() ? "" : started.refusal;
    const bool faulted = host_.faulted();
    if (started.ready && faulted && reports_unmerged_edits()) {
        // The daemon would retry in the background. Here the next start has to finish the merge.
        host_.say("kill -9 $!   # status reports unmerged edits");
        host_.kill();
        killed_ = true;
    } else if (started.ready) {
        return check_start(names_before, faulted);
    }
    if (faulted) {
        copy_recorded_ = copy_recorded_ && !model_.database_displaced();
        model_.interrupt_start();
        // A start ends with an update of config.db.
        return model_.interrupt_update(rows_before);
    }
    if (!mixed_) throw Broken("an unambiguous start is not refused", refusal_);
    for (const auto& [name, fingerprint] : state_files()) {
        const auto before = files_before.find(name);
        if (before != files_before.end() && before->second == fingerprint) continue;
        throw Broken("a refused start changes no file", name + " was written");
    }
    if (state_files() != files_before)
        throw Broken("a refused start changes no file", "one was removed");
    if (refusal_.find("cfsgate ") == std::string::npos) {
        throw Broken("a refusal names a command", refusal_);
    }
}

bool AdminRun::reports_unmerged_edits() {
    const json status = *host_.ask({{"command", "database-status"}});
    return status.at("config_db").value("unmerged", json()).is_string();
}

void AdminRun::check_start(const std::set<std::string>& names_before, bool faulted) {
    const Files files = served();
    const json notices =
        host_.ask({{"command", "database-status"}})->value("notices", json::array());
    host_.comment("serves " + to_text(files));
    std::set<std::string> shown;
    for (const json& notice : notices) {
        shown.insert(notice.value("id", ""));
        host_.comment(notice.value("kind", "") + " " + notice.value("location", ""));
    }
    if (std::exchange(repaired_, false)) model_.choose(files);
    if (std::exchange(chose_partial_archive_, false)) model_.add_earlier_state(files);
    require(
        "every acknowledged change is served, or kept and reported",
        model_.finish_start(files, [&](const FileVersion& one) { return is_kept(one, notices); }));
    for (const std::string& id : notices_) {
        if (!shown.contains(id)) throw Broken("a notice stays until it is acknowledged", id);
    }
    for (const std::string& name : names_in(state_)) {
        if (!name.starts_with("store-") || names_before.contains(name)) continue;
        if (notices.dump().find(name) == std::string::npos) {
            throw Broken("status reports data that a start sets aside", name);
        }
    }
    notices_ = std::move(shown);
    foreign_file_ = foreign_log_ = own_log_ = mixed_ = false;
    copy_recorded_ = !faulted;
    if (!faulted && !exists(database_)) throw Broken("a start provides config.db", "it is missing");
}

bool AdminRun::is_kept(const FileVersion& version, const json& notices) {
    const std::string& name = version.first;
    const std::uint32_t crc = version.second;
    return std::ranges::any_of(notices, [&](const json& notice) {
        const std::string location = notice.value("location", "");
        if (location.starts_with('@')) {
            const json request = {{"command", "past-tree"}, {"at", location.substr(1)}};
            return is_ok(*host_.ask(request)) && value_in(served(request), name) == crc;
        }
        if (!std::filesystem::is_directory(location)) {
            const auto kept = read_rows(location, host_.places().root + "/scratch.db");
            return kept && value_in(*kept, name) == crc;
        }
        // Leftovers are no complete store, so this searches the bytes.
        const std::string text = texts_.text(crc).substr(0, 32);
        return std::ranges::any_of(read_image(location), [&](const auto& entry) {
            return entry.second.content.find(text) != std::string::npos;
        });
    });
}

void AdminRun::stop(const Act& act) {
    host_.say(command_of(act));
    const Files files = served();
    const std::string before = foreign_file_ ? fingerprint_of(database_) : "";
    const auto rows_before = act.fault.at > 0 ? rows() : std::nullopt;
    const Ending ending = host_.stop(act.fault);
    finish_update(host_.faulted(), rows_before);
    killed_ = ending.code != 0;
    if (foreign_file_ && fingerprint_of(database_) != before) {
        throw Broken("a replaced config.db receives no updates", "it was modified");
    }
    if (host_.faulted()) return;
    if (ending.code != 0) throw Broken("shutdown is clean", ending.text());
    if (!model_.database_displaced() && !model_.has_edits()) check_copy(files);
}

// --- The administrator ---

void AdminRun::copy_database(const Act& act) {
    // The manual says to copy the WAL too if there is one.
    const bool bare = act.number == 0;
    const auto present = rows();
    if (!present || foreign_log_ || (bare && has_log(database_))) return;
    host_.say(command_of(act));
    const std::string copy = host_.places().root + "/" + act.target;
    std::filesystem::remove(copy);
    bare ? copy_durably(database_, copy) : back_up_database(database_, copy);
    copies_[act.target] = model_.copy(*present);
    host_.comment(to_text(*present));
}

void AdminRun::put_back(const Act& act) {
    const auto copy = copies_.find(act.target);
    const bool by_sqlite = act.number == 2;
    const auto present = rows(!foreign_log_);
    if (copy == copies_.end() || (by_sqlite && (foreign_log_ || !present))) return;
    host_.say(command_of(act));
    const std::string file = host_.places().root + "/" + act.target;
    if (act.number == 1) remove_durably(database_);
    by_sqlite ? back_up_database(file, database_) : copy_durably(file, database_);
    model_.put_back(copy->second, present);
    foreign_log_ = has_log(database_);
    // The daemon cannot tell a copy of its current file from that file.
    foreign_file_ = host_.running() && model_.must_be_replaced();
}

void AdminRun::edit_database(const Act& act) {
    // sqlite3 itself would apply a foreign WAL to the file.
    const auto present = rows();
    if (!present || foreign_log_) return;
    const FileValue base = value_in(*present, act.path);
    if (act.kind == Kind::DeleteRow && !base) return;
    const std::string sql = sql_of(act, base.has_value());
    host_.say("sqlite3 $S/config.db \"" + sql + "\"");
    run_sql(database_, sql);
    if (act.kind == Kind::Vacuum) return;
    FileValue value;
    if (act.kind == Kind::SetRow) {
        value = texts_.add(row_text(act.number), {act.number}).crc;
        host_.comment(std::to_string(*value));
    }
    model_.edit_row(act.path, base, value);
}

void AdminRun::delete_database(const Act& act) {
    const auto present = rows(!foreign_log_);
    if (!present) return;
    host_.say(command_of(act));
    remove_durably(database_);
    if (act.number == 1) {
        remove_durably(database_ + "-wal");
        remove_durably(database_ + "-shm");
    }
    refusal_.clear();  // its advice is out of date
    model_.delete_database(*present, !host_.running() && copy_recorded_);
    foreign_file_ = false;
    foreign_log_ = has_log(database_);
}

void AdminRun::archive(const Act& act) {
    if (!exists(state_ + "/state") || repaired_) return;
    host_.say(command_of(act));
    const std::lock_guard frozen(host_.disk().trace());
    archives_[act.target] = {make_archive(state_, act.number), model_, rows(!foreign_log_),
                             foreign_log_};
}

void AdminRun::unpack(const Act& act) {
    const auto found = archives_.find(act.target);
    if (found == archives_.end()) return;
    const SavedArchive& saved = found->second;
    const bool whole = act.offset >= kWholeArchive;
    Archive members = saved.members;
    if (!whole) members.resize(members.size() * act.offset / kWholeArchive);
    // The archive was cut in the middle of a member.
    if (!whole && act.size > 0 && !members.empty()) {
        members.back().content.resize(members.back().content.size() / 2);
    }
    host_.say(command_of(act));
    std::string names;
    for (const ArchiveMember& member : members) names += " " + member.path;
    host_.comment("unpacks" + names);
    const auto rows_before = rows(!foreign_log_);
    const auto has = [&](const char* path) { return names.find(path) != std::string::npos; };
    foreign_log_ = saved.foreign_log || (has_log(database_) && !has("/config.db-wal")) ||
                   (!whole && has("/config.db-wal"));
    own_log_ = !whole && !has("/config.db-wal") && saved.rows && model_.is_superseded(*saved.rows);
    // The record may survive an incomplete unpack, and then still names the overwritten copy.
    if (!whole) model_.interrupt_update(rows_before);
    unpack_archive(members, state_, act.number == 1);
    host_.disk().sync();
    std::vector<Files> databases;
    if (rows_before && (!whole || !saved.rows)) databases.push_back(*rows_before);
    if (saved.rows && !whole) databases.push_back(*saved.rows);
    if (!whole && !exists(database_)) databases.emplace_back();
    if (!mixed_) newest_ = model_;
    newest_.add_alternatives(model_, {});
    if (whole) model_ = saved.model;
    model_.add_alternatives(saved.model, databases);
    if (!whole) model_.add_mixtures(has("/journal."));
    refusal_.clear();
    mixed_ = true;
    partial_archive_ = !whole;
    foreign_file_ = copy_recorded_ = killed_ = false;
    repaired_ = repaired_ && !whole;
    if (!whole && act.size > 0) notices_.clear();
}

void AdminRun::choose(const Act& act) {
    if (refusal_.empty()) return;
    const auto choices = choices_in(std::exchange(refusal_, ""));
    if (choices.empty()) {
        host_.say("cfsgate repair");
        host_.run("repair", {});
        repaired_ = true;
        return;
    }
    const std::string& choice = choices[act.number % choices.size()];
    host_.say("cfsgate choose " + choice);
    const auto present = rows(!foreign_log_);
    const Ending ending = host_.run("choose", {choice}, act.fault);
    const bool faulted = host_.faulted();
    if (ending.code != 0 && !faulted) throw Broken("a choice is accepted", ending.text());
    const AdminModel unchosen = model_;
    chose_partial_archive_ = choice == "archive" && partial_archive_;
    if (choice == "store") model_.choose_store();
    if (choice == "empty") model_.choose({});
    if (choice == "config.db" && present) model_.choose(*present);
    if (choice == "config.db" && own_log_) {
        if (const auto updated = rows()) model_.add_alternatives(unchosen, {*updated});
    }
    // This joins both stores, and the archive's config.db is not part of the result.
    if (choice == "newest") model_.add_alternatives(newest_, {present.value_or(Files())});
    if (faulted) model_.add_alternatives(unchosen, {});
}

void AdminRun::acknowledge(const Act& act) {
    host_.say(command_of(act));
    const Ending ending = host_.run("acknowledge", {}, host_.running() ? Fault() : act.fault);
    if (ending.code != 0 && !host_.faulted()) throw Broken("acknowledge succeeds", ending.text());
    model_.acknowledge();
    notices_.clear();
    if (!host_.running()) return;
    const json notices =
        host_.ask({{"command", "database-status"}})->value("notices", json::array());
    if (!notices.empty()) throw Broken("acknowledged notices are cleared", notices.dump());
}

// --- Observations ---

Files AdminRun::served(const json& request) {
    json answer = *host_.ask(request);
    // tree.mdb could not be reopened while every call on it failed. Recovery does that.
    if (!is_ok(answer) && had_lasting_eio_ && needs_healing_) {
        heal();
        answer = *host_.ask(request);
    }
    if (!is_ok(answer)) throw Broken("the tree can be read", error_of(answer));
    Files files;
    for (const json& entry : answer.at("entries")) {
        if (entry[0] != kTemporaryName) files[entry[0]] = entry[3];
    }
    return files;
}

std::optional<Files> AdminRun::rows(bool with_log) const {
    return read_rows(database_, host_.places().root + "/scratch.db", with_log);
}

std::map<std::string, std::string> AdminRun::state_files() const {
    std::map<std::string, std::string> files;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(state_)) {
        const std::string name = entry.path().string().substr(state_.size() + 1);
        if (name == ".pmxcfs.lockfile" || name.ends_with("-shm") || name.starts_with("new."))
            continue;
        files[name] = entry.is_directory() ? "" : fingerprint_of(entry.path());
    }
    return files;
}

}  // namespace cfsgate::sequences
