// SPDX-License-Identifier: Apache-2.0
// Requests that change nothing.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "gateway/p9/operations.h"
#include "gateway/p9/truncation.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::p9 {
namespace {

/// In front of the data of Rread and Rreaddir.
constexpr std::uint32_t kDataAt = kHeaderBytes + 4;
constexpr std::uint32_t kMagic = 0x01021997;  ///< of 9P, for statfs(2)
/// Linux splits a read into requests that are this much smaller than a message (P9_IOHDRSZ).
constexpr std::uint32_t kReadOverheadBytes = 24;
constexpr unsigned kReadRepeatsMax = 8;

Result<Attributes> attributes_of(Session& session, const Fid& fid) {
    auto found = session.files().attributes(fid.caller(), fid.id);
    // A removed file answers as long as it is open.
    if (!found && found.error().code == Errno::StaleHandle) {
        found = session.files().attributes(fid.id, fid.as_of);
    }
    if (found && session.truncations().has(fid.id)) found->size = found->blocks = 0;
    return found;
}

Result<Attributes> step(Session& session, const Caller& caller, FileId from,
                        const std::string& name) {
    if (name != "..") return session.files().lookup(caller, from, name);
    CFSGATE_TRY(session.files().lookup(caller, from, "."));  // whether he may search it
    return CFSGATE_TRY(session.files().place_of(caller, from)).directory;
}

std::uint32_t data_bytes_max(const Session& session, std::uint32_t count) {
    return std::min(count, session.message_bytes_max() - kDataAt);
}

Reply read_now(FileSystem& files, const OpenFile& file, std::uint64_t offset, std::size_t count) {
    auto data = files.read(file, offset, count);
    if (!data) return refusal(data.error());
    ByteWriter out;
    out.put(static_cast<std::uint32_t>(data->size()));
    return {out.take(), std::move(*data), 0};
}

/// If a read ends before the size that Linux 6.12 has cached, it repeats the request for the rest
/// indefinitely and recursively. Only `stat` renews that size, so nothing but an error ends the loop.
/// A program that polls the end of a file asks for its whole buffer instead, which is another count.
Reply read_without_loop(Session& session, Opened& opened, std::uint64_t offset,
                        std::uint32_t count) {
    Reply reply = read_now(session.files(), *opened.file, offset, count);
    ShortRead& last = opened.short_read;
    if (!reply.data.empty()) {
        const bool is_split = count >= session.message_bytes_max() - kReadOverheadBytes;
        if (reply.data.size() < count || is_split) last = {.end = offset + reply.data.size()};
        return reply;
    }
    if (offset == 0 || offset != last.end) return reply;
    if (last.repeats == 0) last.next_count = count;
    if (count != last.next_count || ++last.repeats <= kReadRepeatsMax) return reply;
    last = {};
    return refusal(ESTALE);
}

Result<OpenedPtr> open_directory(Session& session, const Fid& fid, OpenMode mode) {
    if (mode.write) return fail(Errno::IsDirectory);
    if ((CFSGATE_TRY(session.files().granted(fid.caller(), fid.id)) & R_OK) == 0) {
        return fail(Errno::NoAccess);
    }
    return std::make_shared<Opened>();
}

Result<OpenedPtr> open_file(Session& session, const Fid& fid, OpenMode mode) {
    // Its name led here a moment ago. What a writer saved there would be lost, however.
    mode.even_removed = !mode.write;
    auto opened = std::make_shared<Opened>();
    opened->file = CFSGATE_TRY(session.files().open(fid.caller(), fid.id, mode));
    return opened;
}

Reply open_fid(Session& session, std::uint32_t number, std::uint32_t flags) {
    Fid* fid = session.find(number);
    if (fid == nullptr || fid->opened) return refusal(EBADF);
    const std::uint32_t access = flags & kOpenAccess;
    const OpenMode mode{.read = access != kOpenWriteOnly, .write = access != 0};
    if (access == kOpenAccess) return refusal(EINVAL);
    // While a file is open, Linux never looks its name up again, but clones the old file's fid.
    const FileId walked = std::exchange(fid->id, session.named(*fid));
    const auto attributes = attributes_of(session, *fid);
    if (!attributes) return refusal(attributes.error());
    if (attributes->kind == FileKind::Symlink) return refusal(ELOOP);
    const bool is_directory = attributes->kind == FileKind::Directory;
    auto opened =
        is_directory ? open_directory(session, *fid, mode) : open_file(session, *fid, mode);
    if (!opened) return refusal(opened.error());
    (*opened)->append = (flags & kOpenAppend) != 0;
    if (mode.write && (flags & kOpenTruncate) != 0 && !to_virtual(fid->id)) {
        session.hold_cut(*opened);
    }
    session.open(*fid, std::move(*opened));
    // Linux also asks the old fid for the size, which must be that of the content that it now reads.
    Fid* const source = session.find(fid->source);
    if (source != nullptr && source->id == walked) source->successor = fid->id;
    ByteWriter out;
    put_qid(out, *attributes);
    out.put(std::uint32_t{0});  // as much at once as fits into a message
    return Reply{out.take(), {}, 0};
}

}  // namespace

/// If only some names are found, the answer has those, and no fid is made.
Answer do_walk(Session& session, const Message&, ByteReader& in) {
    const auto from_number = in.take<std::uint32_t>();
    const auto to_number = in.take<std::uint32_t>();
    const auto count = in.take<std::uint16_t>();
    if (count > kNamesMax) return malformed(session);
    std::vector<std::string> names;
    for (std::uint16_t i = 0; i < count; ++i) names.emplace_back(take_text(in));
    if (!in.finish("Twalk")) return malformed(session);
    const Fid* from = session.find(from_number);
    const bool in_place = from_number == to_number;
    if (from == nullptr ||
        (in_place ? from->opened != nullptr : session.find(to_number) != nullptr)) {
        return refusal(EBADF);
    }
    Fid to{.user = from->user,
           .id = from->id,
           .source = from_number,
           .path = from->path,
           .as_of = from->as_of};
    ByteWriter qids;
    std::uint16_t found = 0;
    for (const std::string& name : names) {
        const auto next = step(session, to.caller(), session.named(to), name);
        if (!next && found == 0) return refusal(next.error());
        if (!next) break;
        to.id = next->id;
        if (name == "..") to.path = to.path.substr(0, to.path.rfind('/'));
        if (name != ".." && name != ".") to.path += "/" + name;
        put_qid(qids, *next);
        ++found;
    }
    if (found == count) {
        if (in_place) session.remove(from_number);
        if (!session.add(to_number, std::move(to))) return refusal(ENFILE);
    }
    ByteWriter out;
    out.put(found);
    return Reply{out.take(), qids.take(), 0};
}

Answer do_getattr(Session& session, const Message&, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    in.take<std::uint64_t>();  // which are wanted; all cost the same
    if (!in.finish("Tgetattr")) return malformed(session);
    if (fid == nullptr) return refusal(EBADF);
    auto attributes = attributes_of(
        session, {.user = fid->user, .id = fid->successor.value_or(fid->id), .as_of = fid->as_of});
    if (!attributes && fid->successor) attributes = attributes_of(session, *fid);
    if (!attributes) return refusal(attributes.error());
    constexpr std::uint64_t kBlockBytes = 4096;
    constexpr std::uint64_t kNone = 0;
    const std::uint64_t seconds = attributes->mtime;
    ByteWriter out;
    out.reserve(kQidBytes + 140);
    out.put(kAttributesBasic | kAttributesVersion);
    put_qid(out, *attributes);
    out.put(static_cast<std::uint32_t>(type_bits(attributes->kind) | attributes->mode));
    out.put(std::uint32_t{0});
    out.put(static_cast<std::uint32_t>(attributes->gid));
    out.put(std::uint64_t{attributes->nlink});
    out.put(kNone);  // device
    out.put(attributes->size);
    out.put(kBlockBytes);
    out.put(attributes->blocks);
    for (const std::uint64_t nanoseconds :
         {kNone, kNone, std::uint64_t{attributes->ctime_nanoseconds()}}) {
        out.put(seconds);  // of reading, of writing, of any change
        out.put(nanoseconds);
    }
    for (int i = 0; i < 3; ++i) out.put(kNone);  // time of birth, generation
    out.put(attributes->version.value());
    return Reply{out.take(), {}, 0};
}

Answer do_readlink(Session& session, const Message&, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    if (!in.finish("Treadlink")) return malformed(session);
    if (fid == nullptr) return refusal(EBADF);
    const auto target = session.files().readlink(fid->id);
    if (!target) return refusal(target.error());
    ByteWriter out;
    put_text(out, *target);
    return Reply{out.take(), {}, 0};
}

Answer do_statfs(Session& session, const Message&, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    if (!in.finish("Tstatfs")) return malformed(session);
    if (fid == nullptr) return refusal(EBADF);
    const FileSystemStatistics statistics = session.files().statfs();
    ByteWriter out;
    out.put(kMagic);
    out.put(statistics.block_bytes);
    out.put(statistics.blocks);
    out.put(statistics.blocks_free);
    out.put(statistics.blocks_free);
    out.put(statistics.files);
    out.put(statistics.files_free);
    out.put(session.files().id());
    out.put(statistics.name_bytes_max);
    return Reply{out.take(), {}, 0};
}

Answer do_lopen(Session& session, const Message& request, ByteReader& in) {
    const auto number = in.take<std::uint32_t>();
    const auto flags = in.take<std::uint32_t>();
    if (!in.finish("Tlopen")) return malformed(session);
    const Fid* const fid = session.find(number);
    if (fid == nullptr || (flags & kOpenAccess) == 0 ||
        !session.files().must_catch_up(fid->caller(), fid->id)) {
        return open_fid(session, number, flags);
    }
    return session.change(request, [&files = session.files(), number,
                                    flags](const OutcomePtr& outcome) {
        files.catch_up([outcome, number, flags](const Status& synced) {
            if (!synced) return outcome->give(synced);
            outcome->give([number, flags](Session& self) { return open_fid(self, number, flags); });
        });
    });
}

Answer do_read(Session& session, const Message& request, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    const auto offset = in.take<std::uint64_t>();
    const std::uint32_t count = data_bytes_max(session, in.take<std::uint32_t>());
    if (!in.finish("Tread")) return malformed(session);
    if (fid == nullptr || !fid->opened) return refusal(EBADF);
    const OpenedPtr opened = fid->opened;
    if (!opened->file) return refusal(EISDIR);
    if (!opened->file->mode().read) return refusal(EBADF);
    opened->used = true;
    if (!session.truncations().take(*opened))
        return read_without_loop(session, *opened, offset, count);
    const auto start = [&files = session.files(), opened, offset,
                        count](const OutcomePtr& outcome) {
        const auto read = [&files, opened, offset, count, outcome](const Status& truncated) {
            if (!truncated) return outcome->give(refusal(truncated.error()));
            outcome->give(read_now(files, *opened->file, offset, count));
        };
        truncate_held(files, opened, outcome, read);
    };
    return session.change(request, start, opened);
}

Answer do_readdir(Session& session, const Message&, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    const auto offset = in.take<std::uint64_t>();
    const std::uint32_t count = data_bytes_max(session, in.take<std::uint32_t>());
    if (!in.finish("Treaddir")) return malformed(session);
    if (fid == nullptr || !fid->opened) return refusal(EBADF);
    if (fid->opened->file) return refusal(ENOTDIR);
    ByteWriter entries;
    bool is_full = false;
    const auto add = [&](const DirectoryEntry& entry) {
        // Linux fails the whole listing for a longer name, which only peers make.
        if (entry.name.size() > limits::kNameBytesMax) return true;
        constexpr std::size_t kAroundName = kQidBytes + 8 + 1 + 2;
        is_full = entries.bytes().size() + kAroundName + entry.name.size() > count;
        if (is_full) return false;
        entries.put(static_cast<std::uint8_t>(qid_type(entry.kind)));
        entries.put(std::uint32_t{0});
        entries.put(entry.id.value());
        entries.put(entry.cookie);
        entries.put(
            static_cast<std::uint8_t>(type_bits(entry.kind) >> 12U));  // as readdir(3) has it
        put_text(entries, entry.name);
        return true;
    };
    const Status listed =
        session.files().readdir(fid->caller(), fid->id, offset, Listing::NamesOnly, add);
    if (!listed) return refusal(listed.error());
    if (is_full && entries.bytes().empty()) return refusal(EINVAL);
    ByteWriter out;
    out.put(static_cast<std::uint32_t>(entries.bytes().size()));
    return Reply{out.take(), entries.take(), 0};
}

}  // namespace cfsgate::gateway::p9
