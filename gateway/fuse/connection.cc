// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/connection.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace cfsgate::gateway::fuse {
namespace {

// The kernel's interface, as far as it is younger than the headers of Debian 12.
constexpr int kSendAgain = 7;                     // FUSE_NOTIFY_RESEND
constexpr std::uint64_t kSentAgain = 1ULL << 63;  // in the number of such a request
constexpr std::uint64_t kBeingWritten = 1;        // no request has this number
constexpr std::uint32_t kStepOfNumbers = 2;       // FUSE_REQ_ID_STEP
constexpr std::size_t kHeaderBytes = 4096;        // before the data of a write
constexpr std::uint32_t kEndsMax = 5;             // of processes that had the same request
constexpr std::uint32_t kMissesMax = 10;          // processes that served without it
constexpr std::uint64_t kUnnoticedMax =
    64;  // requests that a process may have read and not written down
constexpr std::uint32_t kLooksMax = 16;  // for a request's slot

bool has_answer(std::uint32_t operation) {
    return operation != FUSE_FORGET && operation != FUSE_BATCH_FORGET &&
           operation != FUSE_INTERRUPT && operation != FUSE_NOTIFY_REPLY;
}

ssize_t read_custom(int device, void* buffer, std::size_t size, void*) {
    return ::read(device, buffer, size);
}

}  // namespace

/// That of the calling thread.
struct Connection::Request {
    RequestSlot* slot = nullptr;
    std::uint64_t number = 0;
    std::uint32_t operation = 0;
    Version since;
    std::optional<Change> before;
};

Connection::Request& Connection::own_request() {
    static thread_local Request request;
    return request;
}

// --- Beginning ---

Result<std::unique_ptr<Connection>> Connection::mount(const std::string& mount_point) {
    UniqueFd device(::open("/dev/fuse", O_RDWR | O_CLOEXEC));
    if (!device.valid()) return fail_posix(errno, "/dev/fuse");
    auto memory = CFSGATE_TRY(MountMemory::create());
    const std::string options =
        "fd=" + std::to_string(device.get()) +
        ",rootmode=40000,user_id=0,group_id=0,default_permissions,allow_other";
    if (::mount("/dev/fuse", mount_point.c_str(), "fuse", MS_NOSUID | MS_NODEV, options.c_str()) !=
        0) {
        return fail_posix(errno, "mount " + mount_point);
    }
    return std::make_unique<Connection>(std::move(device), std::move(memory));
}

Result<std::unique_ptr<Connection>> Connection::take_over(MountDescriptors from_before,
                                                          Version head) {
    pollfd entry{.fd = from_before.device.get(), .events = POLLIN, .revents = 0};
    if (::poll(&entry, 1, 0) < 0 || (entry.revents & POLLERR) != 0) {
        return fail(Errno::NotFound, "the FUSE connection was aborted");
    }
    auto memory = CFSGATE_TRY(MountMemory::open(std::move(from_before.memory)));
    if (memory->greeting().answered == 0) {
        return fail(Errno::NotSupported,
                    "the previous daemon had not initialized the FUSE session");
    }
    auto connection =
        std::make_unique<Connection>(std::move(from_before.device), std::move(memory));
    connection->is_taken_over_ = true;
    connection->take_left_requests(head);
    return connection;
}

Result<MountDescriptors> Connection::descriptors() const {
    MountDescriptors copies;
    copies.device.reset(::fcntl(device_.get(), F_DUPFD_CLOEXEC, 0));
    copies.memory.reset(::fcntl(memory_->descriptor(), F_DUPFD_CLOEXEC, 0));
    if (!copies.device.valid() || !copies.memory.valid())
        return fail_posix(errno, "cannot duplicate the mount's descriptors");
    return copies;
}

Status Connection::attach(fuse_session* session, Answer by) {
    fuse_custom_io io{};
    io.read = read_custom;
    io.writev = by;
    const int copy = ::fcntl(device_.get(), F_DUPFD_CLOEXEC, 0);  // libfuse closes it
    if (copy < 0 || fuse_session_custom_io(session, &io, copy) != 0) {
        return fail_posix(errno, "/dev/fuse");
    }
    if (!is_taken_over_) return {};
    // Nothing more than was agreed on then may be wanted now.
    Greeting& greeting = memory_->greeting();
    struct {
        fuse_in_header header;
        fuse_init_in request;
    } again{greeting.header, greeting.request};
    again.request.flags &= greeting.answer.flags;
    again.request.flags2 &= greeting.answer.flags2;
    fuse_buf buffer{};
    buffer.mem = &again;
    buffer.size = sizeof again;
    greets_again_ = true;
    fuse_session_process_buf(session, &buffer);
    if (!greets_again_.exchange(false)) return {};
    return fail(Errno::NotImplemented,
                "the previous release negotiated different FUSE capabilities");
}

ssize_t Connection::answer_greeting(iovec* parts, int count) {
    Greeting& greeting = memory_->greeting();
    fuse_init_out answer{};
    if (count > 1)
        std::memcpy(&answer, parts[1].iov_base, std::min(parts[1].iov_len, sizeof answer));
    if (greets_again_) {
        if (answer.flags == greeting.answer.flags && answer.max_write == greeting.answer.max_write)
            greets_again_ = false;
        return static_cast<ssize_t>(static_cast<const fuse_out_header*>(parts[0].iov_base)->len);
    }
    greeting.answer = answer;
    greeting.answered = 1;
    return ::writev(device_.get(), parts, count);
}

// --- Requests ---

int Connection::receive(fuse_buf& buffer) {
    if (buffer.mem == nullptr) {
        buffer.mem = std::malloc(kHeaderBytes + kWriteBytesMax);
        if (buffer.mem == nullptr) return -ENOMEM;
        // Its pages must be there. The kernel gives none to a process that is being killed, and a request that it was
        // handing out then fails instead of coming again.
        std::memset(buffer.mem, 1, kHeaderBytes + kWriteBytesMax);
    }
    const ssize_t size = ::read(device_.get(), buffer.mem, kHeaderBytes + kWriteBytesMax);
    if (size < 0) {
        // ENOENT: its caller has given up.
        if (errno == ENOENT || errno == EAGAIN) return -EINTR;
        return errno == ENODEV ? 0 : -errno;
    }
    if (size < static_cast<ssize_t>(sizeof(fuse_in_header))) return -EIO;
    buffer.size = static_cast<std::size_t>(size);
    const auto& header = *static_cast<const fuse_in_header*>(buffer.mem);
    if (header.opcode == FUSE_INIT) {
        Greeting& greeting = memory_->greeting();
        greeting.header = header;
        std::memcpy(&greeting.request, &header + 1,
                    std::min(buffer.size - sizeof header, sizeof greeting.request));
    } else if (has_answer(header.opcode) && !begin(header)) {
        return -EINTR;
    }
    return static_cast<int>(size);
}

bool Connection::begin(const fuse_in_header& header) {
    Request& own = own_request();
    own = {};
    own.number = header.unique;
    own.operation = header.opcode;
    const std::uint64_t number = header.unique & ~kSentAgain;
    if (number != header.unique) {
        own.since = ended_at_;
        if (RequestSlot* const slot = find(number)) {
            own.slot = slot;
            own.since = Version(slot->since);
            if (const std::uint64_t version = slot->version; version != 0) {
                const bool is_discarded = version == RequestSlot::kDiscarded;
                own.before = {
                    {FileId(slot->file), is_discarded ? own.since : Version(version), slot->bytes},
                    is_discarded};
            }
            slot->is_left = 0;
            if (slot->ends <= kEndsMax) return true;
            refuse(header.unique);
            slot->number = 0;
            return false;
        }
    }
    memory_->last_request() = number;
    own.slot = take_slot(number);
    if (own.slot == nullptr) return true;
    own.slot->version = 0;
    own.slot->file = header.nodeid;
    own.slot->bytes = 0;
    own.slot->operation = header.opcode;
    own.slot->since = own.since.value();
    own.slot->ends = 0;
    own.slot->is_left = 0;
    own.slot->number = number;
    return true;
}

RequestSlot* Connection::take_slot(std::uint64_t number) const {
    RequestSlot* const slots = memory_->requests();
    const auto start = static_cast<std::uint32_t>(number / kStepOfNumbers);
    for (std::uint32_t i = 0; i < kLooksMax; ++i) {
        RequestSlot& slot = slots[(start + i) % MountMemory::kRequests];
        std::uint64_t free = 0;
        if (slot.number == 0 && slot.number.compare_exchange_strong(free, kBeingWritten))
            return &slot;
    }
    return nullptr;
}

bool Connection::refuse(std::uint64_t number) const {
    fuse_out_header refusal{};
    refusal.len = sizeof refusal;
    refusal.error = -EIO;
    refusal.unique = number;
    return ::write(device_.get(), &refusal, sizeof refusal) >= 0;
}

RequestSlot* Connection::find(std::uint64_t number) const {
    RequestSlot* const slots = memory_->requests();
    const auto start = static_cast<std::uint32_t>(number / kStepOfNumbers);
    for (std::uint32_t i = 0; i < kLooksMax; ++i) {
        RequestSlot& slot = slots[(start + i) % MountMemory::kRequests];
        if (slot.number == number) return &slot;
    }
    return nullptr;
}

void Connection::done_with_request() {
    const Request& own = own_request();
    // It waits for a lock, for weeks perhaps. Whatever ends the process then is something else.
    if (own.slot != nullptr && own.operation == FUSE_SETLKW) own.slot->ends = 0;
    own_request() = {};
}

void Connection::fall_silent() {
    silent_ = true;
    // This process ends because somebody wants it, and not by a request.
    for (std::uint32_t i = 0; i < MountMemory::kRequests; ++i) memory_->requests()[i].ends = 0;
}

ssize_t Connection::answer(iovec* parts, int count) {
    const auto& header = *static_cast<const fuse_out_header*>(parts[0].iov_base);
    if (header.unique == 0) return ::writev(device_.get(), parts, count);
    if (header.unique == memory_->greeting().header.unique) return answer_greeting(parts, count);
    if (silent_) return header.len;
    const std::uint64_t number = header.unique;
    const ssize_t written = ::writev(device_.get(), parts, count);
    const int error = errno;
    // Only now: a process that is killed in between has answered, and what it leaves here does no harm.
    if (RequestSlot* const slot = find(number & ~kSentAgain)) {
        slot->version = 0;
        slot->number = 0;
    }
    errno = error;
    return written;
}

bool Connection::has_more() const {
    pollfd entry{.fd = device_.get(), .events = POLLIN, .revents = 0};
    return ::poll(&entry, 1, 0) > 0 && (entry.revents & POLLIN) != 0;
}

std::size_t Connection::under_way() const {
    std::size_t count = 0;
    const RequestSlot* const slots = memory_->requests();
    for (std::uint32_t i = 0; i < MountMemory::kRequests; ++i) {
        const RequestSlot& slot = slots[i];
        if (slot.number != 0 && slot.is_left == 0 && slot.operation != FUSE_SETLKW) ++count;
    }
    return count;
}

// --- After a restart ---

void Connection::take_left_requests(Version head) {
    // A process that ended before it served had no request.
    const bool had_requests = !memory_->is_in_gap();
    ended_at_ = Version(memory_->begin_gap(head.value()));
    RequestSlot* const slots = memory_->requests();
    for (std::uint32_t i = 0; i < MountMemory::kRequests; ++i) {
        RequestSlot& slot = slots[i];
        if (slot.number == 0) continue;
        // One that was answered right before the end never comes again.
        if (slot.number == kBeingWritten || slot.is_left > kMissesMax) {
            slot.number = 0;
            continue;
        }
        if (slot.is_left == 0) ++slot.ends;
        if (slot.is_left == 0 || had_requests) ++slot.is_left;
        // The tree may grow before anybody asks again.
        if (slot.version != RequestSlot::kDiscarded && Version(slot.version) > head)
            slot.version = 0;
        if (slot.since == 0) slot.since = ended_at_.value();
    }
}

void Connection::ask_again(const Logger& log) {
    if (!is_taken_over_) return;
    fuse_out_header notice{};
    notice.len = sizeof notice;
    notice.error = kSendAgain;
    if (::write(device_.get(), &notice, sizeof notice) >= 0) return;
    RequestSlot* const slots = memory_->requests();
    std::size_t lost = 0;
    for (std::uint32_t i = 0; i < MountMemory::kRequests; ++i) {
        const std::uint64_t number = slots[i].number.exchange(0);
        // One that was answered is unknown to the kernel.
        if (number != 0 && refuse(number)) ++lost;
    }
    const std::uint64_t last = memory_->last_request();
    for (std::uint64_t i = 1; i <= kUnnoticedMax; ++i) {
        if (refuse(last + i * kStepOfNumbers)) ++lost;
    }
    if (lost > 0) {
        log->warn(
            "in-flight requests failed during handover: {} (this kernel cannot resend FUSE "
            "requests)",
            lost);
    }
}

void Connection::note_discard(Version kept) const {
    for (std::uint32_t i = 0; i < MountMemory::kRequests; ++i) {
        RequestSlot& slot = memory_->requests()[i];
        // Only the caller's thread sets a version. Others clear it when they answer the request.
        std::uint64_t version = slot.version;
        if (Version(version) > kept)
            slot.version.compare_exchange_strong(version, RequestSlot::kDiscarded);
    }
}

BeforeCommit Connection::note_of_change() {
    const Request& own = own_request();
    if (own.slot == nullptr) return {};
    return [slot = own.slot, number = own.number & ~kSentAgain](const UncommittedChange& change) {
        if (slot->number != number) return;  // answered already
        slot->file = change.file.value();
        slot->bytes = change.bytes;
        slot->version = change.version.value();
    };
}

std::optional<Connection::Change> Connection::change_from_before() { return own_request().before; }
RequestName Connection::request_name() {
    const Request& own = own_request();
    return {own.number & ~kSentAgain, (own.number & kSentAgain) != 0, own.since};
}

}  // namespace cfsgate::gateway::fuse
