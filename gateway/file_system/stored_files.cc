// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/stored_files.h"

#include <map>

#include "store/model/path.h"
#include "store/tree/scan.h"

namespace cfsgate::gateway {
namespace {

std::string path_of_guest(std::uint32_t vmid, const store::RegisteredGuest& guest) {
    return "nodes/" + guest.node + "/" + std::string(guest_directory(guest.type)) + "/" +
           std::to_string(vmid) + ".conf";
}

/// Borrowed from the view.
Result<std::string_view> content_of(const store::ReadView& view, InodeNumber number) {
    const Inode inode = CFSGATE_TRY(view.inode(number));
    if (inode.type != EntryType::File) return fail(Errno::NotFound, inode.name);
    return view.content(inode);
}
Result<std::string_view> file_in(const store::ReadView& view, std::string_view path) {
    return content_of(view, CFSGATE_TRY(view.resolve(path)));
}

}  // namespace

Result<std::string> StoredFiles::content(std::string_view path) const {
    std::string plain;
    for (const std::string_view part : path_components(path)) plain = join_path(plain, part);
    const auto view = CFSGATE_TRY(store_.read());
    return std::string(CFSGATE_TRY(file_in(*view, plain)));
}

Result<std::string> StoredFiles::guest(std::uint32_t vmid) const {
    const auto guest = store_.guests().find(vmid);
    if (!guest) return fail(Errno::NotFound, "guest " + std::to_string(vmid));
    const std::string path = path_of_guest(vmid, *guest);
    const auto view = CFSGATE_TRY(store_.read());
    const auto config = file_in(*view, path);
    if (config && !config->empty()) return std::string(*config);
    return fail(Errno::InputOutput, path + ": the configuration is missing or empty");
}

Status StoredFiles::guests(const std::function<void(std::uint32_t, std::string_view)>& sink) const {
    const auto view = CFSGATE_TRY(store_.read());
    // The first of a VMID counts, as in the guest list.
    std::map<std::uint32_t, InodeNumber> configs;
    for (const auto& guest : CFSGATE_TRY(store::find_guests(*view))) {
        configs.try_emplace(guest.vmid, guest.inode);
    }
    for (const auto& [vmid, inode] : configs) {
        const std::string_view config = CFSGATE_TRY(content_of(*view, inode));
        if (!config.empty()) sink(vmid, config);
    }
    return {};
}

}  // namespace cfsgate::gateway
