// SPDX-License-Identifier: Apache-2.0
#include "gateway/p9/session.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "gateway/p9/truncation.h"
#include "store/base/contain.h"

namespace cfsgate::gateway::p9 {
namespace {

/// No entry has the highest ID, so every use of it fails as for a deleted entry.
constexpr FileId kNoEntry{UINT64_MAX};
constexpr std::uint32_t kMessageBytesMax = 1U << 20;
/// The kernel's client wants as much at least.
constexpr std::uint32_t kMessageBytesMin = 4096;
/// As many as a client needs that keeps every entry of the tree.
constexpr std::size_t kFidsMax = 1U << 19;
/// All users of a mount share its session.
constexpr std::size_t kFidsKeptForRoot = 65536;
constexpr std::size_t kUsersMax = 16384;
/// The memory that each takes, about.
constexpr std::size_t kFidBytes = 128;
constexpr std::size_t kOpenedBytes = 512;
constexpr std::size_t kLockOwnerBytes = 192;
constexpr std::size_t kUserBytes = 1024;
constexpr std::chrono::seconds kCutWaits{5};
/// Then a program that waits for a lock can be interrupted, and asks again.
constexpr std::chrono::seconds kLockWaits{5};

std::size_t memory_of(const LockOwner& owner) { return kLockOwnerBytes + owner.bytes.size(); }

std::size_t memory_of(const OpenedPtr& opened) {
    if (!opened) return 0;
    // The texts of virtual files are shared, and count against their user's quota.
    std::size_t bytes = kOpenedBytes;
    for (const LockOwner& owner : opened->lock_owners) bytes += memory_of(owner);
    return bytes;
}

/// All that name a fid begin with it.
bool may_name_fid(MessageType type) {
    return type != MessageType::Tversion && type != MessageType::Tauth &&
           type != MessageType::Tattach && type != MessageType::Tflush;
}

/// The change of a request to the file of its fid, as far as a held truncation must know of it.
enum class Changed : std::uint8_t { Nothing, Content, Time };

Changed changed_by(const Message& message) {
    if (message.type == MessageType::Twrite) return Changed::Content;
    if (message.type != MessageType::Tsetattr) return Changed::Nothing;
    ByteReader in(message.body);
    in.take<std::uint32_t>();
    const auto valid = in.take<std::uint32_t>();
    in.take_bytes(12);
    const auto size = in.take<std::uint64_t>();
    // Truncations to nothing may come in any order.
    if ((valid & kSetSize) != 0) return size == 0 ? Changed::Nothing : Changed::Content;
    return (valid & kSetMtime) != 0 ? Changed::Time : Changed::Nothing;
}

/// The size of the answer to a Tread, at most.
std::size_t read_bytes(const Message& message, std::uint32_t size_max) {
    if (message.type != MessageType::Tread) return 0;
    ByteReader in(message.body);
    in.take_bytes(4 + 8);
    return std::min(in.take<std::uint32_t>(), size_max);
}

/// Root's own and the kernel's client need none.
bool needs_groups(const AnyPeer& peer, const Claim& claim) {
    if (!claim.given || claim.uid != 0) return claim.given;
    const auto* const local = std::get_if<LocalPeer>(&peer);
    return local != nullptr && !local->reserved_port;
}

}  // namespace

// --- Outcomes ---

Outcome::~Outcome() {
    contain("handling a 9P request", [this] { give(refusal(EIO)); });
}

void Outcome::give(Finish finish) {
    if (given_.exchange(true)) return;
    courier_([work = work_, finish = std::move(finish),
              truncated = truncated_.load()](Session* session) {
        if (session != nullptr) session->finish(work, finish, truncated);
    });
}

void Outcome::give(Reply reply) {
    give([reply = std::move(reply)](Session&) { return reply; });
}

void Outcome::give(const Status& status) { give(status ? Reply() : refusal(status.error())); }

// --- Truncations ---

void Truncations::hold(const OpenedPtr& opened, SteadyTime now) {
    opened->cut = now;
    held_.push_back(opened);
}

bool Truncations::take(Opened& opened) {
    if (!opened.cut) return false;
    opened.cut.reset();
    opened.changed = true;
    std::erase_if(held_, [&](const OpenedPtr& one) { return one.get() == &opened; });
    return true;
}

void Truncations::begin(const OpenedPtr& opened) {
    opened->truncating = true;
    begun_.push_back(opened);
}

void Truncations::end(const OpenedPtr& opened) {
    opened->truncating = false;
    std::erase(begun_, opened);
}

OpenedPtr Truncations::begun(FileId id) const {
    for (const OpenedPtr& opened : begun_) {
        if (opened->file->id() == id) return opened;
    }
    return nullptr;
}

bool Truncations::has(FileId id) const {
    return begun(id) || std::any_of(held_.begin(), held_.end(), [id](const OpenedPtr& opened) {
               return opened->file->id() == id;
           });
}

// --- Life ---

Session::Session(SessionHost& host, Client client, ByteQueue& out)
    : host_(host),
      client_(std::move(client)),
      out_(out),
      lock_client_("9p " + std::to_string(client_.id)) {}

void Session::end() {
    for (const auto& [number, fid] : fids_) {
        if (fid.opened) fid.opened->closed = true;
    }
    for (const OpenedPtr& opened : truncations_.held()) publish_cut(opened);
    while (!held_back_.empty()) flush(held_back_.begin()->first);
    while (!tags_.empty()) flush(tags_.begin()->first);
    files().locks().release_client(lock_client_);
    fids_.clear();
    fid_bytes_ = 0;
    users_.clear();
}

std::uint32_t Session::message_bytes_max() const {
    // Else many connections of nobody's could take the memory of all, and the largest is closed then: a mount.
    return size_max_ == 0 || !is_attached() ? kMessageBytesMin : size_max_;
}

std::size_t Session::memory() const { return fid_bytes_ + users_.size() * kUserBytes; }

Reply Session::agree_on_version(std::uint32_t size, std::string_view version) {
    end();  // a client that begins anew has forgotten everything
    const bool known = version == kVersion && size >= kMessageBytesMin;
    size_max_ = known ? std::min(size, kMessageBytesMax) : 0;
    ByteWriter out;
    out.put(known ? size_max_ : size);
    put_text(out, known ? kVersion : "unknown");
    return {out.take(), {}, 0};
}

// --- Requests ---

void Session::serve(const Message& message) {
    if (tags_.contains(message.tag) || held_back_.contains(message.tag)) {
        return append_reply(out_, message.type, message.tag, refusal(EPROTO));
    }
    if (hold_back(message)) return;
    auto reply = contain("handling a 9P request", [&]() -> Result<std::optional<Reply>> {
        return perform_request(*this, message);
    });
    if (!reply) return append_reply(out_, message.type, message.tag, refusal(EIO));
    if (*reply) append_reply(out_, message.type, message.tag, std::move(**reply));
}

/// Whether the request waits for the end of a truncation.
bool Session::hold_back(const Message& message) {
    if (!may_name_fid(message.type)) return false;
    const Fid* fid = find(ByteReader(message.body).take<std::uint32_t>());
    if (fid == nullptr) return false;
    const bool is_own = fid->opened && fid->opened->truncating;
    const OpenedPtr first = is_own ? fid->opened : truncation_before(message, *fid);
    if (!first) return false;
    const std::size_t bytes = message.body.size() + read_bytes(message, message_bytes_max());
    first->waiting.push_back(
        {message.type, message.tag, std::string(message.body), bytes, !is_own});
    held_back_[message.tag] = first;
    work_bytes_ += bytes;
    return true;
}

/// The truncation of the same file that a change has to follow; one that was held is begun. Null: there is none.
OpenedPtr Session::truncation_before(const Message& message, const Fid& fid) {
    if (!truncations_.has(fid.id)) return nullptr;
    const Changed changed = changed_by(message);
    if (changed == Changed::Nothing) return nullptr;
    if (OpenedPtr begun = truncations_.begun(fid.id)) return begun;
    const bool begins_anew = changed == Changed::Content && fid.opened && fid.opened->cut;
    for (const OpenedPtr& opened : truncations_.held()) {
        if (opened->file->id() != fid.id || (begins_anew && opened == fid.opened)) continue;
        if (!begins_anew) {
            publish_cut(opened);
            return opened;
        }
        truncations_.take(*opened);  // the change truncates as well
    }
    return nullptr;
}

OutcomePtr Session::begin(Work work) {
    Courier courier = host_.begin_work(client_.id, work.bytes);
    const std::uint64_t number = next_work_++;
    if (work.tag) tags_[*work.tag] = number;
    if (work.truncates) truncations_.begin(work.truncates);
    work_bytes_ += work.bytes;
    works_.emplace(number, std::move(work));
    return std::make_shared<Outcome>(std::move(courier), number);
}

std::optional<Reply> Session::change(const Message& request,
                                     std::function<void(const OutcomePtr&)> start,
                                     OpenedPtr truncates, std::size_t zeros) {
    // A close cannot be refused: its fid is gone, and what was written must become durable.
    if (!host_.has_room() && request.type != MessageType::Tclunk) {
        if (truncates) truncations_.hold(truncates, now_);
        return refusal(EBUSY);  // which says that nothing has happened
    }
    const OutcomePtr outcome =
        begin({request.type, request.tag, request.body.size() + zeros, std::move(truncates)});
    host_.run_change([outcome, start = std::move(start)] { start(outcome); });
    return {};
}

std::optional<Reply> Session::later(const Message& request,
                                    const std::function<void(const OutcomePtr&)>& start) {
    if (!host_.has_room()) return refusal(EBUSY);
    start(begin({request.type, request.tag, request.body.size(), {}}));
    return {};
}

void Session::finish(std::uint64_t number, const Finish& finish, bool truncated) {
    const auto found = works_.find(number);
    if (found == works_.end()) return;
    const Work work = std::move(found->second);
    works_.erase(found);
    work_bytes_ -= work.bytes;
    if (work.tag) {
        tags_.erase(*work.tag);
        lock_waits_.erase(*work.tag);
        append_reply(out_, work.type, *work.tag, finish(*this));
    }
    if (work.truncates) end_truncation(work.truncates, truncated);
}

void Session::end_truncation(const OpenedPtr& opened, bool is_done) {
    truncations_.end(opened);
    if (!is_done && !opened->closed) truncations_.hold(opened, now_);
    for (const HeldRequest& held : std::exchange(opened->waiting, {})) {
        work_bytes_ -= held.bytes;
        held_back_.erase(held.tag);
        if (held.needs_truncation && !is_done) {
            append_reply(out_, held.type, held.tag, refusal(EBUSY));
        } else {
            serve({held.type, held.tag, held.body});
        }
    }
}

/// The request counts as never sent. What it has begun goes on, and has nobody to answer.
void Session::flush(std::uint16_t tag) {
    const auto begun = tags_.find(tag);
    if (begun != tags_.end()) {
        works_.at(begun->second).tag.reset();
        tags_.erase(begun);
    }
    if (const auto held_back = held_back_.find(tag); held_back != held_back_.end()) {
        std::erase_if(held_back->second->waiting, [&](const HeldRequest& held) {
            if (held.tag != tag) return false;
            work_bytes_ -= held.bytes;
            return true;
        });
        held_back_.erase(held_back);
    }
    const auto lock = lock_waits_.find(tag);
    if (lock == lock_waits_.end()) return;
    const LockWait waiting = std::move(lock->second);
    lock_waits_.erase(lock);
    if (files().locks().cancel(waiting.wait)) return;
    // It was granted a moment ago.
    files().locks().unlock(waiting.wanted.file, waiting.wanted.owner, waiting.wanted.range);
}

// --- Time ---

void Session::tick(SteadyTime now) {
    now_ = now;
    for (const OpenedPtr& opened : truncations_.held()) {
        if (now - *opened->cut > kCutWaits && host_.has_room()) publish_cut(opened);
    }
    std::erase_if(attach_waits_, [now](const AttachWait& wait) { return wait.end_if_late(now); });
    for (auto waiting = lock_waits_.begin(); waiting != lock_waits_.end();) {
        const auto [tag, wait] = *waiting;
        if (now - wait.since <= kLockWaits || !files().locks().cancel(wait.wait)) {
            ++waiting;
            continue;
        }
        waiting = lock_waits_.erase(waiting);
        works_.at(tags_.at(tag)).tag.reset();
        tags_.erase(tag);
        append_reply(out_, MessageType::Tlock, tag,
                     {std::string(1, static_cast<char>(LockStatus::Blocked)), {}, 0});
    }
}

void Session::publish_cut(const OpenedPtr& opened) {
    truncations_.take(*opened);
    const OutcomePtr outcome = begin({MessageType::Tsetattr, {}, 0, opened});
    host_.run_change([&files = files(), opened, outcome] {
        truncate_held(files, opened, outcome,
                      [outcome](const Status& truncated) { outcome->give(truncated); });
    });
}

void Session::hold_cut(const OpenedPtr& opened) {
    opened->file->overwrite();
    opened->old_content = mark_content(files(), *opened->file);
    truncations_.hold(opened, now_);
}

void Session::note_lock_wait(std::uint16_t tag, const LockRequest& wanted, LockTable::WaitId wait) {
    // It may have been granted meanwhile; then its letter is on the way, and takes the note away.
    lock_waits_.insert_or_assign(tag, LockWait{wanted, wait, now_});
}

void Session::add_lock_owner(Opened& opened, const LockOwner& owner) {
    if (opened.lock_owners.insert(owner).second) fid_bytes_ += memory_of(owner);
}

void Session::forget_lock_owner(Opened& opened, const LockOwner& owner) {
    // A lock that the owner waits for may be granted already.
    for (const auto& [tag, waiting] : lock_waits_) {
        if (waiting.wanted.owner == owner) return;
    }
    if (opened.lock_owners.erase(owner) > 0) fid_bytes_ -= memory_of(owner);
}

// --- Fids ---

Fid* Session::find(std::uint32_t number) {
    const auto found = fids_.find(number);
    if (found == fids_.end()) return nullptr;
    Fid& fid = found->second;
    const ReusedNumbers& numbers = files().numbers();
    const Sequence before = std::exchange(fid.as_of, numbers.now());
    if (fid.successor && numbers.is_reused(*fid.successor, before)) fid.successor.reset();
    if (numbers.is_reused(fid.id, before))
        fid.id = fid.opened ? kNoEntry : files().resolve(fid.path).value_or(kNoEntry);
    return &fid;
}

bool Session::add(std::uint32_t number, Fid fid) {
    const std::size_t kept = fid.caller().uid == 0 ? 0 : kFidsKeptForRoot;
    if (fids_.size() >= kFidsMax - kept) return false;
    fid_bytes_ += kFidBytes + fid.path.size() + memory_of(fid.opened);
    fids_.emplace(number, std::move(fid));
    return true;
}

std::optional<Fid> Session::remove(std::uint32_t number) {
    const auto found = fids_.find(number);
    if (found == fids_.end()) return {};
    Fid fid = std::move(found->second);
    if (fid.opened) fid.opened->closed = true;
    fid_bytes_ -= kFidBytes + fid.path.size() + memory_of(fid.opened);
    fids_.erase(found);
    return fid;
}

void Session::open(Fid& fid, OpenedPtr opened, std::string_view created) {
    fid_bytes_ += memory_of(opened) + created.size();
    fid.opened = std::move(opened);
    fid.path += created;
}

FileId Session::named(const Fid& fid) {
    const FileId missing = files().attributes(fid.caller(), fid.id) ? kNoEntry : fid.id;
    return files().resolve(fid.path).value_or(missing);
}

Reply Session::follow_rename(const std::string& path, const std::string& new_path) {
    for (auto& [number, fid] : fids_) {
        if (!(fid.path + "/").starts_with(path + "/")) continue;
        fid_bytes_ = fid_bytes_ - path.size() + new_path.size();
        fid.path.replace(0, path.size(), new_path);
    }
    return {};
}

// --- Users ---

/// Null: refused.
ServedAsPtr Session::admit(Claim claim, const GroupsPtr& groups) {
    AnyPeer peer = client_.peer;
    if (groups != nullptr) {
        claim.gid = groups->primary;
        claim.gids = groups->others;
        auto* const local = std::get_if<LocalPeer>(&peer);
        if (local != nullptr && local->owner == claim.uid) local->groups = groups;
    }
    if (claim.uid == 0) claim.gid = 0;
    auto judgement = host_.judge(*this, peer, claim);
    if (!judgement.identity) return nullptr;
    return std::make_shared<const ServedAs>(std::move(*judgement.identity), client_.host,
                                            store::Door::P9);
}

Reply Session::attach_as(std::uint32_t fid, const Claim& claim, const GroupsPtr& groups) {
    if (find(fid) != nullptr) return refusal(EBADF);
    auto as = admit(claim, groups);
    if (!as) return refusal(EACCES);
    const auto root = files().attributes(kRootId);
    if (!root) return refusal(root.error());
    const auto known = std::find_if(users_.begin(), users_.end(),
                                    [&](const auto& user) { return user->claim == claim; });
    const bool is_new = known == users_.end();
    if (is_new && users_.size() >= kUsersMax) return refusal(ENFILE);
    const auto user = is_new ? std::make_shared<User>(User{claim, as}) : *known;
    if (!add(fid, {user, kRootId, {}})) return refusal(ENFILE);
    if (is_new) users_.push_back(user);
    if (groups != nullptr) user->as = std::move(as);  // else those of a moment ago are better
    ByteWriter out;
    put_qid(out, *root);
    return {out.take(), {}, 0};
}

std::optional<Reply> Session::attach(const Message& request, std::uint32_t fid,
                                     const Claim& claim) {
    if (!needs_groups(client_.peer, claim)) return attach_as(fid, claim, nullptr);
    return later(request, [&](const OutcomePtr& outcome) {
        attach_waits_.push_back({fid, claim, now_, outcome});
        host_.find_groups(claim.uid, [outcome, fid, claim](GroupsPtr groups) {
            outcome->give([fid, claim, groups = std::move(groups)](Session& self) {
                return self.attach_as(fid, claim, groups);
            });
        });
    });
}

bool Session::AttachWait::end_if_late(SteadyTime now) const {
    const OutcomePtr waiting = outcome.lock();
    if (!waiting) return true;
    if (now - since <= kGroupsPatience) return false;
    waiting->give([number = fid, who = claim](Session& self) {
        return self.attach_as(number, who, nullptr);
    });
    return true;
}

void Session::renew_users() {
    std::erase_if(users_, [](const auto& user) { return user.use_count() == 1; });
    for (const auto& user : users_) {
        if (!needs_groups(client_.peer, user->claim)) continue;
        const Courier courier = host_.begin_work(client_.id, 0);
        host_.find_groups(user->claim.uid, [courier, user](GroupsPtr groups) {
            courier([user, groups = std::move(groups)](Session* self) {
                if (self == nullptr || groups == nullptr) return;
                if (auto as = self->admit(user->claim, groups)) user->as = std::move(as);
            });
        });
    }
}

}  // namespace cfsgate::gateway::p9
