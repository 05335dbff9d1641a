// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/mentions.h"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <string_view>
#include <utility>

#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/model/root_ssh.h"
#include "store/pve/hosts_file.h"
#include "store/pve/references.h"

namespace cfsgate::clients {
namespace {

/// Changes `files` as a local action of `rename-node` or `remove` does.
struct FileEffect {
    pve::Files& files;

    void operator()(const auto&) {}

    void operator()(const ChangeConfiguration& change) { files["corosync.conf"] = change.text; }
    void operator()(const RemoveTreeFile& remove) { files.erase(remove.path); }
    void operator()(const RemoveTreeDirectory& remove) { take_directory(remove.path); }
    void operator()(const MoveTreeDirectory& move) {
        for (auto& [name, text] : take_directory(move.from)) files[move.to + name] = text;
    }
    void operator()(const EditReferences& change) {
        std::string& text = files[change.path];
        // A file that cannot be edited stays as it is.
        if (const auto edited = pve::edit_references(change.path, text, change.edit))
            text = edited->text;
    }
    void operator()(const RevokeSharedSshKey& revoke) {
        files[kSharedAuthorizedKeys] = without_ssh_key(files[kSharedAuthorizedKeys], revoke.key);
    }
    void operator()(const RenameInHostsFile& rename) {
        std::string& text = files[pve::kHostsFile];
        text = pve::rename_in_hosts(text, rename.from, rename.to, rename.addresses);
    }

private:
    /// By their paths after `directory`.
    pve::Files take_directory(const std::string& directory) {
        pve::Files taken;
        auto file = files.lower_bound(directory + "/");
        for (; file != files.end() && file->first.starts_with(directory + "/");
             file = files.erase(file)) {
            taken[file->first.substr(directory.size())] = std::move(file->second);
        }
        return taken;
    }
};

bool has_node_name(std::string_view text, const std::string& node,
                   const std::vector<std::string>& others) {
    const auto is_word_at = [&](std::size_t at, const std::string& word) {
        const auto is_letter = [&](std::size_t i) {
            return i < text.size() && std::isalnum(static_cast<unsigned char>(text[i])) != 0;
        };
        // Proxmox VE encodes a line break in a comment as %0A.
        const bool is_start = !is_letter(at - 1) || (at >= 3 && text[at - 3] == '%');
        return at < text.size() && text.substr(at).starts_with(word) && is_start &&
               !is_letter(at + word.size());
    };
    for (auto at = text.find(node); at != std::string_view::npos; at = text.find(node, at + 1)) {
        const auto is_part_of = [&](const std::string& other) {
            return other != node && other.find(node) != std::string::npos &&
                   is_word_at(at - other.find(node), other);
        };
        if (is_word_at(at, node) && std::ranges::none_of(others, is_part_of)) return true;
    }
    return false;
}

}  // namespace

pve::Files files_after(pve::Files files, const Plan& plan) {
    FileEffect effect{files};
    for (const Step& step : plan.steps) {
        if (step.action.target.kind == Target::Kind::Local) step.action.visit(effect);
    }
    return files;
}

std::vector<std::string> files_mentioning(const pve::Files& files, const std::string& node,
                                          const std::vector<std::string>& others) {
    std::vector<std::string> paths;
    for (const auto& [path, text] : files) {
        if (has_node_name(path, node, others) || has_node_name(text, node, others))
            paths.push_back(path);
    }
    return paths;
}

}  // namespace cfsgate::clients
