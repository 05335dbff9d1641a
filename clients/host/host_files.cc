// SPDX-License-Identifier: Apache-2.0
#include "clients/host/host_files.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "clients/terminal/listing.h"
#include "store/base/bytes.h"
#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint32_t kHostFilesFormat = 1;
constexpr std::size_t kHostFilesBytesMax = 64UL << 20;

constexpr auto kSharedHostPaths = std::to_array<std::string_view>({
    "/etc/cfsgate",
    "/etc/corosync",
    "/etc/resolv.conf",
});
/// A final `*` matches the rest of a name.
constexpr auto kIdentityHostPaths = std::to_array<std::string_view>({
    "/etc/hostname",
    "/etc/hosts",
    "/etc/network/interfaces",
    "/etc/network/interfaces.d",
    "/etc/ssh/ssh_host_*",
    "/etc/systemd/network",
    "/usr/local/lib/systemd/network",
});

/// Empty for a name in "/".
std::string host_parent(const std::string& path) { return path.substr(0, path.rfind('/')); }

bool has_supported_type(const HostFile& file) {
    return S_ISREG(file.mode) || S_ISDIR(file.mode) || S_ISLNK(file.mode);
}

class HostFileCollector {
public:
    explicit HostFileCollector(const HostFileSearch& search) : search_(&search) {}

    void add_standard(const std::string& path) {
        if (!path.ends_with('*')) return note(path, add(path, true), true);
        const std::string directory = host_parent(path);
        const std::string prefix =
            path.substr(directory.size() + 1, path.size() - directory.size() - 2);
        const auto names = list_files(search_->root + directory, prefix);
        if (!names) return note(directory, tl::unexpected(names.error()), true);
        for (const std::string& name : *names) {
            note(directory + "/" + name, add(directory + "/" + name, true), true);
        }
    }
    void add_required(const std::string& path) { note(path, add(path, true), false); }

    HostFiles take() { return std::move(found_); }

private:
    void note(const std::string& path, const Status& added, bool may_be_missing) {
        if (added || (may_be_missing && added.error().code == Errno::NotFound)) return;
        found_.unreadable.emplace(path, added.error().detail);
    }

    /// On the disk of another host, an absolute link would lead to the files of this one.
    Result<HostFile> read(const std::string& path, bool is_named) {
        const std::string place = search_->root + path;
        struct stat info{};
        const bool follows = is_named && search_->root.empty();
        if ((follows ? ::stat(place.c_str(), &info) : ::lstat(place.c_str(), &info)) != 0)
            return fail_posix(errno, place);
        const bool knows_names = search_->root.empty();
        HostFile file{info.st_mode, info.st_uid, info.st_gid,
                      knows_names ? user_text(info.st_uid) : std::to_string(info.st_uid),
                      knows_names ? group_text(info.st_gid) : std::to_string(info.st_gid)};
        if (!has_supported_type(file))
            return fail(Errno::Invalid, place + ": not a regular file, directory or link");
        if (S_ISREG(file.mode)) file.content = CFSGATE_TRY(read_small_file(place, bytes_left_));
        std::error_code error;
        if (S_ISLNK(file.mode)) file.content = std::filesystem::read_symlink(place, error);
        if (error) return fail_posix(error.value(), place);
        if (path.size() + file.content.size() > bytes_left_)
            return fail(Errno::FileTooBig, place + ": the host files would exceed 64 MiB");
        bytes_left_ -= path.size() + file.content.size();
        return file;
    }

    Status add_parents(const std::string& path) {
        const std::string parent = host_parent(path);
        if (parent.empty()) return {};
        CFSGATE_TRY(add_parents(parent));
        if (!found_.files.contains(parent))
            found_.files.emplace(parent, CFSGATE_TRY(read(parent, true)));
        if (found_.files.at(parent).is_directory()) return {};
        return fail(Errno::NotDirectory, search_->root + parent + ": is a link, not a directory");
    }

    Status add(const std::string& path, bool is_named) {
        const auto covers = [&](const std::string& other) { return is_within(path, other); };
        if (std::ranges::any_of(search_->skipped, covers)) return {};
        if (!found_.files.contains(path)) {
            HostFile file = CFSGATE_TRY(read(path, is_named));
            CFSGATE_TRY(add_parents(path));
            found_.files.emplace(path, std::move(file));
        }
        if (!found_.files.at(path).is_directory()) return {};
        for (const std::string& name : CFSGATE_TRY(list_files(search_->root + path, ""))) {
            note(path + "/" + name, add(path + "/" + name, false), true);
        }
        return {};
    }

    const HostFileSearch* search_;
    HostFiles found_;
    std::size_t bytes_left_ = kHostFilesBytesMax;
};

bool has_valid_place(const HostFiles& host, const std::string& path) {
    if (host_path(path).value_or("") != path || path.size() < 2) return false;
    if (host_parent(path).empty()) return true;
    const auto parent = host.files.find(host_parent(path));
    return parent != host.files.end() && parent->second.is_directory();
}

}  // namespace

Result<std::string> host_path(std::string_view path) {
    const auto is_dots = [](std::string_view name) { return name == "." || name == ".."; };
    std::string normal;
    std::string_view rest = path;
    bool is_valid = path.starts_with('/') && path.find('\0') == path.npos;
    for (auto name = take_component(rest); !name.empty(); name = take_component(rest)) {
        is_valid = is_valid && !is_dots(name);
        normal.append("/").append(name);
    }
    if (is_valid && !normal.empty()) return normal;
    return fail(Errno::Invalid, "invalid path '" + std::string(path) +
                                    "': expected an absolute path below /, without '.' or '..'");
}

bool identifies_host(std::string_view path) {
    return std::ranges::any_of(kIdentityHostPaths, [&](std::string_view one) {
        return one.ends_with('*') ? path.starts_with(one.substr(0, one.size() - 1))
                                  : is_within(path, one);
    });
}

Result<HostFiles> collect_host_files(const HostFileSearch& search) {
    HostFileCollector collector(search);
    for (const std::string_view path : kSharedHostPaths) collector.add_standard(std::string(path));
    for (const std::string_view path : kIdentityHostPaths) {
        collector.add_standard(std::string(path));
    }
    for (const std::string& path : search.required) {
        collector.add_required(CFSGATE_TRY(host_path(path)));
    }
    return collector.take();
}

std::string encode_host_files(const HostFiles& host) {
    ByteWriter out;
    out.put(kHostFilesFormat);
    out.put(static_cast<std::uint32_t>(host.files.size()));
    for (const auto& [path, file] : host.files) {
        out.put_sized(path);
        for (const std::uint32_t number : {file.mode, file.uid, file.gid}) out.put(number);
        out.put_sized(file.user);
        out.put_sized(file.group);
        out.put_sized(file.content);
    }
    out.put(static_cast<std::uint32_t>(host.unreadable.size()));
    for (const auto& [path, reason] : host.unreadable) {
        out.put_sized(path);
        out.put_sized(reason);
    }
    return out.take();
}

Result<HostFiles> decode_host_files(std::string_view bytes) {
    HostFiles host;
    if (bytes.empty()) return host;
    ByteReader in(bytes);
    const auto number = [&] { return in.take<std::uint32_t>(); };
    const auto text = [&] { return std::string(in.take_bytes(number())); };
    if (number() > kHostFilesFormat)
        return fail(Errno::NotSupported, "its host files were written by a newer release");
    for (std::uint32_t left = number(); left > 0; --left) {
        const std::string path = text();
        HostFile file{number(), number(), number(), text(), text(), text()};
        if (in.failed()) break;
        if (!has_supported_type(file) || !has_valid_place(host, path) ||
            !host.files.emplace(path, std::move(file)).second) {
            return fail(Errno::Corrupt, "corrupt: invalid host file '" + path + "'");
        }
    }
    for (std::uint32_t left = number(); left > 0 && !in.failed(); --left) {
        const std::string path = text();
        host.unreadable.emplace(path, text());
    }
    if (!in.finish("host files")) return fail(Errno::Corrupt, "corrupt: inconsistent host files");
    return host;
}

}  // namespace cfsgate::clients
