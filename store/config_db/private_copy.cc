// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/private_copy.h"

#include <sys/sendfile.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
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

Result<PrivateCopy> PrivateCopy::create(const std::string& path, int source) {
    constexpr std::size_t kPieceBytes = 16U << 20U;
    UniqueFd file = CFSGATE_TRY(create_file(path));
    // Not copy_file_range(): shared blocks would make the source's next writes need new space.
    off_t offset = 0;
    while (const ssize_t count = ::sendfile(file.get(), source, &offset, kPieceBytes)) {
        if (count < 0) return fail_posix(errno, "cannot copy config.db to " + path);
    }
    return PrivateCopy(path, std::move(file));
}

Result<std::optional<std::set<InodeNumber>>> PrivateCopy::apply_next(WalReader& wal) {
    const ReadAt read = read_at_descriptor(file_.get(), path_);
    const std::size_t page_bytes = wal.page_bytes();
    std::set<std::uint64_t> offsets;
    std::set<std::pair<InodeNumber, std::string>> before;
    const auto write_page = [&](std::uint32_t number, std::string_view page) -> Status {
        const std::uint64_t offset = std::uint64_t{number - 1} * page_bytes;
        if (offsets.insert(offset).second)
            before.merge(leaf_cells(CFSGATE_TRY(read(offset, page_bytes))));
        const ssize_t count =
            ::pwrite(file_.get(), page.begin(), page.size(), static_cast<off_t>(offset));
        if (std::cmp_equal(count, page.size())) return {};
        return fail_posix(count < 0 ? errno : ENOSPC, "cannot write " + path_);
    };
    const auto pages = CFSGATE_TRY(wal.next_commit(write_page));
    if (!pages) return std::optional<std::set<InodeNumber>>();
    if (::ftruncate(file_.get(), static_cast<off_t>(*pages * page_bytes)) != 0) {
        return fail_posix(errno, "cannot resize " + path_);
    }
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

Result<std::vector<Entry>> PrivateCopy::rows(const std::set<InodeNumber>& numbers) const {
    std::vector<Entry> found;
    CFSGATE_TRY(read_database(path_, Wal::Ignore, [&](sqlite3* database) -> Status {
        found = CFSGATE_TRY(read_tree_rows(database, path_, numbers));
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
