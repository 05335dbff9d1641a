// SPDX-License-Identifier: Apache-2.0
#include "tests/random/admin_model.h"

#include <algorithm>
#include <utility>

#include "store/base/crc32c.h"

namespace cfsgate::sequences {
namespace {

void assign(Files& files, const std::string& name, FileValue value) {
    if (value) {
        files[name] = *value;
    } else {
        files.erase(name);
    }
}

Files without_edits(Files rows, const AdminModel::Edits& edits) {
    for (const auto& [name, edit] : edits) assign(rows, name, edit.base);
    return rows;
}

}  // namespace

FileValue value_in(const Files& files, const std::string& name) {
    const auto found = files.find(name);
    return found == files.end() ? FileValue() : found->second;
}

std::string to_text(const Files& files) {
    std::string text;
    for (const auto& [name, crc] : files) text += " " + name + "=" + std::to_string(crc);
    return "{" + text + " }";
}

void AdminModel::transform(const std::function<void(Alternative&)>& change, bool keep_previous) {
    std::set<Alternative> changed;
    for (Alternative alternative : alternatives_) {
        if (keep_previous) changed.insert(alternative);
        change(alternative);
        changed.insert(std::move(alternative));
    }
    alternatives_ = std::move(changed);
}

void AdminModel::change(const std::string& name, FileValue value, bool interrupted) {
    const auto set = [&](Alternative& alternative, FileValue to) {
        assign(alternative.store, name, to);
        const auto edit = alternative.edits.find(name);
        if (edit != alternative.edits.end()) edit->second.overtaken = true;
    };
    const auto create = [&](Alternative& alternative) {
        if (!alternative.store.contains(name)) set(alternative, Crc32c::of(""));
    };
    if (value) versions_.insert({{name, *value}, {name, Crc32c::of("")}});
    for (const Alternative& alternative : alternatives_) states_.insert(alternative.store);
    if (interrupted && value) transform(create, true);
    transform([&](Alternative& alternative) { set(alternative, value); }, interrupted);
}

std::string AdminModel::observe(const Files& served) {
    const Files expected = alternatives_.begin()->store;
    std::erase_if(alternatives_, [&](const Alternative& one) { return one.store != served; });
    if (!alternatives_.empty()) return "";
    return "served " + to_text(served) + ", expected " + to_text(expected);
}

void AdminModel::edit_row(const std::string& name, FileValue base, FileValue value) {
    // True if the daemon has overwritten an earlier edit of this row.
    const auto add = [&](Edits& edits) {
        const auto [at, is_first] = edits.try_emplace(name, Edit{base, value});
        const bool overwritten = !is_first && at->second.value != base;
        if (overwritten || at->second.revoked) at->second = {base, value};
        at->second.value = value;
        return overwritten;
    };
    add(row_edits_);
    if (value) versions_.insert({{name, *value}, {name, Crc32c::of("")}});
    // If the row still has a revoked edit, its config.db may not have been displaced after all.
    const auto reinstate = [&](Alternative& alternative) {
        const auto found = alternative.edits.find(name);
        if (found != alternative.edits.end() && found->second.value == base)
            found->second.revoked = false;
    };
    transform(reinstate, true);
    transform([&](Alternative& alternative) {
        if (alternative.replacement) return assign(*alternative.replacement, name, value);
        const auto found = alternative.edits.find(name);
        const Edit earlier = found == alternative.edits.end() ? Edit() : found->second;
        if (add(alternative.edits) && earlier.value && !earlier.revoked) {
            alternative.owed.emplace(name, *earlier.value);
        }
    });
    const auto conflict = [&](Alternative& alternative) {
        if (!alternative.replacement) alternative.edits.at(name).overtaken = true;
    };
    if (merged_rows_.contains(name)) transform(conflict, true);
}

void AdminModel::displace(const std::optional<Files>& rows) {
    if (rows && !foreign_database_) written_ = without_edits(*rows, row_edits_);
    transform([](Alternative& alternative) {
        for (auto& [name, edit] : alternative.edits) edit.revoked = true;
    });
}

void AdminModel::put_back(const Copy& copy, const std::optional<Files>& rows) {
    displace(rows);
    foreign_database_ = true;
    row_edits_ = copy.edits;
    const std::set<Alternative> before = alternatives_;
    transform([&](Alternative& alternative) { alternative.replacement = copy.rows; });
    // A copy of what the daemon wrote last cannot be told from that file.
    const Files unedited = without_edits(copy.rows, copy.edits);
    if (written_ != unedited && !superseded_.contains(unedited)) return;
    for (Alternative alternative : before) {
        alternative.needs_stale_record = alternative.needs_stale_record || written_ != unedited;
        alternative.replacement.reset();
        for (const auto& [name, edit] : copy.edits) {
            alternative.edits[name] = {.base = edit.base, .value = edit.value, .overtaken = true};
        }
        alternatives_.insert(std::move(alternative));
    }
}

void AdminModel::interrupt_update(const std::optional<Files>& rows) {
    if (rows && !foreign_database_) superseded_.insert(without_edits(*rows, row_edits_));
}

void AdminModel::record_update() {
    superseded_.clear();
    merged_rows_.clear();
    std::erase_if(alternatives_, [](const Alternative& one) { return one.needs_stale_record; });
}

void AdminModel::delete_database(const Files& rows, bool certain) {
    displace(rows);
    foreign_database_ = false;
    row_edits_.clear();
    transform([](Alternative& alternative) { alternative.replacement.reset(); });
    transform([](Alternative& alternative) { alternative.replacement = Files(); }, !certain);
}

void AdminModel::add_alternatives(const AdminModel& archive, const std::vector<Files>& databases) {
    alternatives_.insert(archive.alternatives_.begin(), archive.alternatives_.end());
    versions_.insert(archive.versions_.begin(), archive.versions_.end());
    acknowledge();
    if (databases.empty()) return;
    transform([](Alternative& alternative) { alternative.replacement.reset(); }, true);
    displace({});
    for (const Files& rows : databases) {
        transform([&](Alternative& alternative) { alternative.replacement = rows; }, true);
    }
}

void AdminModel::add_mixtures(bool is_journal_overwritten) {
    for (const Files& state : is_journal_overwritten ? states_ : std::set<Files>()) {
        alternatives_.insert({.store = state, .replacement = {}, .edits = {}, .owed = {}});
    }
    const auto merge = [&](Alternative& alternative) {
        alternative.replacement.reset();
        alternative.edits = row_edits_;
        for (auto& edit : alternative.edits) edit.second.revoked = true;
    };
    if (!row_edits_.empty()) transform(merge, true);
}

void AdminModel::choose(const Files& files) {
    transform([&](Alternative& alternative) { alternative.replacement = files; });
}

void AdminModel::add_earlier_state(const Files& files) {
    const auto has_existed = [&](const FileVersion& one) { return versions_.contains(one); };
    if (!std::ranges::all_of(files, has_existed)) return;
    const auto roll_back = [&](Alternative& alternative) {
        for (const auto& [name, edit] : alternative.edits) {
            const bool is_merged = value_in(files, name) == edit.value;
            if (is_merged && value_in(alternative.store, name) == edit.base)
                assign(alternative.store, name, edit.value);
        }
        alternative.replacement = files;
    };
    transform(roll_back, true);
}

void AdminModel::choose_store() {
    displace({});
    transform([](Alternative& alternative) { alternative.replacement.reset(); });
}

void AdminModel::acknowledge() {
    transform([](Alternative& alternative) { alternative.owed.clear(); });
}

std::vector<AdminModel::Alternative> AdminModel::outcomes_of(const Alternative& before) {
    Alternative after{.store = before.store, .replacement = {}, .edits = {}, .owed = before.owed};
    if (before.replacement) {
        after.owed.insert(before.store.begin(), before.store.end());
        after.store = *before.replacement;
        return {after};
    }
    std::vector<Alternative> outcomes{after};
    for (const auto& [name, edit] : before.edits) {
        const FileValue stored = value_in(before.store, name);
        const bool undone = edit.value == edit.base;
        const bool conflicts = edit.overtaken || stored != edit.base;
        for (std::size_t i = 0, count = outcomes.size(); i < count && !undone; ++i) {
            if (conflicts && stored && stored != edit.base) outcomes[i].owed.emplace(name, *stored);
            if (conflicts && edit.value && !edit.revoked)
                outcomes[i].owed.emplace(name, *edit.value);
            if (conflicts || edit.revoked) outcomes.push_back(Alternative(outcomes[i]));
            assign(outcomes[i].store, name, edit.value);
        }
    }
    return outcomes;
}

/// The start may have applied any of the edits, and config.db may be either the old or a new file.
void AdminModel::interrupt_start() {
    for (const Alternative& before : std::set<Alternative>(alternatives_)) {
        for (Alternative& outcome : outcomes_of(before)) alternatives_.insert(std::move(outcome));
        for (const auto& [name, edit] : before.edits) {
            if (before.replacement || value_in(before.store, name) != edit.base) continue;
            Alternative partial = before;
            assign(partial.store, name, edit.value);
            alternatives_.insert(std::move(partial));
        }
    }
    foreign_database_ = false;
}

std::string AdminModel::finish_start(const Files& served, const IsKept& is_kept) {
    std::set<std::string> expected;
    std::string lost;
    for (const Alternative& before : alternatives_) {
        for (const Alternative& outcome : outcomes_of(before)) {
            expected.insert(to_text(outcome.store));
            if (outcome.store != served) continue;
            const auto missing =
                std::ranges::find_if(outcome.owed, [&](const FileVersion& version) {
                    return value_in(served, version.first) != version.second && !is_kept(version);
                });
            if (missing != outcome.owed.end()) {
                lost = to_text(Files{*missing}) + " is neither served nor kept and reported";
                continue;
            }
            // A start leaves the first update of config.db to the background.
            AdminModel next;
            next.versions_ = std::move(versions_);
            next.superseded_ = std::move(superseded_);
            next.states_ = std::move(states_);
            for (const auto& edit : row_edits_) next.merged_rows_.insert(edit.first);
            *this = std::move(next);
            transform([&](Alternative& only) { only.store = served; });
            return "";
        }
    }
    if (!lost.empty()) return lost;
    std::string text = "served " + to_text(served) + ", expected";
    for (const std::string& one : expected) text += " " + one;
    return text;
}

bool AdminModel::must_be_replaced() const {
    return std::ranges::all_of(alternatives_, [](const Alternative& one) {
        return one.replacement || one.needs_stale_record;
    });
}

bool AdminModel::database_displaced() const {
    return std::ranges::any_of(alternatives_,
                               [](const Alternative& one) { return one.replacement.has_value(); });
}

}  // namespace cfsgate::sequences
