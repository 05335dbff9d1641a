// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/purge_saves.h"

#include <map>
#include <vector>

#include "store/files/file_io.h"
#include "store/history/replaced_file.h"
#include "store/history/saves/condense.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

class RenameGraph {
public:
    explicit RenameGraph(std::string path) : path_(std::move(path)) {}

    void add(const Save& save) {
        if (save.kind == SaveKind::Jump) return;
        for (const auto* side : {&save.before, &save.after}) {
            if (*side && (is_within(save.path, path_) || is_copy_of(save.path, path_)))
                files_.emplace(save.path, (*side)->inode);
        }
        if (save.after && !save.other_path.empty())
            link(save.path, save.other_path, save.after->inode);
        if (save.kind == SaveKind::Transferred) add_transferred(save);
    }

    NamedInodes closure() {
        std::vector<NamedInodes::value_type> waiting(files_.begin(), files_.end());
        while (!waiting.empty()) {
            const auto file = std::move(waiting.back());
            waiting.pop_back();
            for (const std::string& name : names_[file]) {
                if (files_.emplace(name, file.second).second)
                    waiting.emplace_back(name, file.second);
            }
        }
        return std::move(files_);
    }

private:
    void link(const std::string& one, const std::string& other, InodeNumber inode) {
        names_[{one, inode}].insert(other);
        names_[{other, inode}].insert(one);
    }

    /// A rename on another node appears as one inode under two names in the same transfer. If the
    /// version does not rise, the numbers belong to an unrelated tree.
    void add_transferred(const Save& save) {
        if (save.sequence != transfer_) in_transfer_.clear();
        transfer_ = save.sequence;
        for (const auto* side : {&save.before, &save.after}) {
            if (!*side) continue;
            const auto [first, added] =
                in_transfer_.try_emplace((*side)->inode, save.path, (*side)->version);
            if (added || first->second.first == save.path) continue;
            const bool is_later = side == &save.after;
            if (is_later == ((*side)->version > first->second.second)) {
                link(first->second.first, save.path, (*side)->inode);
            }
        }
    }

    std::string path_;
    NamedInodes files_;
    std::map<NamedInodes::value_type, std::set<std::string>> names_;
    Sequence transfer_;
    std::map<InodeNumber, std::pair<std::string, Version>> in_transfer_;
};

/// Returns whether any content was erased.
bool erase_contents(std::vector<Save>& saves, const NamedInodes& files) {
    bool erased = false;
    for (Save& save : saves) {
        for (auto* side : {&save.before, &save.after}) {
            if (!*side || (*side)->text().empty()) continue;
            if (!files.contains({save.path, (*side)->inode})) continue;
            (*side)->purge();
            erased = true;
        }
    }
    return erased;
}

}  // namespace

Result<NamedInodes> files_ever_at(const PastSource& source, const std::string& path,
                                  Sequence upto) {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source));
    if (log.parts().empty()) return NamedInodes();
    RenameGraph graph(normalized_path(path));
    const SaveFilter all{.save =
                             [&](const Save& save) {
                                 graph.add(save);
                                 return false;
                             },
                         .with_content = false};
    // The purge reports the files that cannot be read.
    const auto unless_damage = [](const auto& result) -> Status {
        if (result || is_unreadable(result.error())) return {};
        return tl::unexpected(result.error());
    };
    for (const SavesPart& part : log.parts()) CFSGATE_TRY(unless_damage(log.read(part, all)));
    auto tracker = tracker_after(source, log, {});
    CFSGATE_TRY(unless_damage(tracker));
    if (tracker) {
        CFSGATE_TRY(unless_damage(tracker->advance(upto, [&](std::vector<Save>& saves) {
            for (const Save& save : saves) graph.add(save);
            return Status();
        })));
    }
    return graph.closure();
}

Status purge_saves(const PastSource& source, const NamedInodes& files, PurgeReport& report) {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source));
    for (const auto& file : log.unusable()) report.unreadable.push_back(file.file);
    for (const SavesPart& part : log.parts()) {
        const std::string path = source.directory + "/" + part.file;
        const SavesFile file = CFSGATE_TRY(SavesFile::open(path));
        auto saves = file.read();
        if (!saves) {
            if (!is_damage(saves.error())) return tl::unexpected(saves.error());
            report.unreadable.push_back(part.file);
            continue;
        }
        if (!erase_contents(*saves, files)) continue;
        const std::string bytes =
            CFSGATE_TRY(encode_saves(file.header(), CFSGATE_TRY(file.ignored()), *saves));
        const ReplacedFile old = CFSGATE_TRY(ReplacedFile::open(path));
        CFSGATE_TRY(write_new_file(source.directory, part.file, bytes));
        CFSGATE_TRY(old.replaced());
        report.saves.push_back(part.file);
    }
    return {};
}

}  // namespace cfsgate::store
