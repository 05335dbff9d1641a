// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/trial_notices.h"

#include <utility>

#include "store/model/digest.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {

Result<std::map<std::string, TrialNotice>> read_trial_notices(const store::Store& store) {
    const SplitPath prefix = split_path(kTrialNoticePrefix);
    const auto view = CFSGATE_TRY(store.read());
    std::map<std::string, TrialNotice> notices;
    const auto directory = view->resolve(prefix.directory);
    if (!directory && directory.error().code == Errno::NotFound) return notices;
    if (!CFSGATE_TRY(view->inode(CFSGATE_TRY(Result<InodeNumber>(directory)))).is_directory())
        return notices;
    std::vector<Inode> files;
    CFSGATE_TRY(view->headers(*directory, kRootInode, [&](const Inode& file) {
        if (file.name.starts_with(prefix.name) && !is_temporary_name(file.name))
            files.push_back(file);
        return true;
    }));
    for (const Inode& file : files) {
        if (auto notice = decode_trial_notice(CFSGATE_TRY(view->content(file))))
            notices.emplace(file.name.substr(prefix.name.size()), std::move(*notice));
    }
    return notices;
}

std::vector<std::string> paths_on_trial(const store::PathListing& fork,
                                        const store::PathListing& cluster) {
    std::vector<std::string> paths;
    for (const auto& [path, entry] : fork) {
        if (!path.starts_with(kTrialNoticePrefix) ||
            entry.content == store::content_at(cluster, path))
            continue;
        const auto notice = decode_trial_notice(entry.content);
        if (notice && notice->state != TrialNotice::State::Confirmed)
            paths.insert(paths.end(), notice->record.paths.begin(), notice->record.paths.end());
    }
    return paths;
}

Status write_trial_notice(const store::Store& store, TreeWriter& writer, const std::string& node,
                          const std::optional<TrialNotice>& notice) {
    const std::string path = std::string(kTrialNoticePrefix) + node;
    const store::FileText text = CFSGATE_TRY(store::file_text(*CFSGATE_TRY(store.read()), path));
    const auto present = text ? std::optional(Sha256::of(*text)) : std::nullopt;
    if (!notice) return text ? writer.perform({Delete{path}, present}) : Status();
    if (const std::string directory(split_path(path).directory); !writer.exists(directory))
        CFSGATE_TRY(writer.perform({MakeDirectory{directory}}));
    CFSGATE_TRY(writer.perform({WriteFile{path, encode_trial_notice(*notice), 0, true}, present}));
    return writer.sync();
}

}  // namespace cfsgate::gateway::daemon
