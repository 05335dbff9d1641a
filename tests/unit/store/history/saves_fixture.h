// SPDX-License-Identifier: Apache-2.0
// A store whose journal expires quickly, so that only the condensed history has its early states.
#pragma once

#include <string>
#include <vector>

#include "store/history/saves/edit_search.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {

class SavesTest : public HistoryTest {
protected:
    static constexpr std::uint64_t kKeepBytes = 256U << 10U;

    SavesTest() {
        begin_anew(32U << 10U, UINT32_MAX, kKeepBytes);
        for (const char* path : {"ha", "priv", "nodes", "nodes/n1", "nodes/n1/qemu-server",
                                 "nodes/n2", "nodes/n2/qemu-server"}) {
            apply(MakeDirectory{path}, directory.now);
        }
    }

    /// As Proxmox VE does it, `seconds` after the previous change.
    void save(const std::string& path, const std::string& content, std::uint32_t seconds = 60) {
        directory.now += seconds;
        put(path + ".tmp.77", content, directory.now);
        apply(Rename{path + ".tmp.77", path}, directory.now);
    }
    void change(const Operation& operation, std::uint32_t seconds = 0) {
        directory.now += seconds;
        apply(operation, directory.now);
    }

    /// Writes heartbeats until the journal has none of the records so far.
    void expire_journal() {
        const Sequence expired = last();
        for (int round = 0; round < 40; ++round) {
            for (int i = 0; i < 8; ++i) save("ha/manager_status", std::string(12000, 'h'), 1);
            test::take(store->past().write_snapshot());
            if (!history().tree_at(expired)) return;
        }
        FAIL() << "the journal does not expire";
    }

    static Listing without_runtime(Listing listing, const IgnoredPaths& ignored = {}) {
        std::erase_if(listing, [&](const auto& one) { return ignored.contains(one.first); });
        return listing;
    }
    Listing saved_at(const Position& position) const {
        const History past = history();
        const PastState state = test::take(past.state_at(test::take(past.locate(position))));
        return without_runtime(listing_of(*state.tree));
    }
    Version version() const { return test::take(store->read())->head().version; }

    SaveSource source() const { return {history().source(), directory.options.ignored, last()}; }
    /// "modify storage.cfg: old > new", newest first.
    std::vector<std::string> edits(const EditQuery& query, std::size_t most = 100) const {
        return lines_of(test::take(find_edits(source(), query, most)));
    }
    /// The files of one edit are joined by " + ".
    static std::vector<std::string> lines_of(const FoundEdits& found) {
        const auto text = [](const std::optional<SavedEntry>& side) {
            return side ? std::string(side->purged ? "purged" : side->text()) : "-";
        };
        std::vector<std::string> lines;
        for (const Edit& edit : found.edits) {
            std::string& line = lines.emplace_back();
            for (const FileEdit& file : edit.files) {
                line += (line.empty() ? "" : " + ") + std::string(to_string(file.kind())) + " " +
                        file.path + ": " + text(file.before) + " > " + text(file.after);
            }
        }
        return lines;
    }
};

}  // namespace cfsgate::store
