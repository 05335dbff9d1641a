// SPDX-License-Identifier: Apache-2.0
// The saves on which some groups depend, so that a search for one file need not group all others.
//
// Each rule of grouping.cc relates saves by one of these: the file, its guest or its partner; the
// record; the operation mark; the PID; the versions that a file's lock has covered; or a run of
// deletions. All are known without contents. If a reader has grouped every save that is related to a
// group, that group is the one that grouping the whole history yields. A new rule that relates saves
// in another way must be added here; edit_search_test.cc compares the two results.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "store/history/saves/grouping.h"
#include "store/history/saves/saves_file.h"

namespace cfsgate::store {

class RelatedSaves {
public:
    /// Adds what is related to `group`, whose indexes refer to `saves`.
    void add(const std::vector<DigestedSave>& saves, const SaveGroup& group);

    /// A save is related if either of these is true.
    bool has_path(const std::string& path) const;
    bool has_links(const SaveLinks& links) const;

    bool empty() const { return paths_.empty(); }
    friend bool operator==(const RelatedSaves&, const RelatedSaves&) = default;

private:
    void add_save(const Save& save);
    void add_versions(Version first, Version last);

    std::unordered_set<std::string> paths_;
    std::unordered_set<std::uint32_t> guests_;
    std::set<std::pair<NodeId, std::uint64_t>> operations_;
    std::set<std::pair<NodeId, std::uint32_t>> unmarked_writers_;
    std::map<Version, Version> versions_;  ///< disjoint ranges: the first version by the last one
    bool has_deletions_ = false;
    bool has_transfers_ = false;
};

}  // namespace cfsgate::store
