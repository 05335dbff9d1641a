// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/recover.h"

#include <algorithm>

#include "store/base/text.h"
#include "store/live/create.h"
#include "store/model/corosync_conf.h"
#include "store/model/path.h"

namespace cfsgate::store {
namespace {

constexpr const char* kNodes = "nodes";
/// More changes than anybody makes between two backups.
constexpr std::uint64_t kVersionsAhead = 1'000'000;

/// Former ids stay known, so that clients' handles do.
std::vector<std::uint64_t> file_systems_of(const BackupHeader& header) {
    if (header.file_system == 0) return {};
    std::vector<std::uint64_t> known = header.former;
    std::erase(known, header.file_system);
    known.insert(known.begin(), header.file_system);
    return known;
}

/// Does what was asked about the node's directory, or says why not.
Status move_node(const RecoverOptions& options, Backup& backup, RecoverReport& report) {
    const std::string& from = backup.header.node;
    const std::string& to = options.node_name;
    if (to.empty() || from == to) return {};
    if (!is_valid_node_name(to))
        return fail(Errno::Invalid, "'" + to + "' is not a valid node name");
    if (from.empty()) {
        report.why_not_moved = "the backup does not record its node name";
        return {};
    }
    if (backup.tree.find(join_path(kNodes, from)) == nullptr) {
        report.why_not_moved = "the backup has no nodes/" + from;
        return {};
    }
    CFSGATE_TRY(rename_node(backup.tree, from, to, options.time));
    report.moved_from = from;
    report.moved_to = to;
    report.still_old = CFSGATE_TRY(files_that_name(backup.tree, from));
    return {};
}

}  // namespace

Status rename_node(MemoryTree& tree, const std::string& from, const std::string& to,
                   std::uint32_t time) {
    const Inode source =
        CFSGATE_TRY(tree.inode(CFSGATE_TRY(tree.resolve(join_path(kNodes, from)))));
    const auto* const taken = tree.find(join_path(kNodes, to));
    if (taken != nullptr && taken->inode.number != source.number) {
        if (!taken->inode.is_directory() || CFSGATE_TRY(tree.has_children(taken->inode.number))) {
            return fail(
                Errno::Exists,
                "nodes/" + to + " is not empty, so nodes/" + from +
                    " cannot replace it; recover without --node-name and move the files you need");
        }
        tree.erase(taken->inode.number);
    }
    tree.set_head({Version(tree.head().version.value() + 1), tree.head().writer, time});
    Inode renamed = source;
    renamed.name = to;
    renamed.version = tree.head().version;
    renamed.mtime = time;
    return tree.move(source, renamed);
}

Result<std::vector<std::string>> files_that_name(const MemoryTree& tree, const std::string& node) {
    std::vector<std::string> paths;
    if (node.empty()) return paths;
    for (const auto& [number, entry] : tree.nodes()) {
        if (entry.inode.is_directory() || !has_word(*entry.content, node, "-_")) continue;
        std::string path = CFSGATE_TRY(tree.path_of(number));
        if (is_private_path(path) || path.starts_with("nodes/")) continue;
        paths.push_back(std::move(path));
    }
    std::sort(paths.begin(), paths.end());
    return paths;
}

Status can_recover(const RecoverOptions& options, const Backup& backup) {
    Backup copy = backup;
    RecoverReport report;
    mend_tree(copy.tree);
    return move_node(options, copy, report);
}

Result<RecoverReport> recover(const RecoverOptions& options, Backup backup) {
    RecoverReport report;
    MemoryTree& tree = backup.tree;
    report.mending = mend_tree(tree);
    CFSGATE_TRY(move_node(options, backup, report));
    report.head = tree.head();
    if (tree.find(kCorosyncConfFile) == nullptr)
        report.head.version = Version(report.head.version.value() + kVersionsAhead);
    const std::vector<Entry> entries = CFSGATE_TRY(copy_entries(tree));
    report.entries = entries.size();
    report.content_bytes = tree.usage().content_bytes;
    report.cluster = cluster_of(tree);
    StoreOptions store;
    store.directory = options.directory;
    StoreContent content;
    content.head = report.head;
    content.entries = entries;
    content.former_file_systems = file_systems_of(backup.header);
    if (report.mending.nothing() && report.head == backup.header.head)
        content.lineage = backup.header.lineage;
    content.files = options.files;
    content.also_aside = options.also_aside;
    report.aside = CFSGATE_TRY(create_store(store, content, options.aside));
    return report;
}

}  // namespace cfsgate::store
