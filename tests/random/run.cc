// SPDX-License-Identifier: Apache-2.0
#include "tests/random/run.h"

#include <algorithm>
#include <cmath>
#include <filesystem>

#include "clients/terminal/exit_code.h"
#include "store/files/layout.h"
#include "store/model/path.h"
#include "tests/random/commands.h"
#include "tests/support/prng.h"

namespace cfsgate::sequences {
namespace {

using Kind = Act::Kind;
namespace fs = std::filesystem;

constexpr std::uint32_t kSecondsAnAct = 10;
constexpr std::size_t kPastLookedAt = 3;

/// Files by what the acts call them; the newest first.
std::vector<fs::path> files_called(const std::string& state, const std::string& what) {
    std::vector<fs::path> found;
    for (const auto& entry : fs::directory_iterator(state)) {
        const std::string name = entry.path().filename();
        const bool numbered = what == "journal" || what == "snapshot" || what == "named";
        if (entry.is_regular_file() && (numbered ? name.starts_with(what + ".") : name == what)) {
            found.push_back(entry.path());
        }
    }
    std::sort(found.rbegin(), found.rend());
    return found;
}

}  // namespace

void Run::perform(const std::vector<Act>& acts) {
    for (const Act& act : acts) perform(act);
    finish();
}

void Run::perform(const Act& act) {
    if (abandoned_) return;
    const bool both =
        act.kind == Kind::Backup || act.kind == Kind::Export || act.kind == Kind::PowerCut;
    if (!both && needs_daemon(act.kind) != host_.running()) return;
    const bool ends_daemon = act.kind >= Kind::Stop && act.kind <= Kind::PowerCut;
    if (needs_healing_ && act.kind != Kind::Heal && !ends_daemon) heal({.kind = Kind::Heal});
    host_.advance_clock(kSecondsAnAct);
    const std::size_t boots = host_.disk().boots();
    dispatch(act);
    if (!host_.running()) needs_healing_ = false;
    // tree.mdb is flushed only by a clean stop.
    if (host_.disk().boots() != boots && damage_.unclean) damage_.tree = true;
}

void Run::dispatch(const Act& act) {
    switch (act.kind) {
        case Kind::Write:
        case Kind::Append:
        case Kind::WriteAt:
        case Kind::Truncate:
        case Kind::MakeDirectory:
        case Kind::Remove:
        case Kind::Rename:
        case Kind::Touch: return change(act);
        case Kind::Mark: return mark(act);
        case Kind::Restore:
        case Kind::RestoreAll:
        case Kind::RestoreTime: return restore(act);
        case Kind::Purge: return purge(act);
        case Kind::Snapshot:
        case Kind::CreateSnapshot:
        case Kind::DeleteSnapshot: return snapshot(act);
        case Kind::Heal: return heal(act);
        case Kind::Backup:
        case Kind::Export: return back_up(act);
        case Kind::Start: return start(act);
        case Kind::Stop: return stop(act);
        case Kind::Kill:
        case Kind::PowerCut:
            host_.say(command_of(act));
            damage_.unclean = damage_.unclean || host_.running();
            return act.kind == Kind::Kill ? host_.kill() : host_.cut_power(act.number);
        case Kind::Repair: return repair(act);
        case Kind::Recover: return recover(act);
        case Kind::Import: return import(act);
        case Kind::Lose:
        case Kind::Cut:
        case Kind::Spoil: return harm(act);
        default: return;
    }
}

/// Nothing: the fault killed the daemon or failed the request, so the outcome is unknown.
std::optional<Run::json> Run::ask(const Act& act, const json& request) {
    auto answer = host_.ask(request, act.fault);
    if (!answer) {
        damage_.unclean = true;
        return {};
    }
    host_.comment(is_ok(*answer) ? "ok" : error_of(*answer));
    needs_healing_ = needs_healing_ || host_.faulted();
    if (host_.faulted() && !is_ok(*answer)) return {};
    return answer;
}

void Run::heal(const Act& act) {
    host_.say(command_of(act));
    needs_healing_ = false;
    const auto answer = ask(act, {{"command", "heal"}});
    if (!answer) return;
    if (!is_ok(*answer)) throw Broken("the store recovers after an I/O error", error_of(*answer));
    if (doubt_) {
        unflushed_.push_back(*doubt_);
        settle("a failed operation loses nothing", look());
    }
    check_tree("after recovery");
}

/// Accepts any state that the interrupted acts allow.
void Run::settle(const std::string& rule, const Found& found) {
    const auto allows = [&](const Doubt& doubt) { return explains(doubt, found.tree); };
    const bool unchanged = difference(tree_, found.tree).empty();
    if (!unchanged && !(doubt_ && allows(*doubt_)) && std::ranges::none_of(unflushed_, allows)) {
        throw Broken(rule, difference(tree_, found.tree));
    }
    tree_ = found.tree;
    doubt_.reset();
}

// --- The mount ---

void Run::change(const Act& act) {
    host_.say(command_of(act));
    Doubt doubt{{tree_}, false};
    const bool good = sequences::perform(tree_, texts_, act, host_.now());
    if (act.kind == Kind::Write && good && !doubt.trees[0].contains(act.path)) {
        Tree empty = tree_;
        empty[act.path] = texts_.add("", {});
        empty[act.path].mtime = host_.now();
        doubt.trees.push_back(std::move(empty));
    }
    if (good) previous_change_ = std::exchange(last_change_, doubt);
    doubt.trees.push_back(tree_);
    const auto answer = ask(act, request_of(act));
    if (!answer) {
        doubt_ = std::move(doubt);
        return;
    }
    if (is_ok(*answer) != good) {
        throw Broken(good ? "a valid operation succeeds" : "an invalid operation fails",
                     last_line());
    }
    const std::uint64_t before = version_;
    check_tree("after a change");
    if (version_ != before) unflushed_.clear();
}

// --- The past ---

void Run::mark(const Act& act) {
    const std::string name = "V" + std::to_string(act.number);
    host_.say(name + "=$(cfsgate status --json | jq .tree.version); T" +
              std::to_string(act.number) + "=@" + std::to_string(host_.now()));
    host_.comment(name + "=" + std::to_string(version_));
    marks_[act.number] = {version_, host_.now()};
}

void Run::restore(const Act& act) {
    const auto mark = marks_.find(act.number);
    if (mark == marks_.end()) return;
    const auto point = points_.find(mark->second.version);
    if (point == points_.end()) return;
    host_.say(command_of(act));
    json request = {{"command", "restore"}, {"dry_run", act.dry_run}};
    if (act.kind == Kind::Restore) {
        request["path"] = act.path;
    } else {
        request["all"] = true;
    }
    if (act.kind == Kind::RestoreTime) {
        request["time"] = mark->second.time;
    } else {
        request["at"] = std::to_string(mark->second.version);
    }
    const Point then = point->second;
    if (!act.dry_run) previous_change_ = std::exchange(last_change_, {{then.tree, tree_}, true});
    const auto answer = ask(act, request);
    if (!answer) {
        doubt_ = act.dry_run ? Doubt{{tree_}, false} : last_change_;
        return;
    }
    if (!is_ok(*answer)) {
        if (then.sure) check_refusal(act, *answer, then.tree);
        return check_tree("after a refused restore");
    }
    if (act.dry_run) return check_tree("after a dry run");
    check_restored(act, *answer, then.tree);
    if (answer->contains("snapshot")) {
        snapshots_[answer->value("snapshot", "")] = {tree_, host_.now(), true};
    }
    const Found found = look();
    tree_ = found.tree;
    remember(found);
}

void Run::check_refusal(const Act& act, const json& answer, const Tree& then) {
    const std::string path = act.kind == Kind::Restore ? act.path : "";
    if (!path.empty() && !then.contains(path)) return;
    // A time before the first change is taken for a mistake: all would go.
    if (act.kind == Kind::RestoreTime && then.empty()) return;
    if (is_below_lock_directory(path)) return;
    for (std::string above = parent_of(path); !above.empty(); above = parent_of(above)) {
        const auto found = tree_.find(above);
        if (found != tree_.end() && !found->second.directory) return;
    }
    throw Broken("an earlier version can be restored", error_of(answer));
}

void Run::check_restored(const Act& act, const json& answer, const Tree& then) {
    const std::string top = act.kind == Kind::Restore ? act.path : "";
    const Tree now = look().tree;
    const auto stays = [&](const std::string& path) {
        if (is_at_or_below(path, "priv/lock") || is_below("priv/lock", path)) return true;
        if (top.empty() && path == "corosync.conf") return true;
        // What is not known any more stays as it is, and where it is.
        const auto found = now.find(path);
        if (found != now.end() && lives_[found->second.inode].purged) return true;
        const json left = answer.value("left", json::array());
        return std::any_of(left.begin(), left.end(), [&](const json& entry) {
            const std::string there = entry.value("path", "");
            return is_at_or_below(path, there) || is_below(there, path);
        });
    };
    Tree wanted;
    Tree found;
    const auto pick = [&](const Tree& from, Tree& to, bool inside) {
        for (const auto& [path, node] : from) {
            const bool is_inside = top.empty() || is_at_or_below(path, top);
            const bool on_the_way = !is_inside && is_below(top, path) && !tree_.contains(path);
            if (is_inside == inside && !on_the_way && !stays(path)) to.emplace(path, node);
        }
    };
    pick(then, wanted, true);
    pick(tree_, wanted, false);
    pick(now, found, true);
    pick(now, found, false);
    const std::string wrong = difference(wanted, found);
    if (!wrong.empty()) throw Broken("a restore yields the earlier state", wrong);
}

void Run::purge(const Act& act) {
    host_.say(command_of(act));
    const auto answer = ask(act, {{"command", "history-purge"}, {"path", act.path}});
    std::set<std::uint64_t> purged;
    for (auto& [inode, life] : lives_) {
        const bool hit = std::any_of(life.paths.begin(), life.paths.end(), [&](const auto& path) {
            return is_at_or_below(path, act.path);
        });
        if (!hit) continue;
        life.purged = true;
        purged.insert(life.texts.begin(), life.texts.end());
    }
    if (!answer) {
        doubt_ = Doubt{{tree_}, false};
        return;
    }
    if (!is_ok(*answer)) throw Broken("a purge succeeds", error_of(*answer));
    check_tree("after a purge");
    if (damage_.past) return;  // what is damaged cannot be purged
    if (needs_healing_ && !answer->value("unreadable", json::array()).empty()) return;
    for (const json& name : answer->value("unreadable", json::array())) {
        // What a repair has put aside is named, and stays.
        if (name.get<std::string>().starts_with("damaged.")) continue;
        throw Broken("a purge reads every file", answer->dump());
    }
    check_purged(std::move(purged));
}

/// None of these texts may be anywhere, unless an entry that was not purged has held it too, or the
/// present has it.
void Run::check_purged(std::set<std::uint64_t> texts) {
    for (const auto& [inode, life] : lives_) {
        if (life.purged) continue;
        for (const std::uint64_t text : life.texts) texts.erase(text);
    }
    for (const auto& [path, node] : tree_) {
        if (node.directory) continue;
        for (const std::uint64_t text : texts_.numbers(node.crc)) texts.erase(text);
    }
    if (texts.empty()) return;
    for (const auto& entry : fs::directory_iterator(places_.state)) {
        const std::string name = entry.path().filename();
        const bool other = name.starts_with("config.db") || name.starts_with("damaged.");
        if (!entry.is_regular_file() || other) continue;
        const std::string bytes = read_whole_file(entry.path());
        for (const std::uint64_t text : texts) {
            if (bytes.find(mark_of_text(text)) == std::string::npos) continue;
            throw Broken("purged content is removed",
                         "text " + std::to_string(text) + " is still in " + name);
        }
    }
}

void Run::snapshot(const Act& act) {
    host_.say(command_of(act));
    const auto there = snapshots_.find(act.target);
    const auto answer = ask(act, request_of(act));
    if (!answer) {
        doubt_ = Doubt{{tree_}, false};
        if (act.kind == Kind::CreateSnapshot && there == snapshots_.end()) {
            snapshots_[act.target] = {tree_, host_.now(), false};
        } else if (act.kind == Kind::DeleteSnapshot && there != snapshots_.end()) {
            there->second.sure = false;
        }
        return;
    }
    const bool known = there == snapshots_.end() || there->second.sure;
    const bool good = act.kind == Kind::Snapshot ||
                      (there != snapshots_.end()) == (act.kind == Kind::DeleteSnapshot);
    if (known && is_ok(*answer) != good) {
        throw Broken("snapshots can be created and deleted", last_line());
    }
    if (!is_ok(*answer)) return;
    if (act.kind == Kind::CreateSnapshot) snapshots_[act.target] = {tree_, host_.now(), true};
    if (act.kind == Kind::DeleteSnapshot) snapshots_.erase(act.target);
}

void Run::back_up(const Act& act) {
    const std::string file = places_.out + "/" + act.target;
    const bool database = act.kind == Kind::Export;
    auto& known = database ? exports_ : backups_;
    bool done = false;
    if (host_.running()) {
        host_.say(command_of(act));
        const auto answer = ask(
            act, {{"command", database ? "export" : "backup"}, {"file", file}, {"force", true}});
        if (!answer) {
            doubt_ = Doubt{{tree_}, false};
            known.erase(act.target);
            return;
        }
        done = is_ok(*answer);
    } else {
        if (damage_.any() || doubt_ || !unflushed_.empty() || !has_store_) return;
        host_.say(command_of(act));
        const Ending ending =
            database ? host_.run("export", {file}, act.fault)
                     : host_.run("backup", {"--force", "--node-name=n1", file}, act.fault);
        if (interrupted(ending)) {
            known.erase(act.target);
            return;
        }
        done = ending.code == 0;
    }
    // An export never replaces a file.
    const bool good = !database || !known.contains(act.target);
    if (done != good && (!database || !fs::exists(file))) {
        throw Broken("a backup succeeds", last_line());
    }
    if (done) known[act.target] = tree_;
}

// --- The daemon ---

void Run::start(const Act& act) {
    host_.say(command_of(act));
    const auto before = files_of_state();
    const std::size_t logged = host_.log().size();
    const auto started = host_.start(
        {.tree_is_kept = damage_.unclean && !damage_.tree, .writes_tree_at_once = act.number == 1},
        act.fault);
    if (host_.faulted() && !act.fault.kills()) history_may_be_set_aside_ = true;
    if (started.ready) {
        needs_healing_ = host_.faulted();
        host_.comment("ready");
        // After a kill, only the journal has the changes since the last checkpoint.
        if (damage_.unclean && damage_.past &&
            host_.log().find("may be lost", logged) != std::string::npos) {
            all_may_be_lost_ = true;
            const auto status = host_.ask({{"command", "database-status"}});
            if (status->dump().find("changes-possibly-lost") == std::string::npos) {
                throw Broken("status reports a possible loss", status->dump());
            }
            host_.comment("reports a possible loss");
        }
        return this->started();
    }
    if (host_.faulted()) {
        damage_.unclean = true;
        return;
    }
    if (started.refusal.empty())
        throw Broken("a failed start gives a reason", started.ending->text());
    if (!damage_.past && !damage_.other) {
        throw Broken("an intact store starts", started.refusal);
    }
    const auto after = files_of_state();
    for (const auto& [name, sum] : before) {
        const auto found = after.find(name);
        if (found == after.end()) {
            throw Broken("a refused start changes no file", name + " was removed");
        }
        if (found->second != sum) {
            throw Broken("a refused start changes no file", name + " was modified");
        }
    }
}

void Run::started() {
    const Found found = look();
    // Nothing tells a last record that is damaged from one that was never finished.
    // If the last change was interrupted, the record before it may be the last one.
    const bool lacks_last_change =
        (damage_.tree || damage_.unclean) && damage_.last_record &&
        (explains(last_change_, found.tree) || (doubt_ && explains(previous_change_, found.tree)));
    if (all_may_be_lost_) {
        // What the repair could keep. It has said that something is lost.
        for (const auto& [path, node] : found.tree) {
            if (node.directory || texts_.knows(node.crc) || tree_was_corrupted_) continue;
            throw Broken("a repair yields only written content", path + " never had this content");
        }
        // Named snapshots come along, as far as they can be read.
        auto snapshots = std::exchange(snapshots_, {});
        for (auto& [name, snapshot] : snapshots) snapshot.sure = false;
        // Their purged content cannot be told from wrong content without the old history.
        if (std::ranges::any_of(lives_, [](const auto& life) { return life.second.purged; })) {
            snapshots.clear();
        }
        begin_new_past();
        snapshots_ = std::move(snapshots);
        tree_ = found.tree;
        // Corrupt content is unknown to the model, so the sequence cannot continue.
        abandoned_ = std::ranges::any_of(
            tree_, [&](const auto& entry) { return !texts_.knows(entry.second.crc); });
        if (abandoned_) return;
    } else if (!lacks_last_change && (doubt_ || !unflushed_.empty())) {
        settle("a crash loses no acknowledged change", found);
    }
    unflushed_.clear();
    if (lacks_last_change) tree_ = found.tree;
    std::erase_if(points_, [&](const auto& point) { return point.first > found.version; });
    const std::string wrong = difference(tree_, found.tree);
    if (!wrong.empty()) {
        throw Broken(
            damage_.any() ? "corruption is reported or harmless" : "a restart preserves the state",
            wrong);
    }
    all_may_be_lost_ = false;
    tree_was_corrupted_ = false;
    has_store_ = true;
    doubt_.reset();
    damage_ = {.past = damage_.past, .named = damage_.named};
    forget_what_is_damaged();
    remember(found);
}

void Run::forget_what_is_damaged() {
    if (!damage_.past && !history_may_be_set_aside_) return;
    for (auto& [version, point] : points_) point.sure = false;
}

/// Whether one of the trees is this one, or all of them together are.
bool Run::explains(const Doubt& doubt, const Tree& found) const {
    if (std::any_of(doubt.trees.begin(), doubt.trees.end(),
                    [&](const Tree& tree) { return difference(tree, found).empty(); })) {
        return true;
    }
    if (!doubt.any_mixture) return false;
    return std::all_of(found.begin(), found.end(), [&](const auto& entry) {
        if (entry.second.size == 0) return true;
        return std::any_of(doubt.trees.begin(), doubt.trees.end(), [&](const Tree& tree) {
            const auto there = tree.find(entry.first);
            return there != tree.end() && there->second.same_content(entry.second);
        });
    });
}

void Run::stop(const Act& act) {
    host_.say(command_of(act));
    check_some_past();
    const Ending ending = host_.stop(act.fault);
    damage_.unclean = ending.code != 0;
    if (ending.code != 0 && !host_.faulted()) throw Broken("shutdown is clean", ending.text());
}

// --- Without a daemon ---

void Run::repair(const Act& act) {
    if (!has_store_) return;
    host_.say(command_of(act));
    const auto before = files_of_state();
    std::vector<std::string> words;
    if (act.dry_run) words.emplace_back("--dry-run");
    const Ending ending = host_.run("repair", words, act.fault);
    if (host_.faulted()) {
        // It may have taken the unreadable file for a corrupt one.
        if (!act.dry_run && !act.fault.kills()) {
            damage_.past = true;
            forget_what_is_damaged();
            for (auto& [name, snapshot] : snapshots_) snapshot.sure = false;
            if (ending.code == clients::kLost) all_may_be_lost_ = true;
        }
        damage_.other = true;  // no daemon starts until another repair has gone on with it
        // Or the next start does, if only the exchange of files was left. Losses were told before that.
        if (!act.dry_run && damage_.leaves_doubt(tree_.empty())) all_may_be_lost_ = true;
        return;
    }
    if (ending.code == clients::kLost && !damage_.leaves_doubt(tree_.empty())) {
        throw Broken("a repair loses no recoverable data", last_line());
    }
    if (act.dry_run) {
        if (!damage_.any() && !damage_.named && ending.code != 0) {
            throw Broken("an intact store needs no repair", last_line());
        }
        if (files_of_state() != before)
            throw Broken("a dry run changes nothing", "repair modified a file");
        return;
    }
    if (ending.code == clients::kFailed && !damage_.is_fatal(tree_.empty())) {
        throw Broken("a repair succeeds", last_line());
    }
    if (ending.code == clients::kFailed) return;
    // What a power cut has left of tree.mdb is no damage, and stays.
    if (ending.code == 0 && files_of_state() == before) return;
    all_may_be_lost_ = all_may_be_lost_ || ending.code == clients::kLost || damage_.hides_loss();
    if (damage_.any()) damage_.past = true;  // what was of use may lie aside
    forget_what_is_damaged();
    for (auto& [name, snapshot] : snapshots_) snapshot.sure = snapshot.sure && !damage_.any();
    damage_ = {};
}

void Run::recover(const Act& act) {
    const auto backup = backups_.find(act.target);
    if (backup == backups_.end()) return;
    host_.say(command_of(act));
    const std::string file = places_.out + "/" + act.target;
    const Ending ending = host_.run("recover", {"--replace", file}, act.fault);
    if (interrupted(ending)) {
        unflushed_.push_back({{backup->second}, false});
        damage_.other = true;  // it may have to be done again
        return;
    }
    if (ending.code != 0) throw Broken("a backup can be recovered", last_line());
    begin_new_past();
    damage_ = {};
    has_store_ = true;
    tree_ = backup->second;
}

void Run::import(const Act& act) {
    const auto database = exports_.find(act.target);
    if (database == exports_.end()) return;
    const std::string file = places_.out + "/" + act.target;
    host_.say(command_of(act));
    if (act.number > 0) {
        const std::string old = places_.root + "/state.old";
        fs::remove_all(old);
        fs::rename(places_.state, old);
        fs::create_directory(places_.state);
        has_store_ = false;
    }
    if (act.number == 2) {
        write_whole_file(places_.state + "/config.db", read_whole_file(file));
    }
    if (act.number > 0) host_.disk().sync();
    if (act.number != 2 && !import_offline(act, file)) return;
    begin_new_past();
    damage_ = {};
    has_store_ = act.number != 2;  // the next start makes it
    tree_ = database->second;
}

/// False: there was a store already, and it is as it was.
bool Run::import_offline(const Act& act, const std::string& file) {
    const auto before = files_of_state();
    Ending ending = host_.run("import", {file}, act.fault);
    if (interrupted(ending) && !has_store_) {
        ending = host_.run("import", {file});
        // Where only the process's end was missing, the next start shows whether all is there.
        if (ending.code == clients::kFailed) ending.code = 0;
    }
    if (has_store_) {
        const bool power_cut = host_.faulted() && act.fault.kind == Fault::Kind::PowerCut;
        if (ending.code == 0 || (!power_cut && files_of_state() != before)) {
            throw Broken("an import replaces no store", ending.text());
        }
        return false;
    }
    if (ending.code != 0) throw Broken("an export can be imported", ending.text());
    return true;
}

void Run::harm(const Act& act) {
    const auto files = files_called(places_.state, act.path);
    if (files.empty()) return;
    const fs::path& file = files[act.number % files.size()];
    const std::string name = "$S/" + file.filename().string();
    if (act.kind == Kind::Lose) {
        host_.say("rm " + name);
        fs::remove(file);
    } else {
        std::string bytes = read_whole_file(file);
        const std::size_t used = bytes.find_last_not_of('\0') + 1;
        const std::size_t at = (act.kind == Kind::Cut ? bytes.size() : used) * act.offset / 1000;
        if (act.kind == Kind::Cut) {
            host_.say("truncate -s " + std::to_string(at) + " " + name);
            bytes.resize(at);
        } else {
            host_.say("printf spoiled | dd of=" + name +
                      " bs=1 conv=notrunc seek=" + std::to_string(at));
            const std::string spoiled = "spoiled";
            bytes.replace(at, std::min(spoiled.size(), bytes.size() - at), spoiled, 0,
                          std::min(spoiled.size(), bytes.size() - at));
        }
        write_whole_file(file, bytes);
    }
    host_.disk().sync();
    if (act.path == "journal" && act.kind == Kind::Spoil) damage_.last_record = true;
    damage_.state = damage_.state || act.path == "state";
    if (act.path == "tree.mdb") {
        damage_.tree = true;
        tree_was_corrupted_ = tree_was_corrupted_ || act.kind != Kind::Lose;
    } else if (act.path == "journal" || act.path == "snapshot") {
        damage_.past = true;
    } else {
        damage_.other = true;
    }
    for (auto& [snapshot, point] : snapshots_) {
        if (name.find("named." + snapshot + ".") == std::string::npos) continue;
        point.sure = false;
        damage_.named = true;
    }
    const auto is_there = store::has_store(places_.state);
    if (!is_there || *is_there) return;
    // Nothing tells any more that there was a store, so the next start begins a new one.
    has_store_ = false;
    tree_.clear();
    damage_ = {};
    begin_new_past();
    all_may_be_lost_ = fs::exists(places_.state + "/config.db");
}

void Run::begin_new_past() {
    doubt_.reset();
    unflushed_.clear();
    points_.clear();
    marks_.clear();
    snapshots_.clear();
    lives_.clear();
}

// --- Looking ---

Run::Found Run::to_found(const json& answer) {
    Found found;
    found.version = answer.value("version", std::uint64_t{0});
    for (const json& entry : answer.value("entries", json::array())) {
        const std::string path = entry[0];
        found.tree[path] = {.directory = entry[1],
                            .crc = entry[3],
                            .size = entry[2],
                            .mtime = entry[4],
                            .inode = entry[5]};
        if (entry[6].get<bool>()) found.purged.insert(path);
    }
    return found;
}

Run::Found Run::look() {
    const auto answer = host_.ask({{"command", "whole-tree"}});
    if (!is_ok(*answer)) throw Broken("the tree can be read", error_of(*answer));
    return to_found(*answer);
}

void Run::check_tree(const std::string& when) {
    const Found found = look();
    const std::string wrong = difference(tree_, found.tree);
    if (!wrong.empty()) throw Broken("the state matches the model " + when, wrong);
    remember(found);
}

void Run::remember(const Found& found) {
    version_ = found.version;
    for (const auto& [path, node] : found.tree) {
        tree_[path].inode = node.inode;
        if (node.directory) continue;
        Life& life = lives_[node.inode];
        life.paths.insert(path);
        const auto& numbers = texts_.numbers(node.crc);
        life.texts.insert(numbers.begin(), numbers.end());
    }
    points_[version_] = {tree_, host_.now(), !damage_.past};
}

void Run::check_past(const std::string& position, const Point& point) {
    const auto answer = host_.ask({{"command", "past-tree"}, {"at", position}});
    if (!is_ok(*answer)) {
        if (!point.sure) return;
        throw Broken("history can be read", position + ": " + error_of(*answer));
    }
    Found found = to_found(*answer);
    for (const std::string& path : found.purged) {
        const auto was = point.tree.find(path);
        if (was == point.tree.end() || !lives_[found.tree[path].inode].purged) continue;
        found.tree[path].crc = was->second.crc;
    }
    if (position.starts_with("before-restore-")) {
        // A restore saves this snapshot while it holds its locks.
        std::erase_if(found.tree, [&](const auto& one) {
            return one.first.starts_with("priv/lock/") && one.second.directory &&
                   !point.tree.contains(one.first);
        });
    }
    const std::string wrong = difference(point.tree, found.tree);
    if (!wrong.empty()) throw Broken("history matches the model", "at " + position + " " + wrong);
}

void Run::check_some_past() {
    test::Prng prng(acts_done_ + points_.size());
    for (std::size_t i = 0; i < kPastLookedAt && !points_.empty(); ++i) {
        const auto point =
            std::next(points_.begin(), static_cast<std::ptrdiff_t>(prng.below(points_.size())));
        check_past(std::to_string(point->first), point->second);
    }
    for (const auto& [name, point] : snapshots_) check_past(name, point);
}

/// Name and checksum of each file that somebody may miss.
std::map<std::string, std::string> Run::files_of_state() const {
    std::map<std::string, std::string> files;
    for (const auto& entry : fs::recursive_directory_iterator(places_.state)) {
        const std::string name = entry.path().string().substr(places_.state.size() + 1);
        const bool passing = name == ".pmxcfs.lockfile" || name.starts_with("tree.mdb-lock") ||
                             name.starts_with("past.") || name.starts_with("new.") ||
                             name.starts_with("spare.");
        if (!entry.is_regular_file() || passing) continue;
        files[name] = fingerprint_of(entry.path());
    }
    return files;
}

void Run::finish() {
    const Act start{.kind = Kind::Start};
    const Act repair{.kind = Kind::Repair};
    if (!host_.running()) perform(start);
    if (!host_.running()) perform(repair);
    if (!host_.running()) perform(start);
    if (abandoned_) return;
    if (!host_.running()) {
        if (damage_.is_fatal(tree_.empty())) return;  // nothing was left to make a tree of
        throw Broken("a repaired store starts", last_line());
    }
    if (needs_healing_) heal({.kind = Kind::Heal});
    const auto checked = host_.ask({{"command", "check"}});
    if (!checked->value("findings", json::array({1})).empty()) {
        throw Broken("cfsgate check passes", checked->dump());
    }
    perform(Act{.kind = Kind::Stop});
    const Ending ending = host_.run("check", {});
    if (ending.code != 0 && !damage_.past && !damage_.named) {
        throw Broken("cfsgate check passes", "cfsgate check " + ending.text());
    }
    perform(start);
    host_.kill();
}

}  // namespace cfsgate::sequences
