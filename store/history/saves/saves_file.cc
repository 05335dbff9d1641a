// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/saves_file.h"

#include <fcntl.h>
#include <zstd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "store/base/bytes.h"
#include "store/base/crc32c.h"
#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kSavesMagic{"cfsgate saves\n\0\0", 16};
constexpr std::size_t kSavesFixedBytes = 88;  // the header up to the list of frames
constexpr std::uint32_t kSavesFramesMax = 1U << 16;
constexpr std::uint32_t kSavesFrameBytesMax = 1U << 28;
/// A block ends at the next path after this size, so the versions of a file compress together.
constexpr std::size_t kSavesBlockBytes = 256U << 10;
constexpr int kSavesCompression = 7;
constexpr std::uint8_t kHintsFormat = 1;
enum : std::uint8_t { kTextFrame, kRecordFrame, kFirstContentFrame };
enum : std::uint8_t { kEntryAbsent, kEntryDirectory, kEntryFile, kEntryPurged };

struct ContentPlace {
    std::uint32_t frame = 0;
    std::uint32_t offset = 0;
};

void put_point(ByteWriter& out, const HistoryPoint& point) {
    out.put(point.sequence.value());
    out.put(point.version.value());
    out.put(point.time);
}

HistoryPoint take_point(ByteReader& in) {
    return {Sequence(in.take<std::uint64_t>()), Version(in.take<std::uint64_t>()),
            in.take<std::uint32_t>()};
}

template <class Text = std::string_view>
std::vector<Text> take_texts(ByteReader& in) {
    std::vector<Text> texts;
    for (auto left = in.take<std::uint32_t>(); left > 0 && !in.failed(); --left) {
        texts.emplace_back(in.take_bytes(in.take<std::uint32_t>()));
    }
    return texts;
}

void put_texts(ByteWriter& out, const std::vector<std::string>& texts) {
    out.put(static_cast<std::uint32_t>(texts.size()));
    for (const std::string& text : texts) out.put_sized(text);
}

/// They take the place of the reply in the author's note, which earlier releases skip.
std::string encode_hints(const SaveHints& hints) {
    if (hints == SaveHints()) return {};
    ByteWriter out;
    out.put(kHintsFormat);
    out.put(hints.writer_pid);
    out.put(hints.locked_at.value());
    out.put(static_cast<std::uint8_t>(hints.makes_backup));
    return out.take();
}

SaveHints decode_hints(std::string_view bytes) {
    ByteReader in(bytes);
    if (in.take<std::uint8_t>() != kHintsFormat) return {};
    return {in.take<std::uint32_t>(), Version(in.take<std::uint64_t>()),
            in.take<std::uint8_t>() != 0};
}

/// Numbers distinct texts in the order of their first use.
struct TextTable {
    std::vector<std::string> texts;
    std::unordered_map<std::string, std::uint32_t> numbers;

    std::uint32_t number_of(const std::string& text) {
        const auto [place, added] = numbers.emplace(text, static_cast<std::uint32_t>(texts.size()));
        if (added) texts.push_back(text);
        return place->second;
    }
};

class SavesEncoder {
public:
    /// Returns the uncompressed frames.
    std::vector<std::string> encode(const IgnoredPaths& ignored, const std::vector<Save>& saves) {
        place_contents(saves);
        for (const Save& save : saves) put_save(save);
        ByteWriter texts;
        put_texts(texts, ignored.patterns);
        put_texts(texts, paths_.texts);
        put_texts(texts, origins_.texts);
        frames_[kTextFrame] = texts.take();
        frames_[kRecordFrame] = records_.take();
        return std::move(frames_);
    }

private:
    void place_contents(const std::vector<Save>& saves) {
        std::map<std::string_view, std::vector<std::string_view>> by_path;
        for (const Save& save : saves) {
            if (save.before) by_path[save.path].push_back(save.before->text());
            if (save.after) by_path[save.path].push_back(save.after->text());
        }
        for (const auto& [path, contents] : by_path) {
            if (frames_.back().size() >= kSavesBlockBytes) frames_.emplace_back();
            for (const std::string_view content : contents) {
                const ContentPlace place{static_cast<std::uint32_t>(frames_.size() - 1),
                                         static_cast<std::uint32_t>(frames_.back().size())};
                if (places_.emplace(content, place).second) frames_.back() += content;
            }
        }
    }

    void put_save(const Save& save) {
        records_.put(paths_.number_of(save.path));
        records_.put(paths_.number_of(save.other_path));
        records_.put(
            origins_.number_of(encode_change_note({save.origin, encode_hints(save.hints)})));
        records_.put(static_cast<std::uint8_t>(save.kind));
        records_.put(save.stamp.node.value());
        put_point(records_, {save.sequence, save.version, save.stamp.time});
        if (save.kind == SaveKind::Jump) put_point(records_, save.from);
        put_side(save.before);
        put_side(save.after);
    }

    void put_side(const std::optional<SavedEntry>& entry) {
        if (!entry) return records_.put<std::uint8_t>(kEntryAbsent);
        const std::uint8_t file = entry->purged ? kEntryPurged : kEntryFile;
        records_.put<std::uint8_t>(entry->is_directory() ? std::uint8_t{kEntryDirectory} : file);
        records_.put(entry->inode.value());
        records_.put(entry->version.value());
        records_.put(entry->writer.value());
        records_.put(entry->mtime);
        records_.put(entry->size);
        const ContentPlace& place = places_[entry->text()];
        records_.put(place.frame);
        records_.put(place.offset);
    }

    std::vector<std::string> frames_ = std::vector<std::string>(kFirstContentFrame + 1);
    std::unordered_map<std::string_view, ContentPlace> places_;
    TextTable paths_;
    TextTable origins_;
    ByteWriter records_;
};

Result<std::string> compress_frame(std::string_view bytes) {
    const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                       ZSTD_freeCCtx);
    if (!context) return fail(Errno::InputOutput, "cannot compress history");
    std::string frame(ZSTD_compressBound(bytes.size()), '\0');
    std::size_t size =
        ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kSavesCompression);
    if (ZSTD_isError(size) == 0) {
        size = ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
    }
    if (ZSTD_isError(size) == 0) {
        size =
            ZSTD_compress2(context.get(), frame.data(), frame.size(), bytes.data(), bytes.size());
    }
    if (ZSTD_isError(size) != 0) {
        return fail(Errno::InputOutput,
                    std::string("cannot compress history: ") + ZSTD_getErrorName(size));
    }
    frame.resize(size);
    return frame;
}

/// An entry of a record. Most records are skipped, so its fields are decoded only on demand.
struct StoredSide {
    static constexpr std::size_t kFieldBytes = 36;
    std::uint8_t kind = kEntryAbsent;
    std::string_view fields = {};

    static StoredSide take(ByteReader& in) {
        const auto taken = in.take<std::uint8_t>();
        return {taken, in.take_bytes(taken == kEntryAbsent ? 0 : kFieldBytes)};
    }

    std::optional<SavedEntry> decode(ContentPlace& place) const {
        if (kind == kEntryAbsent) return {};
        ByteReader in(fields);
        SavedEntry entry{InodeNumber(in.take<std::uint64_t>()),
                         Version(in.take<std::uint64_t>()),
                         NodeId(in.take<std::uint32_t>()),
                         in.take<std::uint32_t>(),
                         in.take<std::uint32_t>(),
                         kind == kEntryDirectory ? EntryType::Directory : EntryType::File,
                         kind == kEntryPurged};
        place = {in.take<std::uint32_t>(), in.take<std::uint32_t>()};
        return entry;
    }
};

/// A record whose texts are not resolved yet.
struct SaveRecord {
    std::uint32_t path = 0;
    std::uint32_t other_path = 0;
    std::uint32_t origin = 0;
    SaveKind kind = SaveKind::Whole;
    NodeId node = {};
    HistoryPoint point = {};
    HistoryPoint from = {};
    StoredSide before = {};
    StoredSide after = {};

    bool is_valid(std::size_t paths, std::size_t origins) const {
        return kind <= SaveKind::Jump && std::max(before.kind, after.kind) <= kEntryPurged &&
               std::max(path, other_path) < paths && origin < origins;
    }
};

SaveRecord take_save_record(ByteReader& in) {
    SaveRecord record{
        in.take<std::uint32_t>(),         in.take<std::uint32_t>(),
        in.take<std::uint32_t>(),         static_cast<SaveKind>(in.take<std::uint8_t>()),
        NodeId(in.take<std::uint32_t>()), take_point(in)};
    if (record.kind == SaveKind::Jump) record.from = take_point(in);
    record.before = StoredSide::take(in);
    record.after = StoredSide::take(in);
    return record;
}

std::optional<std::uint64_t> marked_operation(const Origin& origin) {
    return origin.mark.is_known() ? std::optional(origin.mark.operation) : std::nullopt;
}

/// A save whose contents are not resolved yet.
struct StoredSave {
    Save save = {};
    ContentPlace before = {};
    ContentPlace after = {};
};

StoredSave resolve_save(const SaveRecord& record, const std::vector<std::string_view>& paths) {
    StoredSave stored{{.kind = record.kind,
                       .sequence = record.point.sequence,
                       .version = record.point.version,
                       .stamp = {record.node, record.point.time},
                       .path = std::string(paths[record.path]),
                       .other_path = std::string(paths[record.other_path]),
                       .from = record.from}};
    stored.save.before = record.before.decode(stored.before);
    stored.save.after = record.after.decode(stored.after);
    return stored;
}

/// The entries that need content, by frame and then by offset and size.
using WantedContents =
    std::map<std::uint32_t,
             std::map<std::pair<std::uint32_t, std::uint32_t>, std::vector<SavedEntry*>>>;

WantedContents wanted_contents(std::vector<StoredSave>& saves) {
    WantedContents wanted;
    const auto add = [&](std::optional<SavedEntry>& entry, const ContentPlace& place) {
        if (!entry || entry->is_directory() || entry->purged) return;
        wanted[place.frame][{place.offset, entry->size}].push_back(&*entry);
    };
    for (StoredSave& stored : saves) {
        add(stored.save.before, stored.before);
        add(stored.save.after, stored.after);
    }
    return wanted;
}

}  // namespace

bool SaveFilter::accepts(const Save& one) const {
    const bool is_selected = !path || path(one.path) ||
                             (linked && linked({one.kind, one.stamp.node, one.version, !one.after,
                                                marked_operation(one.origin), one.hints}));
    return is_selected && (!save || save(one));
}

Result<std::string> encode_saves(const SavesHeader& header, const IgnoredPaths& ignored,
                                 const std::vector<Save>& saves) {
    const std::vector<std::string> frames = SavesEncoder().encode(ignored, saves);
    ByteWriter out;
    out.put_bytes(kSavesMagic);
    out.put(kSavesFormat);
    out.put(header.store_id);
    put_point(out, header.start);
    put_point(out, header.end);
    out.put(static_cast<std::uint64_t>(header.created));
    out.put(static_cast<std::uint64_t>(header.written));
    out.put(static_cast<std::uint32_t>(frames.size()));
    std::string body;
    for (const std::string& frame : frames) {
        if (frame.size() > kSavesFrameBytesMax || frames.size() > kSavesFramesMax) {
            return fail(Errno::FileTooBig, "too many changes in one journal record to condense");
        }
        const std::string compressed = CFSGATE_TRY(compress_frame(frame));
        out.put(static_cast<std::uint32_t>(compressed.size()));
        out.put(static_cast<std::uint32_t>(frame.size()));
        body += compressed;
    }
    out.put(Crc32c::of(out.bytes()));
    return out.take() + body;
}

Result<SavesFile> SavesFile::open(const std::string& path) {
    SavesFile file;
    file.path_ = path;
    file.fd_ = CFSGATE_TRY(open_file(path, O_RDONLY));
    const std::string fixed = CFSGATE_TRY(file.bytes_at(0, kSavesFixedBytes));
    ByteReader in(fixed);
    if (in.take_bytes(kSavesMagic.size()) != kSavesMagic) return file.corrupt("not a saves file");
    const auto format = in.take<std::uint32_t>();
    file.header_ = {in.take<std::uint64_t>(), take_point(in), take_point(in),
                    static_cast<std::int64_t>(in.take<std::uint64_t>()),
                    static_cast<std::int64_t>(in.take<std::uint64_t>())};
    const auto count = in.take<std::uint32_t>();
    if (count < kFirstContentFrame || count > kSavesFramesMax) return file.corrupt("bad header");

    const std::size_t list_bytes = std::size_t{count} * 8;
    const std::string list = CFSGATE_TRY(file.bytes_at(kSavesFixedBytes, list_bytes + 4));
    ByteReader frames(list);
    std::uint64_t offset = kSavesFixedBytes + list.size();
    for (std::uint32_t i = 0; i < count; ++i) {
        file.frames_.push_back(
            {offset, frames.take<std::uint32_t>(), frames.take<std::uint32_t>()});
        offset += file.frames_.back().stored;
    }
    if (frames.take<std::uint32_t>() != Crc32c::of(fixed + list.substr(0, list_bytes))) {
        return file.corrupt("wrong header checksum");
    }
    if (format == kSavesFormat) return file;
    return fail(Errno::NotSupported,
                path + ": format " + std::to_string(format) + " needs a later release of cfsgate");
}

std::uint64_t SavesFile::uncompressed_bytes() const {
    std::uint64_t bytes = 0;
    for (const Frame& one : frames_) bytes += one.uncompressed;
    return bytes;
}

Result<IgnoredPaths> SavesFile::ignored() const {
    const std::string texts = CFSGATE_TRY(frame(kTextFrame));
    ByteReader in(texts);
    IgnoredPaths paths{take_texts<std::string>(in)};
    if (in.failed()) return corrupt("bad list of patterns");
    return paths;
}

Result<std::vector<Save>> SavesFile::read(const SaveFilter& filter) const {
    const std::string texts = CFSGATE_TRY(frame(kTextFrame));
    ByteReader lists(texts);
    take_texts(lists);
    const std::vector<std::string_view> paths = take_texts(lists);
    const std::vector<std::string_view> origins = take_texts(lists);
    if (!lists.finish("")) return corrupt("bad list of paths");
    std::vector<bool> selected;
    selected.reserve(paths.size());
    for (std::string buffer; const std::string_view path : paths)
        selected.push_back(!filter.path || filter.path(buffer.assign(path)));
    if (filter.path && !filter.linked &&
        std::find(selected.begin(), selected.end(), true) == selected.end()) {
        return std::vector<Save>();
    }

    const std::string records = CFSGATE_TRY(frame(kRecordFrame));
    std::vector<StoredSave> found;
    for (ByteReader in(records); in.remaining() > 0;) {
        const SaveRecord record = take_save_record(in);
        if (in.failed() || !record.is_valid(paths.size(), origins.size()))
            return corrupt("bad record");
        if (!selected[record.path] && !filter.linked) continue;
        auto note = decode_change_note(origins[record.origin]);
        if (!note) return corrupt("bad author");
        const SaveLinks links{record.kind,
                              record.node,
                              record.point.version,
                              record.after.kind == kEntryAbsent,
                              marked_operation(note->origin),
                              decode_hints(note->reply)};
        if (!selected[record.path] && !filter.linked(links)) continue;
        StoredSave stored = resolve_save(record, paths);
        stored.save.origin = std::move(note->origin);
        stored.save.hints = links.hints;
        if (filter.save && !filter.save(stored.save)) continue;
        found.push_back(std::move(stored));
    }

    for (const auto& [index, places] :
         filter.with_content ? wanted_contents(found) : WantedContents()) {
        const std::string block = CFSGATE_TRY(frame(index));
        for (const auto& [place, entries] : places) {
            if (std::uint64_t{place.first} + place.second > block.size()) {
                return corrupt("content out of range");
            }
            const auto content = std::make_shared<std::string>(block, place.first, place.second);
            for (SavedEntry* entry : entries) entry->content = content;
        }
    }
    std::vector<Save> saves;
    saves.reserve(found.size());
    for (StoredSave& stored : found) saves.push_back(std::move(stored.save));
    return saves;
}

Result<std::string> SavesFile::bytes_at(std::uint64_t offset, std::size_t count) const {
    std::string bytes = CFSGATE_TRY(read_range(fd_.get(), offset, count, path_));
    if (bytes.size() < count) return corrupt("truncated");
    return bytes;
}

Result<std::string> SavesFile::frame(std::size_t index) const {
    if (index >= frames_.size()) return corrupt("missing block");
    const Frame& wanted = frames_[index];
    if (wanted.uncompressed > kSavesFrameBytesMax ||
        wanted.stored > ZSTD_compressBound(wanted.uncompressed)) {
        return corrupt("block too large");
    }
    const std::string stored = CFSGATE_TRY(bytes_at(wanted.offset, wanted.stored));
    if (ZSTD_getFrameContentSize(stored.data(), stored.size()) != wanted.uncompressed) {
        return corrupt("wrong block size");
    }
    std::string bytes(wanted.uncompressed, '\0');
    const std::size_t size =
        ZSTD_decompress(bytes.data(), bytes.size(), stored.data(), stored.size());
    if (ZSTD_isError(size) != 0) return corrupt(ZSTD_getErrorName(size));
    return bytes;
}

tl::unexpected<Error> SavesFile::corrupt(std::string_view what) const {
    return fail(Errno::Corrupt, path_ + ": corrupt history: " + std::string(what));
}

}  // namespace cfsgate::store
