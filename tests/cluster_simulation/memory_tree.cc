// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/memory_tree.h"

#include <functional>
#include <utility>

#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients::simulation {
namespace {

std::string parent_of(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    return slash == std::string::npos ? "" : path.substr(0, slash);
}

std::string last_component(const std::string& path) { return path.substr(path.rfind('/') + 1); }

std::vector<TreeItem> items_in(const TreeEntries& entries, const std::string& directory) {
    std::string prefix;
    for (const std::string_view component : path_components(directory))
        prefix += std::string(component) + "/";
    std::vector<TreeItem> items;
    for (auto at = entries.lower_bound(prefix); at != entries.end(); ++at) {
        if (!at->first.starts_with(prefix)) break;
        if (at->first.find('/', prefix.size()) == std::string::npos)
            items.push_back({at->first.substr(prefix.size()), !at->second});
    }
    return items;
}

std::string vmlist_of(const TreeEntries& entries) {
    std::string ids;
    for (const auto& [path, content] : entries) {
        if (!path.ends_with(".conf") || !parent_of(path).ends_with("/qemu-server")) continue;
        const std::string file = last_component(path);
        ids += (ids.empty() ? "\"" : ",\"") + file.substr(0, file.find('.')) + R"(":{"node":")" +
               last_component(parent_of(parent_of(path))) + R"(","type":"qemu"})";
    }
    return R"({"ids":{)" + ids + "}}";
}

Status check_parent(const TreeEntries& entries, const std::string& path) {
    const std::string parent = parent_of(path);
    if (parent.empty() || entries.contains(parent)) return {};
    return fail(Errno::InputOutput, parent + ": no such directory");
}

class MemoryTree final : public TreeAccess {
public:
    explicit MemoryTree(Process& process) : process_(process), host_(process.host) {}

    Result<std::vector<TreeItem>> list(const std::string& directory) override {
        CFSGATE_TRY(check_daemon());
        return items_in(*host_.tree.entries, directory);
    }

    Result<std::string> get(const std::string& path) override {
        CFSGATE_TRY(check_daemon());
        if (path == ".vmlist") return vmlist_of(*host_.tree.entries);
        if (!host_.tree.entries->contains(path))
            return fail(Errno::InputOutput, path + ": no such file");
        return host_.tree.read(path);
    }

    Status put(const SeenFile& file, const std::string& content) override {
        return step("put " + file.path, file, [&](TreeEntries& entries) -> Status {
            CFSGATE_TRY(check_parent(entries, file.path));
            entries[file.path] = content;
            return {};
        });
    }

    Status move(const SeenFile& from, const std::string& to) override {
        return step("move " + from.path + " to " + to, from, [&](TreeEntries& entries) -> Status {
            CFSGATE_TRY(check_parent(entries, to));
            if (!entries.emplace(to, from.content).second)
                return fail(Errno::InputOutput, to + " exists");
            entries.erase(from.path);
            return {};
        });
    }

    Status remove(const SeenFile& file) override {
        return step("remove " + file.path, file, [&](TreeEntries& entries) -> Status {
            entries.erase(file.path);
            return {};
        });
    }

    Status make_directory(const std::string& path) override {
        return edit("mkdir " + path, [&](TreeEntries& entries) -> Status {
            CFSGATE_TRY(check_parent(entries, path));
            if (entries.emplace(path, std::nullopt).second) return {};
            return fail(Errno::InputOutput, path + " exists");
        });
    }

    Status remove_directory(const std::string& path) override {
        return edit("remove " + path, [&](TreeEntries& entries) -> Status {
            if (!items_in(entries, path).empty())
                return fail(Errno::InputOutput, path + " is not empty");
            if (entries.erase(path) == 0) return fail(Errno::NotFound, path + ": no such file");
            return {};
        });
    }

    Status create_snapshot(const std::string& name) override {
        return process_.session.change(process_, "snapshot " + name,
                                       [&] { return check_daemon(); });
    }

private:
    Status check_daemon() const {
        if (!host_.daemon) return fail(Errno::InputOutput, "the daemon does not respond");
        return {};
    }

    /// Takes the file's lock as the daemon does, but releases it at once, because a killed command
    /// leaves no lock of the daemon behind.
    Status step(const std::string& what, const SeenFile& file,
                const std::function<Status(TreeEntries&)>& apply) {
        const std::string lock = lock_of(file.path).cluster;
        const bool is_runtime = classify_path(file.path) == PathClass::Runtime;
        if (!file.is_locked && !is_runtime && !lock.empty())
            CFSGATE_TRY(process_.session.lock(process_, lock));
        return edit(what, [&](TreeEntries& entries) -> Status {
            const auto found = entries.find(file.path);
            const auto content = found == entries.end() ? std::nullopt : found->second;
            if (content == file.content || is_runtime) return apply(entries);
            return fail(Errno::InputOutput, file.path + " has just been changed");
        });
    }

    Status edit(const std::string& what, const std::function<Status(TreeEntries&)>& apply) {
        return process_.session.change(process_, what, [&]() -> Status {
            CFSGATE_TRY(check_daemon());
            if (!host_.can_write_tree()) return fail(Errno::InputOutput, "no quorum");
            TreeEntries entries = *host_.tree.entries;
            CFSGATE_TRY(apply(entries));
            process_.session.world.commit(host_, std::move(entries));
            return {};
        });
    }

    Process& process_;
    Host& host_;
};

}  // namespace

TreeFiles memory_tree(Process& process) { return TreeFiles(std::make_shared<MemoryTree>(process)); }

void put_file(TreeEntries& entries, const std::string& path, const std::string& content) {
    entries[path] = content;
    for (std::string parent = parent_of(path); !parent.empty(); parent = parent_of(parent))
        entries.emplace(parent, std::nullopt);
}

store::MemoryTree to_store_tree(const TreeEntries& entries) {
    store::MemoryTree tree;
    std::map<std::string, InodeNumber> numbers{{"", kRootInode}};
    for (const auto& [path, content] : entries) {
        Entry entry;
        entry.inode.number = InodeNumber(numbers.size());
        entry.inode.parent = numbers.at(parent_of(path));
        entry.inode.name = last_component(path);
        entry.inode.type = content ? EntryType::File : EntryType::Directory;
        entry.content = content.value_or("");
        entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
        numbers.emplace(path, entry.inode.number);
        tree.put(entry.inode, std::move(entry.content));
    }
    return tree;
}

TreeEntries from_store_tree(const store::MemoryTree& tree) {
    TreeEntries entries;
    for (const auto& [number, node] : tree.nodes()) {
        entries[tree.path_of(number).value()] =
            node.inode.is_directory() ? std::nullopt : std::optional(*node.content);
    }
    return entries;
}

}  // namespace cfsgate::clients::simulation
