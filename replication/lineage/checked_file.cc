// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/checked_file.h"

#include <unistd.h>

#include <cerrno>

#include "store/base/bytes.h"
#include "store/base/crc32c.h"
#include "store/base/files.h"
#include "store/files/file_io.h"

namespace cfsgate::replication {

Status write_checked_file(const std::string& path, std::string_view title, std::string_view body,
                          Flush flush) {
    ByteWriter out;
    out.put_bytes(title);
    out.put_bytes(body);
    out.put(Crc32c::of(out.bytes()));
    return write_file_atomically(path, out.bytes(), 0600, flush);
}

Result<std::string> read_checked_file(const std::string& path, std::string_view title) {
    constexpr std::size_t kCrcBytes = 4;
    const std::string bytes = CFSGATE_TRY(read_small_file(path, store::file_bytes(path) + 1));
    if (bytes.starts_with(title) && bytes.size() >= title.size() + kCrcBytes) {
        ByteReader in(bytes);
        const std::string_view checked = in.take_bytes(bytes.size() - kCrcBytes);
        if (in.take<std::uint32_t>() == Crc32c::of(checked))
            return std::string(checked.substr(title.size()));
    }
    return fail(Errno::Corrupt, path + ": corrupt, or written by a newer release");
}

Status remove_file(const std::string& directory, const std::string& name, Flush flush) {
    const std::string path = directory + "/" + name;
    if (::unlink(path.c_str()) == 0)
        return flush == Flush::Yes ? store::sync_directory(directory) : Status();
    return errno == ENOENT ? Status() : fail_posix(errno, "cannot remove " + path);
}

}  // namespace cfsgate::replication
