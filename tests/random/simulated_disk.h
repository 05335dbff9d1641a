// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "tests/random/disk_model.h"
#include "tests/random/io_trace.h"

namespace cfsgate::sequences {

/// Reads a directory recursively.
DiskImage read_image(const std::string& directory);
/// The size and checksum of a file.
std::string fingerprint_of(const std::string& path);
/// Empty if the file cannot be read.
std::string read_whole_file(const std::string& path);
/// Creates the file or overwrites it in place, as cp does.
void write_whole_file(const std::string& path, const std::string& content);

/// A real directory that can lose unflushed writes, and whose I/O calls can fail.
class SimulatedDisk {
public:
    /// Creates the disk as `root`/disk, with its bookkeeping next to it.
    explicit SimulatedDisk(const std::string& root);

    const std::string& path() const { return trace_.disk(); }
    IoTrace& trace() { return trace_; }

    /// Makes everything durable, as sync(1) does.
    void sync();
    /// Loses unflushed writes and changes the boot ID. Files keep their inode numbers. No process
    /// may be using the disk. Throws Broken if the trace does not explain the files.
    void cut_power(std::uint64_t seed);
    std::size_t boots() const { return boots_; }

private:
    void boot();
    /// Updates the inode numbers of directories in `wanted`.
    void restore(const DiskImage& present, DiskImage& wanted) const;

    IoTrace trace_;
    DiskImage base_;  ///< the files when the trace began
    std::size_t boots_ = 0;
};

}  // namespace cfsgate::sequences
