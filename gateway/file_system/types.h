// SPDX-License-Identifier: Apache-2.0
// The questions of doors to the façade, and its answers: plain values.
#pragma once

#include <sys/stat.h>
#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/file_system/file_id.h"
#include "store/base/result.h"
#include "store/model/inode.h"
#include "store/model/origin.h"

namespace cfsgate::gateway {

struct Caller;

/// Finds a caller's supplementary groups, asked only where the answer matters.
class GroupSource {
public:
    virtual ~GroupSource() = default;
    virtual std::vector<gid_t> groups_of(const Caller& caller) const = 0;
};

/// The limits of an export. They hold for everybody who comes by it, root too.
struct Restriction {
    bool read_only = false;
    /// The private subtrees that are there: `priv/acme`, `nodes/n1/priv`. None: none of them.
    std::vector<std::string> private_paths;
};

/// The program or client that asks.
struct Caller {
    uid_t uid = 0;
    gid_t gid = 0;
    pid_t pid = 0;                             ///< 0: unknown
    const GroupSource* groups = nullptr;       ///< none: no supplementary groups
    const Restriction* restriction = nullptr;  ///< none: all that the rules allow
    store::Door door = store::Door::Command;
    std::string_view host = {};  ///< of a client of the network; borrowed like the groups
    /// When it found the numbers that it passes (reused_numbers.h). One that was reused since is a
    /// StaleHandle. None: just now.
    std::optional<Sequence> as_of = {};

    /// Every client on another host has the restriction of its export rule.
    bool is_local() const { return restriction == nullptr; }
};

/// A mount, as far as the daemon can tell them apart.
struct MountId {
    store::Door door = store::Door::Command;
    std::string host = {};

    static MountId of(const Caller& caller) { return {caller.door, std::string(caller.host)}; }
    friend bool operator==(const MountId&, const MountId&) = default;
};

enum class FileKind : std::uint8_t { Directory, File, Symlink };

/// The file type bits of st_mode.
constexpr mode_t type_bits(FileKind kind) {
    if (kind == FileKind::Directory) return S_IFDIR;
    return kind == FileKind::Symlink ? S_IFLNK : S_IFREG;
}

inline constexpr std::uint64_t kStatBlockBytes = 512;

struct Attributes {
    FileId id;
    FileKind kind = FileKind::File;
    std::uint32_t mode = 0;  ///< permission bits
    gid_t gid = 0;           ///< the owner is always root
    std::uint32_t nlink = 1;
    std::uint64_t size = 0;    ///< bytes
    std::uint64_t blocks = 0;  ///< of kStatBlockBytes
    std::uint32_t mtime = 0;   ///< seconds since 1970; also atime and ctime
    /// Stands in the nanoseconds of ctime. Of a file: its last change. Of a directory: also that of
    /// its names. Of a virtual entry: a checksum of its text.
    Version version;

    std::uint32_t ctime_nanoseconds() const {
        return static_cast<std::uint32_t>(version.value() % 1'000'000'000U);
    }
};

struct DirectoryEntry {
    FileId id;
    FileKind kind = FileKind::File;
    std::string_view name;                 ///< borrowed for the call
    std::uint64_t cookie = 0;              ///< where the listing goes on behind this entry
    std::optional<Attributes> attributes;  ///< with Listing::WithAttributes, "." and ".." excepted
};

/// The place of an entry in the tree.
struct EntryPlace {
    Attributes directory;
    std::string name;
};

enum class Listing : std::uint8_t { NamesOnly, WithAttributes };

struct FileSystemStatistics {
    std::uint32_t block_bytes = 0;
    std::uint64_t blocks = 0;
    std::uint64_t blocks_free = 0;
    std::uint64_t files = 0;
    std::uint64_t files_free = 0;
    std::uint32_t name_bytes_max = 0;
};

struct OpenMode {
    bool read = false;
    bool write = false;
    /// Also a file that was removed a moment ago: the caller has just looked its name up.
    bool even_removed = false;
    /// No fsync() comes when it is closed. So once the file has lost its temporary name, each write is flushed before it
    /// is answered.
    bool silent_close = false;
    /// A file of up to this size can be read as it is at this moment: OpenFile::as_opened().
    std::uint64_t keep_bytes_max = 0;
};

/// A change that is made, and not committed yet.
struct UncommittedChange {
    FileId file;
    Version version;  ///< that it gives the tree
    std::uint32_t bytes = 0;
};

/// Told of a change in its transaction, perhaps more than once: the last call counts. If the tree has that version
/// after a crash, the change was committed. Must not block.
using BeforeCommit = std::function<void(const UncommittedChange&)>;

class OpenFile;

/// The path by which a file was opened, for a write that follows it (open_file.h). Must not block.
struct OpenedPath {
    /// The file that has the path now.
    std::function<Result<FileId>()> find = {};
    /// Called before the first write to that file. May be empty.
    std::function<void(const OpenFile&)> followed = {};
};

struct WriteMode {
    bool truncate = false;    ///< cut the file behind the data
    bool append = false;      ///< at the file's end; the offset is ignored
    bool is_durable = false;  ///< answered as if fsync() had followed
    BeforeCommit before_commit = {};
    /// Asked when its turn has come, on this node; false refuses it: Interrupted. May be empty. Must not block.
    std::function<bool()> is_wanted = {};
    OpenedPath path = {};  ///< without one, the write never follows it
};

enum class ChmodPolicy : std::uint8_t {
    Strict,   ///< as the original: EPERM for what the path does not allow
    Lenient,  ///< always succeeds, without effect, counted
};

// --- Changes ---

/// Attributes right before and right after a change, from the tree that it met (RFC 1813, 2.6).
struct Around {
    std::optional<Attributes> before;
    std::optional<Attributes> after;
};

/// The effect of a change. Which fields are set depends on Report.
struct ChangeEffect {
    std::optional<Attributes> entry;  ///< made, changed or moved; none if it was removed
    Around directory;                 ///< that holds the name; of a file's change the file itself
    Around target;                    ///< of a rename: the directory where the entry is now
    std::uint32_t bytes = 0;          ///< written
    FileId id = {};                   ///< of the entry, also of a removed one
    Version version = {};             ///< that the change gave the tree; 0 if nothing happened
    Sequence sequence = {};           ///< of its journal record
    std::shared_ptr<OpenFile> file = {};  ///< of a create() that opens
};

/// Makes the note that is kept in the journal with a successful change; called in its transaction,
/// perhaps more than once (the last call counts). Must not block.
using MakeNote = std::function<std::string(const ChangeEffect&)>;

/// How much a door wants to know of its changes.
enum class Report : std::uint8_t {
    /// `id` and `version`, and of an entry that was made or changed its attributes. For a door that keeps
    /// files open: a removed file answers as long as it is open.
    Entry,
    /// Also the attributes around the change, which cost look-ups in its transaction. For a door that names
    /// everything by handles, which may outlive what they name: that is a StaleHandle.
    Around,
};

/// How long a door waits for the answer.
enum class Waits : std::uint8_t {
    Limited,   ///< FileSystemOptions::deadline, then TimedOut; the change may still happen
    Unlimited  ///< until the outcome is known: the door has a deadline of its own
};

/// A change that a door asks for: by whom, and what it wants to hear of it.
struct Order {
    Caller caller;
    MakeNote note = {};  ///< the door's own part; may be empty; only with Report::Around
    std::function<void(Result<ChangeEffect>)> done = {};
    Report report = Report::Around;
    Waits waits = Waits::Unlimited;
    BeforeCommit before_commit = {};  ///< only with Report::Entry
};

/// How create() treats a name that is there, and what it does with the file.
struct CreateMode {
    bool exclusive = false;                  ///< fail with Exists, rather than take the file
    std::optional<OpenMode> open = {};       ///< open the file: ChangeEffect::file
    std::optional<std::uint64_t> size = {};  ///< cut a file that was there to this size
    /// Asked just before a new file is created, after any wait; an error refuses it. Must not block.
    std::function<Status()> precondition = {};
};

struct NewAttributes {
    std::optional<std::uint32_t> mode;
    std::optional<uid_t> uid;
    std::optional<gid_t> gid;
    std::optional<std::uint64_t> size;
    std::optional<std::int64_t> mtime;  ///< seconds since 1970
    bool mtime_is_now = false;
    struct Guard {
        std::uint32_t seconds = 0;
        std::uint32_t nanoseconds = 0;
    };
    std::optional<Guard> guard;  ///< the ctime that the entry must have
};

/// A removed file as those see it who have it open.
struct RemovedFile {
    Attributes attributes;
    std::string content;
    std::string path = {};  ///< its last one; empty after a handover
    /// A state transfer has removed it, so its writers may have found it in an outdated tree.
    bool is_displaced = false;
    /// None if another node has removed it. Only this mount's handles can still write to it.
    std::optional<MountId> removed_through = {};
};

/// Keeps removed files while they are open, so that another process can go on with them. Must not block.
class RemovedFileKeeper {
public:
    virtual ~RemovedFileKeeper() = default;
    /// Anew after each change.
    virtual void keep(const RemovedFile& file) = 0;
    virtual void drop(FileId id) = 0;
};

struct ReadResult {
    std::string data;
    bool end = false;  ///< nothing follows
    Attributes attributes;
};

}  // namespace cfsgate::gateway
