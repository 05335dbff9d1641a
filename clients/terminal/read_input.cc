// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/read_input.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "store/base/files.h"
#include "store/base/unique_fd.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

Result<std::string> read_to_end(int fd, const std::string& name) {
    std::string content;
    std::array<char, 65536> piece{};
    while (content.size() <= limits::kFileBytesMax) {
        const ssize_t count = ::read(fd, piece.data(), piece.size());
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return fail_posix(errno, name);
        if (count == 0) return content;
        content.append(piece.data(), static_cast<std::size_t>(count));
    }
    return fail(Errno::FileTooBig, name + ": file too large; the limit is " +
                                       std::to_string(limits::kFileBytesMax) + " bytes");
}

}  // namespace

Result<std::string> read_input(const std::string& name) {
    if (name == "-") return read_to_end(STDIN_FILENO, "stdin");
    const UniqueFd file(::open(name.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.valid()) return fail_posix(errno, name);
    return read_to_end(file.get(), name);
}

Result<std::string> read_pem_file(const std::string& path) {
    constexpr std::size_t kPemBytesMax = 1UL << 20;
    std::string content = CFSGATE_TRY(read_small_file(path, kPemBytesMax + 1));
    if (content.size() <= kPemBytesMax) return content;
    return fail(
        Errno::FileTooBig,
        "cannot read " + path + ": it is too large for a PEM key or certificate; check the path");
}

}  // namespace cfsgate::clients
