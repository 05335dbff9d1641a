// SPDX-License-Identifier: Apache-2.0
// A write-ahead log of SQLite, as the shadow reads it. The input is also tried with corrected
// checksums, which a fuzzer cannot find by itself.
#include "store/config_db/wal.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "store/config_db/private_copy.h"
#include "tests/fuzz/expect.h"

namespace {

using cfsgate::Result;
using cfsgate::Status;
using cfsgate::fuzz::expect;
using cfsgate::store::big_endian_at;
using cfsgate::store::WalReader;

constexpr std::size_t kPageBytes = 512;
constexpr std::size_t kHeaderBytes = 32;
constexpr std::size_t kFrameBytes = 24 + kPageBytes;

void put_big_endian(std::string& bytes, std::size_t offset, std::uint32_t value) {
    for (std::size_t i = 0; i < 4; ++i)
        bytes[offset + i] = static_cast<char>(value >> (24 - 8 * i));
}

/// Makes the header and every whole frame valid. Returns the number of commits.
std::size_t make_valid(std::string& wal) {
    std::uint32_t first = 0;
    std::uint32_t second = 0;
    const auto add = [&](std::size_t begin, std::size_t end) {
        for (std::size_t at = begin; at < end; at += 8) {
            first += big_endian_at(wal, at) + second;
            second += big_endian_at(wal, at + 4) + first;
        }
    };
    const auto put_sums = [&](std::size_t at) {
        put_big_endian(wal, at, first);
        put_big_endian(wal, at + 4, second);
    };
    put_big_endian(wal, 0, 0x377f0683);
    put_big_endian(wal, 8, kPageBytes);
    add(0, 24);
    put_sums(24);
    std::size_t commits = 0;
    for (std::size_t at = kHeaderBytes; at + kFrameBytes <= wal.size(); at += kFrameBytes) {
        if (big_endian_at(wal, at) == 0) put_big_endian(wal, at, 1);
        wal.replace(at + 8, 8, wal.substr(16, 8));
        add(at, at + 8);
        add(at + 24, at + kFrameBytes);
        put_sums(at + 16);
        if (big_endian_at(wal, at + 4) != 0) ++commits;
    }
    return commits;
}

std::size_t count_commits(const std::string& wal) {
    auto reader =
        WalReader::open([&wal](std::uint64_t offset, std::size_t count) -> Result<std::string> {
            return offset + count > wal.size() ? std::string() : wal.substr(offset, count);
        }).value();
    if (!reader) return 0;
    std::uint64_t pages = 0;
    const auto sink = [&](std::uint32_t number, std::string_view page) -> Status {
        expect(number > 0 && page.size() == reader->page_bytes(), "a page is whole");
        expect(cfsgate::store::leaf_cells(page).size() <= page.size(), "cells lie in their page");
        ++pages;
        return {};
    };
    std::size_t commits = 0;
    while (reader->next_commit(sink).value()) ++commits;
    expect(pages == reader->frames(), "only committed pages are handed over");
    expect(reader->is_last_frame_intact().value() == (commits > 0), "the last frame is intact");
    return commits;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::string wal(data, data + size);
    count_commits(wal);
    if (wal.size() < kHeaderBytes) return 0;
    const std::size_t commits = make_valid(wal);
    expect(count_commits(wal) == commits, "every valid commit is read");
    if (commits > 0) {
        wal[kHeaderBytes + kFrameBytes - 1] ^= 1;
        expect(count_commits(wal) == 0, "nothing is read after a corrupt frame");
    }
    return 0;
}
