// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/adapter.h"

#include <algorithm>
#include <random>

#include "gateway/nfs/file_handle.h"

namespace cfsgate::gateway::nfs {
namespace {

constexpr std::chrono::seconds kTextKept{2};

}  // namespace

std::shared_ptr<OpenFile> VirtualTexts::get(FileSystem& files, std::uint64_t client, FileId id,
                                            Time now) {
    Text& text = texts_[{client, id}];
    if (text.file == nullptr || now - text.made > kTextKept) {
        const Caller root;  // who may read it is asked where it is read
        auto opened = files.open(root, id, {.read = true, .write = false});
        text = {opened ? std::move(*opened) : nullptr, now};
    }
    return text.file;
}

void VirtualTexts::renew(std::uint64_t client, FileId id) {
    const auto text = texts_.find({client, id});
    if (text != texts_.end() && !text->second.half_read) texts_.erase(text);
}

void VirtualTexts::was_read(std::uint64_t client, FileId id, bool to_its_end) {
    const auto text = texts_.find({client, id});
    if (text != texts_.end()) text->second.half_read = !to_its_end;
}

void VirtualTexts::drop_old(Time now) {
    std::erase_if(texts_, [&](const auto& text) { return now - text.second.made > kTextKept; });
}

ExportAdapter::ExportAdapter(FileSystem& served, ExportRules export_rules, Logger log)
    : files(served),
      rules(std::move(export_rules)),
      file_system(served.id()),
      silly_renames(served, creates, std::move(log)) {
    std::random_device random;
    std::generate(write_verifier.begin(), write_verifier.end(),
                  [&] { return static_cast<char>(random()); });
}

Result<FileId> ExportAdapter::id_of(const nfs_fh3& handle) const {
    const FileHandle decoded =
        CFSGATE_TRY(decode_handle({handle.data.data_val, handle.data.data_len}));
    const std::uint64_t issuer = decoded.file_system - files.numbers().generation_of(decoded.id);
    // Mounts from before the node joined its cluster go on.
    if (issuer == file_system || files.was_id(issuer)) return decoded.id;
    return fail(Errno::StaleHandle, "file handle: belongs to another file system");
}

std::string ExportAdapter::handle_of(FileId id, Sequence as_of) const {
    const auto generation = files.numbers().issue(id, as_of);
    return encode_handle(generation ? file_system + *generation : file_system - 1, id);
}

Attributes ExportAdapter::as_seen(const Request& request, const Attributes& attributes) {
    if (!to_virtual(attributes.id) || attributes.kind != FileKind::File) return attributes;
    const auto text =
        virtual_texts.get(files, request.client, attributes.id, std::chrono::steady_clock::now());
    if (text == nullptr) return attributes;
    Attributes seen = attributes;
    seen.size = text->opened_size();
    seen.version = text->opened_version();
    return seen;
}

Result<Attributes> ExportAdapter::attributes(const Request& request, FileId id) {
    const auto found = files.attributes(request.caller(), id);
    if (found) return as_seen(request, *found);
    if (found.error().code != Errno::StaleHandle) return found;
    return as_removed(request, CFSGATE_TRY(RemovedFiles(files).attributes(request.caller(), id,
                                                                          usable_if_removed(id))));
}

Attributes ExportAdapter::as_removed(const Request& request, Attributes attributes) const {
    // A link count of 0 makes Linux look a cached name up again, but also fails fstat with ESTALE.
    const bool may_have_old_name =
        clients_cache_names && silly_renames.holder_of(attributes.id) != request.address;
    attributes.nlink = may_have_old_name ? 0 : 1;
    return attributes;
}

post_op_attr ExportAdapter::post_op(const Request& request, FileId id) {
    const auto found = attributes(request, id);
    return to_post_op(found ? std::optional<Attributes>(*found) : std::nullopt, file_system);
}

}  // namespace cfsgate::gateway::nfs
