// SPDX-License-Identifier: Apache-2.0
// One client's session: the version, the fids and the requests under way. It has no socket and no thread, so
// tests and the fuzzer drive it as the server does.
//
// A request that only reads is answered at once. A change runs elsewhere, and its outcome comes back as a
// letter, so that nobody waits for the disk or for quorum but the program that asked. What a request does to the
// fids is done with its answer: a request that was flushed has done nothing to them.
//
// A truncation that begins a file anew waits for the write that follows it, and both become one change: others
// see the old content or the new. The kernel's client sends open(O_TRUNC) as Tlopen and Tsetattr(size 0) on the
// same fid. Opened::cut marks a file for which that has come and nothing else. The truncation is performed alone
// when the file is read, synced or clunked, and after a few seconds. While it is under way other requests for the fid
// wait in Opened::waiting, since a write that overtakes it would be lost.
//
// Others must lose nothing by the delay. A write by another fid of the session has the truncation performed first, or
// takes its place if it begins the file anew itself. Who writes by another way does not know of it: Opened::old_content
// tells that, and a truncation alone then leaves the file as it is.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/file_system/lock_table.h"
#include "gateway/net/served_as.h"
#include "gateway/net/stream_loop.h"
#include "gateway/p9/message.h"

namespace cfsgate::gateway::p9 {

class Session;

/// Changes the session, if it must, and answers. Runs on the sessions' thread.
using Finish = std::function<Reply(Session&)>;
/// Brings the end of a work to its session, once, from any thread. Null: the session has ended.
using Courier = std::function<void(std::function<void(Session*)>)>;

/// The server as its sessions see it. Called on their thread.
class SessionHost {
public:
    virtual ~SessionHost() = default;
    virtual FileSystem& files() = 0;
    /// Whether more may be begun.
    virtual bool has_room() const = 0;
    /// Counts a work until its courier has come.
    virtual Courier begin_work(std::uint64_t session, std::size_t bytes) = 0;
    /// Runs it on a thread that may wait for the disk.
    virtual void run_change(std::function<void()> change) = 0;
    /// Calls back with the user's groups, on any thread, or with null where they are not known.
    virtual void find_groups(uid_t uid, std::function<void(GroupsPtr)> found) = 0;
    virtual Judgement judge(const Session& session, const AnyPeer& peer, const Claim& claim) = 0;
    virtual void on_malformed() = 0;
};

/// The end of a work. If nobody gives it, since an exception came in between, it is EIO. Threads: any.
class Outcome {
public:
    Outcome(Courier courier, std::uint64_t work) : courier_(std::move(courier)), work_(work) {}
    ~Outcome();
    Outcome(const Outcome&) = delete;
    Outcome& operator=(const Outcome&) = delete;

    void give(Finish finish);
    void give(Reply reply);
    /// An answer without content, or the error.
    void give(const Status& status);
    /// To be called before give(), if the work performs a truncation that was held. If that fails, it is held again:
    /// else the next write would leave the old content's rest behind it.
    void note_truncated() { truncated_ = true; }

private:
    Courier courier_;
    std::uint64_t work_;
    std::atomic<bool> given_{false};
    std::atomic<bool> truncated_{false};
};
using OutcomePtr = std::shared_ptr<Outcome>;

/// As whom a fid is served. Renewed, as the user's groups may change.
struct User {
    Claim claim;
    ServedAsPtr as;
};

/// A request that waits, with a body of its own.
struct HeldRequest {
    MessageType type;
    std::uint16_t tag;
    std::string body;
    std::size_t bytes = 0;          ///< with its answer, as all that wait are answered at once
    bool needs_truncation = false;  ///< it is refused if that fails
};

/// Tells whether a file was written since. A new time gives it a new version too, so the content is compared.
struct ContentMark {
    Version version;
    std::size_t hash = 0;
};

/// The last read that Linux continues within the same call, and the empty reads that have followed it.
struct ShortRead {
    std::uint64_t end = 0;
    std::uint32_t next_count = 0;  ///< of the first empty read
    unsigned repeats = 0;          ///< empty reads with that count
};

/// The state of an open fid, beside its place.
struct Opened {
    std::shared_ptr<OpenFile> file;  ///< none: a directory
    bool append = false;
    bool changed = false;              ///< there is something for the clunk to make durable
    bool used = false;                 ///< read or changed through this fid
    std::optional<SteadyTime> cut;     ///< since when a truncation waits for a write
    ContentMark old_content;           ///< that it takes away
    bool truncating = false;           ///< it is under way
    bool closed = false;               ///< no fid has it any more
    std::vector<HeldRequest> waiting;  ///< for the end of that
    std::set<LockOwner> lock_owners;   ///< who has locked through this fid
    ShortRead short_read;
};
using OpenedPtr = std::shared_ptr<Opened>;

struct Fid {
    std::shared_ptr<User> user;
    FileId id;
    OpenedPtr opened = {};  ///< none: it only names a place
    /// The file that the last open of its name has reached; not `id` if that has lost the name.
    std::optional<FileId> successor = {};
    std::uint32_t source = UINT32_MAX;  ///< the number of the fid from which it was walked
    std::string path = {};              ///< as the client knows it: "/a/b", or empty for the root
    Sequence as_of = {};                ///< when its numbers were last checked

    Caller caller() const { return user->as->caller(as_of); }
};

/// The truncations that a session holds or performs.
class Truncations {
public:
    /// Has it wait for the write that follows.
    void hold(const OpenedPtr& opened, SteadyTime now);
    /// True: one waited, and whoever asks performs it.
    bool take(Opened& opened);
    void begin(const OpenedPtr& opened);
    void end(const OpenedPtr& opened);

    std::vector<OpenedPtr> held() const { return held_; }
    /// Null: none of this file is under way.
    OpenedPtr begun(FileId id) const;
    /// Whether one of this file is not performed yet: the client takes it for empty.
    bool has(FileId id) const;

private:
    std::vector<OpenedPtr> held_;   ///< with Opened::cut
    std::vector<OpenedPtr> begun_;  ///< with Opened::truncating
};

class Session {
public:
    struct Client {
        std::uint64_t id = 0;
        AnyPeer peer;
        std::string host;  ///< its address; empty on this host's own socket
    };

    /// Borrows the host and the queue, which takes the answers.
    Session(SessionHost& host, Client client, ByteQueue& out);
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;

    void serve(const Message& message);
    /// To be called about once a second.
    void tick(SteadyTime now);
    /// Asks for the groups of the session's users anew.
    void renew_users();
    /// Ends what has begun: the client sees no answer any more.
    void end();

    /// The largest message that may come; small until somebody has attached.
    std::uint32_t message_bytes_max() const;
    bool is_attached() const { return !users_.empty(); }
    std::size_t memory() const;
    std::size_t works() const { return works_.size(); }
    std::size_t work_bytes() const { return work_bytes_; }
    const Client& client() const { return client_; }

    // --- For the operations ---

    SessionHost& host() { return host_; }
    FileSystem& files() { return host_.files(); }
    /// Null: there is none of this number. A fid whose inode number was reused loses it here.
    Fid* find(std::uint32_t number);
    /// The number must be free. False: the session has as many as it may.
    bool add(std::uint32_t number, Fid fid);
    std::optional<Fid> remove(std::uint32_t number);
    /// `created`: what a creation adds to the fid's path.
    void open(Fid& fid, OpenedPtr opened, std::string_view created = {});
    /// The entry that has the fid's path now: Linux never looks up a name that is in use again. If there
    /// is none, a removed entry answers for itself, and a moved one is treated as missing.
    FileId named(const Fid& fid);
    /// The client has renamed an entry, and keeps its fids under the new path.
    Reply follow_rename(const std::string& path, const std::string& new_path);
    /// Has `start` run, on a thread that may wait, to give the request's outcome later. `truncates`: the file
    /// whose other requests wait meanwhile. `zeros`: bytes that the change writes beside those of the request.
    std::optional<Reply> change(const Message& request,
                                std::function<void(const OutcomePtr&)> start,
                                OpenedPtr truncates = {}, std::size_t zeros = 0);
    /// The same for what needs no such thread; `start` runs at once.
    std::optional<Reply> later(const Message& request,
                               const std::function<void(const OutcomePtr&)>& start);
    /// Has a new truncation wait for the write that follows it.
    void hold_cut(const OpenedPtr& opened);
    Truncations& truncations() { return truncations_; }
    /// Performs a truncation that waits, without a write.
    void publish_cut(const OpenedPtr& opened);
    Reply agree_on_version(std::uint32_t size, std::string_view version);
    void flush(std::uint16_t tag);
    std::optional<Reply> attach(const Message& request, std::uint32_t fid, const Claim& claim);
    /// Names this session in the lock table.
    const std::string& lock_client() const { return lock_client_; }
    /// The clunk of this fid releases the owner's locks.
    void add_lock_owner(Opened& opened, const LockOwner& owner);
    /// The owner has unlocked the whole file.
    void forget_lock_owner(Opened& opened, const LockOwner& owner);
    /// A lock that a request waits for.
    void note_lock_wait(std::uint16_t tag, const LockRequest& wanted, LockTable::WaitId wait);

private:
    /// A request, or what the session does by itself, until its end is known.
    struct Work {
        MessageType type;
        std::optional<std::uint16_t> tag;  ///< none: nobody waits for an answer
        std::size_t bytes = 0;
        OpenedPtr truncates;
    };
    struct LockWait {
        LockRequest wanted;
        LockTable::WaitId wait;
        SteadyTime since;
    };

    /// An attach that waits for the user's groups.
    struct AttachWait {
        std::uint32_t fid = 0;
        Claim claim;
        SteadyTime since;
        std::weak_ptr<Outcome> outcome;

        /// Goes on without groups after too long. True: it is over.
        bool end_if_late(SteadyTime now) const;
    };

    bool hold_back(const Message& message);
    OpenedPtr truncation_before(const Message& message, const Fid& fid);
    OutcomePtr begin(Work work);
    void finish(std::uint64_t work, const Finish& finish, bool truncated);
    void end_truncation(const OpenedPtr& opened, bool is_done);
    friend class Outcome;
    ServedAsPtr admit(Claim claim, const GroupsPtr& groups);
    Reply attach_as(std::uint32_t fid, const Claim& claim, const GroupsPtr& groups);

    SessionHost& host_;
    const Client client_;
    ByteQueue& out_;
    const std::string lock_client_;
    std::uint32_t size_max_ = 0;  ///< of messages; 0: no version is agreed on
    SteadyTime now_ = std::chrono::steady_clock::now();  ///< that of the last tick
    std::unordered_map<std::uint32_t, Fid> fids_;
    std::size_t fid_bytes_ = 0;
    std::vector<std::shared_ptr<User>> users_;
    Truncations truncations_;
    std::unordered_map<std::uint64_t, Work> works_;
    std::unordered_map<std::uint16_t, std::uint64_t> tags_;   ///< of requests that are not answered
    std::unordered_map<std::uint16_t, OpenedPtr> held_back_;  ///< of requests in Opened::waiting
    std::unordered_map<std::uint16_t, LockWait> lock_waits_;
    std::vector<AttachWait> attach_waits_;
    std::uint64_t next_work_ = 1;
    std::size_t work_bytes_ = 0;
};

/// Performs a request; nothing: it is answered later.
std::optional<Reply> perform_request(Session& session, const Message& request);

}  // namespace cfsgate::gateway::p9
