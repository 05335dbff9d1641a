// SPDX-License-Identifier: Apache-2.0
// Packed: u32 size of the parts | the parts: as they are, or one frame of zstd
// Part:   u32 size | bytes
#include "replication/core/packing.h"

#include <zstd.h>

#include <cstdint>

#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

/// The fastest level that still finds what is alike in configurations.
constexpr int kLevel = 1;

/// Empty where compressing gains nothing.
std::string compressed(std::string_view bytes) {
    std::string frame(ZSTD_compressBound(bytes.size()), '\0');
    const std::size_t size =
        ZSTD_compress(frame.data(), frame.size(), bytes.data(), bytes.size(), kLevel);
    if (ZSTD_isError(size) != 0 || size >= bytes.size()) return {};
    frame.resize(size);
    return frame;
}

Result<std::string> decompressed(std::string_view frame, std::size_t size) {
    std::string bytes(size, '\0');
    const std::size_t found =
        ZSTD_decompress(bytes.data(), bytes.size(), frame.data(), frame.size());
    if (ZSTD_isError(found) != 0 || found != size) {
        return fail(Errno::BadMessage, "cannot decompress a packed message");
    }
    return bytes;
}

}  // namespace

std::string pack(const std::vector<std::string>& parts) {
    ByteWriter all;
    for (const std::string& part : parts) all.put_sized(part);
    ByteWriter out;
    out.put(static_cast<std::uint32_t>(all.bytes().size()));
    const std::string frame = compressed(all.bytes());
    out.put_bytes(frame.empty() ? all.bytes() : frame);
    return out.take();
}

Status unpack(std::string_view packed, const std::function<Status(std::string_view)>& sink) {
    ByteReader in(packed);
    const auto size = in.take<std::uint32_t>();
    if (in.failed()) return fail(Errno::BadMessage, "truncated packed message");
    if (size > kUnpackedBytesMax) return fail(Errno::BadMessage, "a packed message is too large");
    std::string bytes;
    std::string_view all = in.take_rest();
    if (all.size() != size) all = bytes = CFSGATE_TRY(decompressed(all, size));
    ByteReader parts(all);
    while (parts.remaining() > 0) {
        const std::string_view part = parts.take_bytes(parts.take<std::uint32_t>());
        if (parts.failed()) break;
        CFSGATE_TRY(sink(part));
    }
    return parts.finish("packed message");
}

}  // namespace cfsgate::replication
