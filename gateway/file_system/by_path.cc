// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/by_path.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <system_error>

#include "gateway/file_system/await.h"
#include "store/model/limits.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr int kLinksMax = 8;
constexpr int kTriesMax = 8;
const Caller kRoot{.door = store::Door::Command};

/// The same result, with the path in front of its error.
template <class T>
Result<T> about(const std::string& path, Result<T> result) {
    if (!result) {
        auto& error = result.error();
        error.detail = path + ": " +
                       (error.detail.empty() ? std::generic_category().message(to_posix(error.code))
                                             : error.detail);
    }
    return result;
}

/// Those that would stand there if all were sorted. Of many names only these are put in order.
std::span<std::string> sorted_part(std::vector<std::string>& names, std::size_t from,
                                   std::size_t count) {
    from = std::min(from, names.size());
    count = std::min(count, names.size() - from);
    const auto begin = names.begin() + static_cast<std::ptrdiff_t>(from);
    const auto end = begin + static_cast<std::ptrdiff_t>(count);
    if (begin != names.end()) std::nth_element(names.begin(), begin, names.end());
    std::partial_sort(begin, end, names.end());
    return {begin, end};
}

Order order_of(FileSystem::Done<ChangeEffect> done) {
    return {
        .caller = kRoot, .done = std::move(done), .report = Report::Entry, .waits = Waits::Limited};
}

}  // namespace

Result<Attributes> TreeAccess::walk(const std::string& path, int& links_left) const {
    Attributes at = CFSGATE_TRY(files_.attributes(kRootId));
    for (const std::string_view component : path_components(path)) {
        if (component == ".") continue;
        if (component == "..") return fail(Errno::Invalid, "'..' is not allowed");
        at = CFSGATE_TRY(files_.lookup(kRoot, at.id, component));
        at = CFSGATE_TRY(follow(at, links_left));
    }
    return at;
}

/// All links are in the root, so their targets start there.
Result<Attributes> TreeAccess::follow(Attributes entry, int& links_left) const {
    if (entry.kind != FileKind::Symlink) return entry;
    if (links_left-- <= 0) return fail(Errno::Invalid, "too many symbolic links");
    return walk(CFSGATE_TRY(files_.readlink(entry.id)), links_left);
}

Result<Attributes> TreeAccess::find(const std::string& path) const {
    int links_left = kLinksMax;
    return about(path, walk(path, links_left));
}

Result<TreeAccess::Place> TreeAccess::find_place(const std::string& path) const {
    const auto components = path_components(path);
    if (components.empty()) return fail(Errno::Invalid, "'" + path + "' is the root directory");
    const std::string name(components.back());
    if (name == "." || name == "..")
        return fail(Errno::Invalid, path + ": the path does not end in a file name");
    std::string directory;
    for (std::size_t i = 0; i + 1 < components.size(); ++i) {
        directory = join_path(directory, components[i]);
    }
    return Place{CFSGATE_TRY(find(directory)).id, name};
}

std::string TreeAccess::stored_path(const std::string& path) const {
    std::string stored;
    for (const std::string_view component : path_components(path)) {
        if (component == ".") continue;
        // All links are in the root.
        const auto entry =
            stored.empty() ? files_.lookup(kRoot, kRootId, component) : fail(Errno::NotFound);
        const bool is_link = entry && entry->kind == FileKind::Symlink;
        const auto target = is_link ? files_.readlink(entry->id) : fail(Errno::NotFound);
        stored = target ? *target : join_path(stored, component);
    }
    return stored;
}

Result<std::string> TreeAccess::get(const std::string& path) const {
    const auto get_once = [&]() -> Result<std::string> {
        const Attributes entry = CFSGATE_TRY(find(path));
        if (entry.kind == FileKind::Directory) {
            return fail(Errno::IsDirectory, path + ": is a directory");
        }
        const std::shared_ptr<OpenFile> file =
            CFSGATE_TRY(about(path, files_.open(kRoot, entry.id, {.read = true, .write = false})));
        // Virtual files such as .vmlist can exceed the size limit of stored files.
        return about(path, files_.read(*file, 0, std::string::npos));
    };
    // A save by rename can replace the file between the lookup and the open.
    for (int tries = 1;; ++tries) {
        auto content = get_once();
        if (content || content.error().code != Errno::StaleHandle || tries == kTriesMax)
            return content;
    }
}

Result<std::shared_ptr<OpenFile>> TreeAccess::open_for_put(const Place& place,
                                                           const std::stop_token& stop) {
    constexpr OpenMode kWrite{.read = false, .write = true};
    const auto found = files_.lookup(kRoot, place.directory, place.name);
    if (found) {
        int links_left = kLinksMax;
        return files_.open(kRoot, CFSGATE_TRY(follow(*found, links_left)).id, kWrite);
    }
    if (found.error().code != Errno::NotFound) return tl::unexpected(found.error());
    ChangeEffect created = CFSGATE_TRY(await<ChangeEffect>(
        [&](auto done) {
            files_.create(order_of(std::move(done)), place.directory, place.name, {.open = kWrite});
        },
        deadline_, stop));
    return std::move(created.file);
}

Status TreeAccess::fill(OpenFile& file, std::string content, const std::stop_token& stop) {
    CFSGATE_TRY(await<std::uint32_t>(
        [&](auto done) {
            files_.write(file, 0, std::move(content), {.truncate = true, .is_durable = true},
                         std::move(done));
        },
        deadline_, stop));
    return {};
}

Status TreeAccess::put_once(const std::string& path, const std::string& content,
                            const std::stop_token& stop) {
    const Place place = CFSGATE_TRY(find_place(path));
    const std::shared_ptr<OpenFile> file = CFSGATE_TRY(about(path, open_for_put(place, stop)));
    return about(path, fill(*file, content, stop));
}

Status TreeAccess::put(const std::string& path, std::string content, const std::stop_token& stop) {
    if (content.size() > limits::kFileBytesMax) {
        return fail(Errno::FileTooBig, path + ": exceeds the maximum file size of " +
                                           std::to_string(limits::kFileBytesMax) + " bytes");
    }
    // The file may be replaced or removed at any moment; then the name means another one.
    Status status;
    for (int tries = 0; tries < kTriesMax; ++tries) {
        status = put_once(path, content, stop);
        if (status || status.error().code != Errno::StaleHandle) return status;
    }
    return status;
}

Status TreeAccess::remove(const std::string& path, const std::stop_token& stop) {
    const Place place = CFSGATE_TRY(find_place(path));
    const auto entry = CFSGATE_TRY(about(path, files_.lookup(kRoot, place.directory, place.name)));
    CFSGATE_TRY(about(path, await<ChangeEffect>(
                                [&](auto done) {
                                    files_.remove(order_of(std::move(done)), place.directory,
                                                  place.name, entry.kind);
                                },
                                deadline_, stop)));
    return {};
}

Status TreeAccess::rename(const std::string& from, const std::string& to,
                          const std::stop_token& stop) {
    const Place source = CFSGATE_TRY(find_place(from));
    const Place target = CFSGATE_TRY(find_place(to));
    CFSGATE_TRY(about(from + " to " + to, await<ChangeEffect>(
                                              [&](auto done) {
                                                  files_.rename(order_of(std::move(done)),
                                                                source.directory, source.name,
                                                                target.directory, target.name);
                                              },
                                              deadline_, stop)));
    return {};
}

Status TreeAccess::make_directory(const std::string& path, const std::stop_token& stop) {
    const Place place = CFSGATE_TRY(find_place(path));
    CFSGATE_TRY(about(path, await<ChangeEffect>(
                                [&](auto done) {
                                    files_.make_directory(order_of(std::move(done)),
                                                          place.directory, place.name);
                                },
                                deadline_, stop)));
    return {};
}

Result<TreeAccess::Item> TreeAccess::make_item(FileId directory, std::string name) const {
    Item item{.name = std::move(name), .attributes = {}, .target = {}};
    item.attributes = CFSGATE_TRY(files_.lookup(kRoot, directory, item.name));
    if (item.attributes.kind == FileKind::Symlink) {
        item.target = CFSGATE_TRY(files_.readlink(item.attributes.id));
    }
    return item;
}

Result<TreeAccess::Part> TreeAccess::list(const std::string& path, std::size_t from,
                                          std::size_t count) const {
    const Attributes entry = CFSGATE_TRY(find(path));
    if (entry.kind != FileKind::Directory) {
        return Part{.items = {{path, entry, {}}}, .total = 1, .is_directory = false};
    }
    std::vector<std::string> names;
    CFSGATE_TRY(about(path, files_.readdir(kRoot, entry.id, 0, Listing::NamesOnly,
                                           [&](const DirectoryEntry& child) {
                                               if (child.name != "." && child.name != "..")
                                                   names.emplace_back(child.name);
                                               return true;
                                           })));
    Part listing{.items = {}, .total = names.size()};
    for (std::string& name : sorted_part(names, from, count)) {
        auto item = make_item(entry.id, std::move(name));
        if (item) {
            listing.items.push_back(std::move(*item));
        } else if (item.error().code != Errno::NotFound) {  // else: removed in the meantime
            return about(path, Result<Part>(tl::unexpected(item.error())));
        }
    }
    return listing;
}

}  // namespace cfsgate::gateway::daemon
