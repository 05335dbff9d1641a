// SPDX-License-Identifier: Apache-2.0
#include "store/files/snapshot.h"

#include <algorithm>

#include "store/base/bytes.h"
#include "store/base/text.h"
#include "store/files/file_io.h"
#include "store/model/digest.h"
#include "store/model/entry_codec.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kSnapshotMagic = "cfsgate snapshot";
constexpr std::uint32_t kSnapshotFormat = 1;
constexpr std::string_view kSnapshotPrefix = "snapshot.";
constexpr std::size_t kHeaderBytes = 60;
constexpr std::size_t kSnapshotChunkBytes = 1 << 20;

/// Writes in chunks and hashes what it writes.
class HashedFile {
public:
    HashedFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}

    ByteWriter& out() { return buffer_; }
    Status flush_if_full() {
        if (buffer_.bytes().size() < kSnapshotChunkBytes) return {};
        return flush();
    }
    Status finish() {
        CFSGATE_TRY(flush());
        const Digest digest = sum_.finish();
        for (const unsigned char byte : digest) buffer_.put(std::uint8_t{byte});
        return flush();
    }

private:
    Status flush() {
        sum_.update(buffer_.bytes());
        CFSGATE_TRY(write_all(fd_, buffer_.bytes(), offset_, path_));
        offset_ += buffer_.bytes().size();
        buffer_.clear();
        return {};
    }

    int fd_;
    std::string path_;
    ByteWriter buffer_;
    Sha256 sum_;
    std::uint64_t offset_ = 0;
};

}  // namespace

std::string snapshot_name(Sequence journal) {
    return std::string(kSnapshotPrefix) + zero_padded(journal.value(), 20);
}

Status write_snapshot_entries(const std::string& directory, const std::string& name,
                              const SnapshotHeader& header, const EntrySource& source) {
    return write_new_file(directory, name, [&](int fd, const std::string& path) -> Status {
        HashedFile file(fd, path);
        file.out().put_bytes(kSnapshotMagic);
        file.out().put(kSnapshotFormat);
        file.out().put(header.store_id);
        file.out().put(header.journal.value());
        put_head(file.out(), header.head);
        file.out().put(header.entries);
        CFSGATE_TRY(source([&](const Inode& inode, std::string_view content) -> Status {
            put_entry(file.out(), inode, content);
            return file.flush_if_full();
        }));
        return file.finish();
    });
}

Result<std::string> write_snapshot_file(const std::string& directory, std::uint64_t store_id,
                                        const ReadView& tree, std::string name,
                                        const std::function<Status()>& confirm) {
    if (name.empty()) name = snapshot_name(tree.journal());
    const SnapshotHeader header{store_id, tree.journal(), tree.head(), tree.usage().entries - 1};
    const EntrySource source = [&](const EntryReader& sink) -> Status {
        CFSGATE_TRY(tree.for_each([&](const Inode& inode, std::string_view content) -> Status {
            return inode.number == kRootInode ? Status() : sink(inode, content);
        }));
        return confirm ? confirm() : Status();
    };
    CFSGATE_TRY(write_snapshot_entries(directory, name, header, source));
    return name;
}

namespace {

Result<SnapshotHeader> take_header(ByteReader& in, const std::string& path) {
    const bool known = in.take_bytes(kSnapshotMagic.size()) == kSnapshotMagic;
    const auto format = in.take<std::uint32_t>();
    if (!known || format != kSnapshotFormat)
        return fail(Errno::Corrupt, path + ": not a snapshot in a supported format");
    SnapshotHeader header;
    header.store_id = in.take<std::uint64_t>();
    header.journal = Sequence(in.take<std::uint64_t>());
    header.head = take_head(in);
    header.entries = in.take<std::uint64_t>();
    if (in.failed()) return fail(Errno::Corrupt, path + ": truncated");
    return header;
}

}  // namespace

Result<SnapshotHeader> read_snapshot_header(const std::string& path) {
    const std::string bytes = CFSGATE_TRY(read_file(path, kHeaderBytes));
    ByteReader in(bytes);
    return take_header(in, path);
}

Result<SnapshotHeader> read_snapshot_file(const std::string& path, const EntryReader& sink) {
    return decode_snapshot(CFSGATE_TRY(read_file(path)), path, sink);
}

Result<SnapshotHeader> decode_snapshot(std::string_view bytes, const std::string& path,
                                       const EntryReader& sink) {
    if (bytes.size() < sizeof(Digest)) return fail(Errno::Corrupt, path + ": truncated");
    const std::string_view body = bytes.substr(0, bytes.size() - sizeof(Digest));
    const Digest digest = Sha256::of(body);
    if (!std::equal(digest.begin(), digest.end(), bytes.end() - sizeof(Digest),
                    [](unsigned char a, char b) { return a == static_cast<unsigned char>(b); })) {
        return fail(Errno::Corrupt, path + ": checksum mismatch");
    }
    ByteReader in(body);
    const SnapshotHeader header = CFSGATE_TRY(take_header(in, path));
    for (std::uint64_t i = 0; i < header.entries && !in.failed(); ++i) {
        std::string_view content;
        const Inode inode = take_entry(in, &content);
        if (in.failed() || !content_fits(inode, content)) {
            return fail(Errno::Corrupt, path + ": corrupt entry");
        }
        if (sink) CFSGATE_TRY(sink(inode, content));
    }
    if (!in.finish("snapshot")) return fail(Errno::Corrupt, path + ": inconsistent entries");
    return header;
}

}  // namespace cfsgate::store
