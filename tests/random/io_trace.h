// SPDX-License-Identifier: Apache-2.0
// The state that the intercepted I/O calls (io_calls.cc) share across all processes of a sequence:
// the armed fault, and a trace of every change and flush below the simulated disk's directory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/random/fault.h"

namespace cfsgate::sequences {

struct IoEvent {
    enum class Type : std::uint8_t {
        NewFile,       ///< `inode`, without a name yet
        NewDirectory,  ///< the same
        Link,          ///< `name` in `directory` now refers to `inode`
        Unlink,        ///< `name` in `directory`
        Rename,        ///< `name` in `directory` to `data` in `new_directory`
        Write,         ///< `data` at `offset` of `inode`
        Resize,        ///< `inode` to `offset` bytes
        Flush,         ///< of `inode`, a file or a directory
        FailedFlush,   ///< the kernel marks the pages clean without having written them
    };

    Type type = Type::Flush;
    std::uint64_t inode = 0;
    std::uint64_t directory = 0;
    std::uint64_t new_directory = 0;
    std::uint64_t offset = 0;
    std::string_view name = {};
    std::string_view data = {};
};

/// What a call does, which decides the faults that it can suffer.
enum class IoAccess : std::uint8_t { Read, Release, Allocate };

/// One per process at a time; forked children inherit it. Faults strike only children.
class IoTrace {
public:
    /// `disk`: the traced directory. `removed`: receives a hard link, named by inode number, to each
    /// file that loses a name. `boot_id`: the file that is read in place of the kernel's boot ID.
    IoTrace(std::string disk, std::string removed, std::string boot_id);
    ~IoTrace();
    IoTrace(const IoTrace&) = delete;
    IoTrace& operator=(const IoTrace&) = delete;

    /// Null unless a trace exists.
    static IoTrace* active();

    /// Held across each traced call and its event, so a process that is killed under it leaves a
    /// complete trace. Recursive, and released if its holder dies.
    void lock();
    void unlock();

    void arm(Fault fault);
    /// Returns the call that the fault struck first, such as "fdatasync journal.1".
    std::optional<std::string> disarm();
    /// Counts a call. Returns the errno with which it must fail, or 0; does not return from a kill.
    int admit(std::string_view call, std::string_view path, IoAccess access);

    void record(const IoEvent& event);
    /// The views are valid until clear().
    std::vector<IoEvent> events() const;
    void clear();

    bool covers(std::string_view path) const { return path.starts_with(disk_); }
    const std::string& disk() const { return disk_; }
    const std::string& removed() const { return removed_; }
    const std::string& boot_id() const { return boot_id_; }

private:
    struct Shared;

    std::string disk_;
    std::string removed_;
    std::string boot_id_;
    int owner_;
    Shared* shared_;
};

}  // namespace cfsgate::sequences
