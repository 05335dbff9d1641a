// SPDX-License-Identifier: Apache-2.0
// The file `saves.SEQUENCE`: the condensed history after that journal record.
// docs/internals/history.md specifies the format.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/history/saves/save.h"

namespace cfsgate::store {

inline constexpr std::uint32_t kSavesFormat = 1;

struct SavesHeader {
    std::uint64_t store_id = 0;
    HistoryPoint start;        ///< the state before the first save
    HistoryPoint end;          ///< the state after the last record that was condensed
    std::int64_t created = 0;  ///< by this node's clock, in seconds since 1970
    std::int64_t written = 0;  ///< the same, for the last addition
};

/// The bytes of a file. Every file entry must have its content, unless it is purged.
Result<std::string> encode_saves(const SavesHeader& header, const IgnoredPaths& ignored,
                                 const std::vector<Save>& saves);

/// What can relate a save to those of other paths. It is far cheaper to decode than the save.
struct SaveLinks {
    SaveKind kind = SaveKind::Whole;
    NodeId node = {};
    Version version = {};
    bool removes = false;                         ///< its path has no entry afterwards
    std::optional<std::uint64_t> operation = {};  ///< of its mark
    SaveHints hints = {};
};

/// Selects saves. Contents are compressed in blocks by path, so a narrow selection is cheap.
struct SaveFilter {
    /// Null accepts all. A Jump has the empty path.
    std::function<bool(const std::string& path)> path = {};
    /// Sees each remaining save in order, without content. Null accepts all.
    std::function<bool(const Save& save)> save = {};
    bool with_content = true;
    /// Admits saves that `path` has rejected. Null admits none.
    std::function<bool(const SaveLinks& links)> linked = {};

    bool accepts(const Save& one) const;
};

/// Errors of all methods: Corrupt, NotSupported for a later format, and system errors.
class SavesFile {
public:
    /// Reads only the header.
    static Result<SavesFile> open(const std::string& path);

    const SavesHeader& header() const { return header_; }
    std::uint64_t stored_bytes() const { return frames_.back().offset + frames_.back().stored; }
    std::uint64_t uncompressed_bytes() const;

    Result<IgnoredPaths> ignored() const;
    /// Oldest first. With the default filter this verifies the whole file.
    Result<std::vector<Save>> read(const SaveFilter& filter = {}) const;

private:
    struct Frame {
        std::uint64_t offset = 0;
        std::uint32_t stored = 0;
        std::uint32_t uncompressed = 0;
    };
    SavesFile() = default;
    Result<std::string> bytes_at(std::uint64_t offset, std::size_t count) const;
    Result<std::string> frame(std::size_t index) const;
    tl::unexpected<Error> corrupt(std::string_view what) const;

    std::string path_;
    UniqueFd fd_;
    SavesHeader header_;
    std::vector<Frame> frames_;
};

}  // namespace cfsgate::store
