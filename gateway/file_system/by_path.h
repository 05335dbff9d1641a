// SPDX-License-Identifier: Apache-2.0
// The tree by path, as root, without the mount: for the control socket when the mount hangs.
#pragma once

#include <chrono>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/file_system/file_system.h"

namespace cfsgate::gateway::daemon {

/// Paths are relative to the root of the tree; a leading slash is allowed. Symbolic links are
/// followed. Errors: those of FileSystem with the path in the detail; Invalid for "..";
/// Interrupted when `stop` is requested. Threads: any, each call waits.
class TreeAccess {
public:
    /// Borrows `files`. A call that waits longer than `deadline` fails with TimedOut.
    TreeAccess(FileSystem& files, std::chrono::milliseconds deadline)
        : files_(files), deadline_(deadline) {}

    struct Item {
        std::string name;
        Attributes attributes;
        std::string target;  ///< of a symbolic link
    };

    Result<std::string> get(const std::string& path) const;
    /// Creates the file or replaces its whole content, durably, in one operation if it exists.
    Status put(const std::string& path, std::string content, const std::stop_token& stop);
    /// A file or an empty directory.
    Status remove(const std::string& path, const std::stop_token& stop);
    Status rename(const std::string& from, const std::string& to, const std::stop_token& stop);
    Status make_directory(const std::string& path, const std::stop_token& stop);
    struct Part {
        std::vector<Item> items;
        std::size_t total = 0;  ///< entries of the directory
        bool is_directory = true;
    };
    /// Lists a directory, sorted by name: at most `count` entries behind the first `from`. For a file, the file alone.
    Result<Part> list(const std::string& path, std::size_t from, std::size_t count) const;
    /// The path under which the store has `path`: with the target in the place of a link of the tree
    /// (local, qemu-server, lxc, openvz). The past is looked up by it, so nothing need be there now.
    std::string stored_path(const std::string& path) const;

private:
    struct Place {
        FileId directory;
        std::string name;
    };
    Result<Attributes> find(const std::string& path) const;
    Result<Place> find_place(const std::string& path) const;
    Result<Attributes> walk(const std::string& path, int& links_left) const;
    Result<Attributes> follow(Attributes entry, int& links_left) const;
    Result<Item> make_item(FileId directory, std::string name) const;
    Result<std::shared_ptr<OpenFile>> open_for_put(const Place& place, const std::stop_token& stop);
    Status put_once(const std::string& path, const std::string& content,
                    const std::stop_token& stop);
    Status fill(OpenFile& file, std::string content, const std::stop_token& stop);

    FileSystem& files_;
    std::chrono::milliseconds deadline_;
};

}  // namespace cfsgate::gateway::daemon
