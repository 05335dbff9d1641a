// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/private_copy.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <memory>
#include <utility>

#include "store/base/files.h"
#include "store/config_db/tree_table.h"

namespace cfsgate::store {
namespace {

constexpr char kTableLeafPage = 0x0d;
constexpr std::size_t kLeafHeaderBytes = 8;
/// Covers the row's version, which every change raises.
constexpr std::size_t kCellPrefixBytes = 48;

std::size_t short_at(std::string_view page, std::size_t offset) {
    return big_endian_at(page.substr(offset, 2), 0);
}

/// Takes one of SQLite's variable-length integers off the front.
std::uint64_t take_varint(std::string_view& bytes) {
    std::uint64_t value = 0;
    for (int count = 1; !bytes.empty(); ++count) {
        const auto byte = static_cast<std::uint8_t>(bytes.front());
        bytes.remove_prefix(1);
        if (count == 9) return value << 8U | byte;
        value = value << 7U | (byte & 0x7fU);
        if (byte < 0x80) break;
    }
    return value;
}

tl::unexpected<Error> fail_copy(int error, const std::string& name) {
    return fail_posix(error, "cannot take a private copy of " + name);
}

Result<UniqueFd> create_unnamed_file(const std::string& name, const std::string& scratch) {
    if (scratch.empty()) {
        UniqueFd file(::memfd_create("config.db copy", MFD_CLOEXEC));
        if (!file.valid()) return fail_copy(errno, name);
        return file;
    }
    UniqueFd file = CFSGATE_TRY(create_file(scratch));
    if (::unlink(scratch.c_str()) != 0) return fail_posix(errno, "cannot remove " + scratch);
    return file;
}

/// Keeps a mistaken argument, such as a disk image, from exhausting the host's memory.
Status check_fits_memory(const std::string& name, int source) {
    struct stat info{};
    if (::fstat(source, &info) != 0) return fail_posix(errno, name);
    if (info.st_size / ::sysconf(_SC_PAGESIZE) < ::sysconf(_SC_PHYS_PAGES) / 4) return {};
    return fail(Errno::FileTooBig, name + ": larger than a quarter of this host's memory");
}

}  // namespace

std::set<std::pair<InodeNumber, std::string>> leaf_cells(std::string_view page) {
    std::set<std::pair<InodeNumber, std::string>> cells;
    if (page.size() < kLeafHeaderBytes || page.front() != kTableLeafPage) return cells;
    const std::size_t count = std::min(short_at(page, 3), (page.size() - kLeafHeaderBytes) / 2);
    for (std::size_t i = 0; i < count; ++i) {
        std::string_view cell =
            page.substr(std::min(short_at(page, kLeafHeaderBytes + 2 * i), page.size()));
        const std::uint64_t row_bytes = take_varint(cell);
        const InodeNumber number(take_varint(cell));
        cells.emplace(number, cell.substr(0, std::min<std::uint64_t>(row_bytes, kCellPrefixBytes)));
    }
    return cells;
}

Result<PrivateCopy> PrivateCopy::create(const std::string& name, int source,
                                        const std::string& scratch) {
    constexpr std::size_t kPieceBytes = 256U << 10U;
    if (scratch.empty()) CFSGATE_TRY(check_fits_memory(name, source));
    PrivateCopy copy(name, CFSGATE_TRY(create_unnamed_file(name, scratch)));
    // Not copy_file_range(): shared blocks would make the source's next writes need new space.
    std::string piece(kPieceBytes, '\0');
    off_t offset = 0;
    while (const ssize_t count = ::pread(source, piece.data(), piece.size(), offset)) {
        if (count < 0) return fail_posix(errno, name);
        CFSGATE_TRY(copy.write(static_cast<std::uint64_t>(offset),
                               {piece.data(), static_cast<std::size_t>(count)}));
        offset += count;
    }
    return copy;
}

Status PrivateCopy::write(std::uint64_t offset, std::string_view bytes) {
    const auto put = [this](std::uint64_t at, std::string_view data) -> Status {
        const ssize_t count =
            ::pwrite(file_.get(), data.begin(), data.size(), static_cast<off_t>(at));
        if (std::cmp_equal(count, data.size())) return {};
        return fail_copy(count < 0 ? errno : ENOSPC, name_);
    };
    CFSGATE_TRY(put(offset, bytes));
    // SQLite refuses a database in memory whose header selects WAL mode.
    constexpr std::size_t kFormatVersionsAt = 18;
    const bool selects_wal = offset == 0 && bytes.size() > kFormatVersionsAt &&
                             bytes.substr(kFormatVersionsAt, 2) == "\2\2";
    return selects_wal ? put(kFormatVersionsAt, "\1\1") : Status();
}

Result<bool> PrivateCopy::apply(WalReader& wal,
                                const std::function<Status(std::uint64_t)>& before_write) {
    const std::uint64_t page_bytes = wal.page_bytes();
    const auto pages =
        CFSGATE_TRY(wal.next_commit([&](std::uint32_t number, std::string_view page) -> Status {
            const std::uint64_t offset = (number - 1) * page_bytes;
            CFSGATE_TRY(before_write(offset));
            return write(offset, page);
        }));
    if (pages && ::ftruncate(file_.get(), static_cast<off_t>(*pages * page_bytes)) != 0) {
        return fail_copy(errno, name_);
    }
    return pages.has_value();
}

Result<bool> PrivateCopy::advance(WalReader& wal) {
    return apply(wal, [](std::uint64_t) { return Status(); });
}

Result<std::optional<std::set<InodeNumber>>> PrivateCopy::advance_with_rows(WalReader& wal) {
    const ReadAt read = read_at_descriptor(file_.get(), "the private copy of " + name_);
    const std::size_t page_bytes = wal.page_bytes();
    std::set<std::uint64_t> offsets;
    std::set<std::pair<InodeNumber, std::string>> before;
    const auto note_cells = [&](std::uint64_t offset) -> Status {
        if (offsets.insert(offset).second)
            before.merge(leaf_cells(CFSGATE_TRY(read(offset, page_bytes))));
        return {};
    };
    if (!CFSGATE_TRY(apply(wal, note_cells))) return std::optional<std::set<InodeNumber>>();
    std::set<std::pair<InodeNumber, std::string>> after;
    for (const std::uint64_t offset : offsets)
        after.merge(leaf_cells(CFSGATE_TRY(read(offset, page_bytes))));
    std::vector<std::pair<InodeNumber, std::string>> changed;
    std::set_symmetric_difference(before.begin(), before.end(), after.begin(), after.end(),
                                  std::back_inserter(changed));
    std::set<InodeNumber> numbers;
    for (const auto& cell : changed) numbers.insert(cell.first);
    return std::optional(std::move(numbers));
}

Status PrivateCopy::read(const DatabaseReader& reader) const {
    struct stat info{};
    if (::fstat(file_.get(), &info) != 0) return fail_copy(errno, name_);
    const auto bytes = static_cast<std::size_t>(info.st_size);
    void* const memory =
        bytes == 0 ? nullptr : ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file_.get(), 0);
    if (memory == MAP_FAILED) return fail_copy(errno, name_);
    const auto unmap = [bytes](void* mapped) { ::munmap(mapped, bytes); };
    const std::unique_ptr<void, decltype(unmap)> mapping(memory, unmap);
    const auto database =
        CFSGATE_TRY(sqlite::open(":memory:", SQLITE_OPEN_READWRITE, "cannot open " + name_));
    // An empty file is an empty database, which the connection already has.
    if (mapping &&
        sqlite3_deserialize(database.get(), "main", static_cast<unsigned char*>(memory),
                            info.st_size, info.st_size, SQLITE_DESERIALIZE_READONLY) != SQLITE_OK) {
        return sqlite::fail_last(database.get(), name_);
    }
    return reader(database.get());
}

Result<std::vector<Entry>> PrivateCopy::rows(const std::set<InodeNumber>& numbers) const {
    std::vector<Entry> found;
    CFSGATE_TRY(read([&](sqlite3* database) -> Status {
        found = CFSGATE_TRY(read_tree_rows(database, name_, numbers));
        return {};
    }));
    return found;
}

Result<ConfigDb> PrivateCopy::tree() const {
    ConfigDb found;
    CFSGATE_TRY(read([&](sqlite3* database) -> Status {
        found = CFSGATE_TRY(read_tree_table(database, name_, RowNumbers::UpToHead));
        return {};
    }));
    return found;
}

Result<TreeHead> PrivateCopy::head() const {
    const auto found = CFSGATE_TRY(rows({kRootInode}));
    if (found.empty()) return TreeHead();
    const Inode& root = found.front().inode;
    return TreeHead{root.version, root.writer, root.mtime};
}

}  // namespace cfsgate::store
