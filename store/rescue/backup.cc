// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/backup.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "store/base/build_version.h"
#include "store/base/bytes.h"
#include "store/base/numbers.h"
#include "store/base/temporary_file.h"
#include "store/base/text.h"
#include "store/files/file_io.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"
#include "store/model/entry_codec.h"
#include "store/model/limits.h"
#include "store/tree/file_text.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kBackupMagic("cfsgate backup\n\0", 16);
constexpr std::uint32_t kBackupFormat = 1;
constexpr std::size_t kBackupChunkBytes = 1 << 20;
constexpr std::uint32_t kFormerMax = 64;
constexpr std::string_view kBackupLineageTag = "\nlineage ";
constexpr InodeNumber kHostFilesInode(UINT64_MAX);
constexpr InodeNumber kHostFilesParent(UINT64_MAX - 1);

/// The header must fit in the first chunk, so an excessive lineage is left out.
std::string program_with_lineage(const BackupHeader& header) {
    std::string text = header.program;
    if (header.lineage.empty() || header.lineage.size() > kBackupChunkBytes / 4) return text;
    text += kBackupLineageTag;
    for (const char c : header.lineage) text += hex_digits(static_cast<unsigned char>(c), 2);
    return text;
}

void split_off_lineage(BackupHeader& header) {
    const std::size_t tag = header.program.find(kBackupLineageTag);
    if (tag == std::string::npos) return;
    const std::string digits = header.program.substr(tag + kBackupLineageTag.size());
    header.program.resize(tag);
    for (std::size_t at = 0; at + 1 < digits.size(); at += 2) {
        const auto byte = parse_number<unsigned char>(digits.substr(at, 2), 16);
        if (!byte) return header.lineage.clear();
        header.lineage += static_cast<char>(*byte);
    }
}

void put_header(ByteWriter& out, const BackupHeader& header) {
    out.put_bytes(kBackupMagic);
    out.put(kBackupFormat);
    out.put(header.time);
    out.put(header.file_system);
    out.put(static_cast<std::uint32_t>(header.former.size()));
    for (const std::uint64_t id : header.former) out.put(id);
    out.put_sized(header.node);
    out.put_sized(header.cluster);
    out.put_sized(program_with_lineage(header));
    put_head(out, header.head);
    out.put(header.entries);
    out.put(header.content_bytes);
}

std::string take_text(ByteReader& in) {
    return std::string(in.take_bytes(in.take<std::uint32_t>()));
}

/// Behind magic and format.
BackupHeader take_header(ByteReader& in) {
    BackupHeader header;
    header.time = in.take<std::uint32_t>();
    header.file_system = in.take<std::uint64_t>();
    const auto former = in.take<std::uint32_t>();
    for (std::uint32_t i = 0; i < std::min(former, kFormerMax); ++i) {
        header.former.push_back(in.take<std::uint64_t>());
    }
    header.node = take_text(in);
    header.cluster = take_text(in);
    header.program = take_text(in);
    split_off_lineage(header);
    header.head = take_head(in);
    header.entries = in.take<std::uint64_t>();
    header.content_bytes = in.take<std::uint64_t>();
    return header;
}

void put_digest(ByteWriter& out, const Digest& digest) {
    for (const unsigned char byte : digest) out.put(std::uint8_t{byte});
}

/// Only older releases show the name.
Inode host_files_inode(std::size_t size) {
    Inode inode;
    inode.number = kHostFilesInode;
    inode.parent = kHostFilesParent;
    inode.size = static_cast<std::uint32_t>(size);
    inode.name = "host files (cfsgate 0.2 or later reads them)";
    return inode;
}

/// Sets the version and the totals in `header`.
Result<std::string> encode_tree(BackupHeader& header, const ReadView& view,
                                std::string_view host_files) {
    header.head = view.head();
    header.entries = view.usage().entries - (host_files.empty() ? 1 : 0);
    header.content_bytes = view.usage().content_bytes + host_files.size();
    ByteWriter out;
    put_header(out, header);
    CFSGATE_TRY(view.for_each([&](const Inode& inode, std::string_view content) -> Status {
        if (inode.number != kRootInode) put_entry(out, inode, content);
        return {};
    }));
    if (!host_files.empty()) put_entry(out, host_files_inode(host_files.size()), host_files);
    const Digest digest = Sha256::of(out.bytes());
    put_digest(out, digest);
    return out.take();
}

/// Says what a file that is not a backup appears to be, and how to use it.
std::string_view describe_other_file(std::string_view bytes) {
    constexpr std::size_t kTarMagicOffset = 257;
    const auto starts_with_any = [&](std::initializer_list<std::string_view> magics) {
        return std::ranges::any_of(magics, [&](auto magic) { return bytes.starts_with(magic); });
    };
    if (bytes.empty()) return "the file is empty";
    // gzip, zstd, xz, bzip2 and zip
    if (starts_with_any({"\037\213", "(\265/\375", "\3757zXZ", "BZh", "PK\3\4"}))
        return "it is compressed; unpack it first";
    if (bytes.substr(std::min(kTarMagicOffset, bytes.size())).starts_with("ustar"))
        return "it is a tar archive; unpack it first";
    if (starts_with_any({"PRAGMA ", "BEGIN TRANSACTION", "CREATE TABLE"}))
        return "it is an SQL dump; load it first, with sqlite3 NEW.db <FILE";
    if (bytes.starts_with("SQLite format 3"))
        return "it is an SQLite database; use cfsgate restore --from, or cfsgate import";
    return "its format is unknown, or its first bytes are corrupt";
}

Status check_absent(const BackupTarget& target) {
    struct stat info{};
    if (::lstat(target.file.c_str(), &info) != 0) return {};
    if (!target.replace) return fail(Errno::Exists, target.file + ": already exists");
    if (S_ISREG(info.st_mode)) return {};
    return fail(Errno::Exists, target.file + ": already exists and is not a regular file");
}

}  // namespace

std::string temporary_beside(const std::string& file) {
    return file + ".part-" + std::to_string(::getpid());
}

Result<std::string> encode_backup(BackupHeader& header, const ReadView& view) {
    header.cluster = cluster_of(view);
    header.program = "cfsgate " + build_version();
    return encode_tree(header, view, {});
}

Status save_backup(const BackupTarget& target, std::string_view bytes) {
    CFSGATE_TRY(check_absent(target));
    const UniqueFd fd =
        CFSGATE_TRY(open_file(target.temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW));
    TemporaryFile file(target.temporary);
    for (std::size_t done = 0; done < bytes.size();) {
        const std::string_view chunk = bytes.substr(done, kBackupChunkBytes);
        CFSGATE_TRY(write_all(fd.get(), chunk, done, target.file));
        done += chunk.size();
        if (target.progress) CFSGATE_TRY(target.progress(done, bytes.size()));
    }
    if (::fchmod(fd.get(), 0600) != 0) return fail_posix(errno, target.file);
    CFSGATE_TRY(sync_data(fd.get(), target.file));
    using Existing = TemporaryFile::Existing;
    if (!file.rename_to(target.file, target.replace ? Existing::Replace : Existing::Keep))
        return fail_posix(errno, target.file);
    return sync_directory(parent_directory(target.file));
}

Result<Backup> decode_backup(std::string_view bytes, const std::string& path) {
    const auto damaged = [&](const char* what) { return fail(Errno::Corrupt, path + ": " + what); };
    ByteReader start(bytes);
    if (start.take_bytes(kBackupMagic.size()) != kBackupMagic) {
        return fail(Errno::Corrupt,
                    path + ": not a cfsgate backup: " + std::string(describe_other_file(bytes)));
    }
    const auto format = start.take<std::uint32_t>();
    if (start.remaining() < sizeof(Digest)) return damaged("truncated");
    const std::string_view body = bytes.substr(0, bytes.size() - sizeof(Digest));
    const Digest digest = Sha256::of(body);
    if (!std::equal(digest.begin(), digest.end(), bytes.end() - sizeof(Digest),
                    [](unsigned char a, char b) { return a == static_cast<unsigned char>(b); })) {
        return damaged("corrupt: checksum mismatch");
    }
    if (format != kBackupFormat)
        return damaged("unsupported backup format, written by a newer release");
    ByteReader in(body.substr(kBackupMagic.size() + sizeof(format)));
    Backup backup;
    backup.header = take_header(in);
    BackupHeader& header = backup.header;
    InodeNumber previous = kRootInode;
    for (std::uint64_t i = 0; i < header.entries && !in.failed(); ++i) {
        std::string_view content;
        const Inode inode = take_entry(in, &content);
        if (in.failed() || !content_fits(inode, content)) return damaged("corrupt entry");
        if (inode.number <= std::exchange(previous, inode.number))
            return damaged("entries are out of order");
        if (inode == host_files_inode(content.size())) {
            backup.host_files = content;
        } else {
            backup.tree.put(inode, std::string(content));
        }
    }
    if (!in.finish("backup")) return damaged("inconsistent entries");
    backup.tree.set_head(header.head);
    const Usage usage = backup.tree.usage();
    if (usage.content_bytes + backup.host_files.size() != header.content_bytes) {
        return damaged("totals do not match the entries");
    }
    header.entries = usage.entries - 1;
    header.content_bytes = usage.content_bytes;
    return backup;
}

Result<Backup> read_backup(const std::string& path) {
    const std::string start = CFSGATE_TRY(read_file(path, kBackupChunkBytes));
    if (start.size() < kBackupChunkBytes || !start.starts_with(kBackupMagic)) {
        return decode_backup(start, path);
    }
    ByteReader in(std::string_view(start).substr(kBackupMagic.size()));
    if (in.take<std::uint32_t>() != kBackupFormat) {
        return fail(Errno::Corrupt,
                    path + ": unknown backup format; the file is corrupt or needs a newer cfsgate");
    }
    const BackupHeader header = take_header(in);
    // An entry needs less than this in addition to its content.
    constexpr std::uint64_t kEntryBytesMax = limits::kNameBytesStoredMax + 256;
    const std::uint64_t size = file_bytes(path);
    if (in.failed() || header.content_bytes > size || header.entries > size ||
        size - header.content_bytes > kBackupChunkBytes + header.entries * kEntryBytesMax) {
        return fail(
            Errno::Corrupt,
            path + ": the backup is truncated or corrupt: its size does not match its header");
    }
    return decode_backup(CFSGATE_TRY(read_file(path)), path);
}

std::string encode_backup(const Backup& backup) {
    BackupHeader header = backup.header;
    return encode_tree(header, backup.tree, backup.host_files).value();
}

std::string cluster_of(const ReadView& view) {
    const auto text = file_text(view, std::string(kCorosyncConfFile));
    return text && *text ? cluster_name_of(**text).value_or("") : "";
}

}  // namespace cfsgate::store
