// SPDX-License-Identifier: Apache-2.0
// Performs a sequence in which the administrator treats the state directory like that of pmxcfs.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/random/act.h"
#include "tests/random/admin_model.h"
#include "tests/random/admin_tools.h"
#include "tests/random/host.h"
#include "tests/random/tree.h"

namespace cfsgate::sequences {

class AdminRun {
public:
    explicit AdminRun(Host& host);

    /// Skips the actions that are impossible at their position. Throws Broken.
    void perform(const std::vector<Act>& acts);

private:
    using json = nlohmann::json;
    struct SavedArchive {
        Archive members;
        AdminModel model;
        std::optional<Files> rows;  ///< of its config.db
        bool foreign_log = false;
    };

    void perform(const Act& act);
    void finish();

    /// Nothing if the fault killed the daemon or failed the request.
    std::optional<json> ask(const json& request, Fault fault);
    void heal();
    void change(const Act& act);
    void update_copy(const Act& act);
    void finish_update(bool faulted, const std::optional<Files>& rows_before);
    void start(const Act& act);
    bool reports_unmerged_edits();
    void check_start(const std::set<std::string>& names_before, bool faulted);
    void stop(const Act& act);

    void copy_database(const Act& act);
    void put_back(const Act& act);
    void edit_database(const Act& act);
    void delete_database(const Act& act);
    void archive(const Act& act);
    void unpack(const Act& act);
    void choose(const Act& act);
    void acknowledge(const Act& act);

    Files served(const json& request = {{"command", "whole-tree"}});
    std::optional<Files> rows(bool with_log = true) const;
    void check_copy(const Files& expected) const;
    bool is_kept(const FileVersion& version, const json& notices);
    /// The fingerprint of each file in the state directory that can hold data.
    std::map<std::string, std::string> state_files() const;

    Host& host_;
    const std::string state_;
    const std::string database_;
    AdminModel model_;
    AdminModel newest_;  ///< before archives were unpacked
    Texts texts_;
    std::map<std::string, AdminModel::Copy> copies_;
    std::map<std::string, SavedArchive> archives_;
    std::set<std::string> notices_;  ///< the IDs that status must show
    std::string refusal_;            ///< of the last start
    bool needs_healing_ = false;
    bool had_lasting_eio_ = false;  ///< the last fault of a request
    bool killed_ = false;           ///< in this boot, so systemd still holds tree.mdb open
    bool copy_recorded_ = false;    ///< the store must know that it has written config.db
    bool foreign_file_ = false;     ///< config.db was put there while the daemon ran
    bool foreign_log_ = false;      ///< the WAL belongs to another config.db
    bool own_log_ = false;          ///< the archive had the copy that the WAL was updating
    bool mixed_ = false;            ///< an archive was unpacked, so a start may be refused
    bool partial_archive_ = false;  ///< the last unpack was incomplete
    bool chose_partial_archive_ = false;
    bool repaired_ = false;  ///< the administrator has accepted a reported loss
};

}  // namespace cfsgate::sequences
