// SPDX-License-Identifier: Apache-2.0
// Start and end, who connects, time; server_requests.cc has what goes over connections.
#include "gateway/nfs/server_loop.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "gateway/net/listening_socket.h"
#include "gateway/nfs/lock_manager.h"

namespace cfsgate::gateway::nfs {
namespace {

using std::chrono::seconds;

constexpr int kDatagramsAtOnce = 64;
constexpr std::size_t kDatagramBytes = 64U << 10;
constexpr seconds kClientsPatience{2};

/// Many hosts have no IPv6: the kernel lacks the family, or the loopback device the address.
bool can_listen_at(const IpAddress& ip) {
    socklen_t size = 0;
    const sockaddr_storage raw = SocketAddress{ip, 0}.to_sockaddr(size);
    const UniqueFd fd(::socket(raw.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (!fd.valid()) return errno != EAFNOSUPPORT;
    return ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&raw), size) == 0 ||
           errno != EADDRNOTAVAIL;
}

}  // namespace

Server::Loop::Loop(FileSystem& files, ServerOptions options, Logger log)
    : StreamLoop("nfs-loop", options.limits, std::move(log)),
      files_(files),
      options_(std::move(options)),
      adapter_(std::make_shared<ExportAdapter>(files, std::move(options_.rules), log_)) {
    adapter_->networks = options_.networks;
    adapter_->clients_cache_names = options_.clients_cache_names;
    adapter_->locks = LockManager::make(files_, options_.locks, log_);
}

Server::Loop::~Loop() { stop(); }

// --- Start and end ---

Status Server::Loop::start() {
    doorman_ = CFSGATE_TRY(Doorman::make(adapter_->rules));
    CFSGATE_TRY(open(counters));
    CFSGATE_TRY(listen_everywhere());
    restore_replies();
    if (!options_.paused) resume();
    return {};
}

void Server::Loop::resume() {
    if (groups_) return;
    groups_ = std::make_unique<UserGroups>();
    adapter_->locks->start(bound_);  // before anybody can ask for a lock
    start_threads(std::make_unique<ChangeWorkers>(files_, "nfs-changes"));
}

void Server::Loop::stop() {
    if (!end_threads()) return;
    adapter_->locks->stop();
    groups_->stop();
    mailbox_->close();
}

Status Server::Loop::listen_everywhere() {
    std::vector<SocketAddress> wanted = options_.listen;
    if (options_.listen_where_possible) {
        std::erase_if(wanted,
                      [](const SocketAddress& address) { return !can_listen_at(address.ip); });
        // With none left, the errors say why.
        if (wanted.empty()) wanted = options_.listen;
    }
    listeners_.observe([this](const SocketAddress& address) { on_listening(address); });
    for (const SocketAddress& address : wanted) listeners_.add(address);
    return listeners_.check();
}

void Server::Loop::on_listening(const SocketAddress& address) {
    if (!options_.locks.rpcbind) return;
    const bool is_new_family = std::ranges::none_of(
        bound_, [&](const SocketAddress& other) { return other.ip.is_v4() == address.ip.is_v4(); });
    bound_.push_back(address);
    listen_for_datagrams(address);
    // resume() registers those that are bound by then.
    if (groups_ && is_new_family) adapter_->locks->register_later({address});
}

/// Linux hosts tell of their restart by UDP. Without it that is not heard, and nothing else changes.
void Server::Loop::listen_for_datagrams(const SocketAddress& address) {
    socklen_t size = 0;
    const sockaddr_storage raw = address.to_sockaddr(size);
    UniqueFd fd(::socket(raw.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const bool bound =
        fd.valid() &&
        (raw.ss_family == AF_INET || set_socket_option(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1)) &&
        ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&raw), size) == 0 &&
        watch_also(fd.get(), [this, socket = fd.get()] { answer_datagrams(socket); });
    if (!bound) {
        return log_->error(
            "cannot listen on UDP {}: {}; restarts of NFS lock holders will not be detected on "
            "this address",
            address.to_string(), std::generic_category().message(errno));
    }
    datagrams_.push_back(std::move(fd));
}

void Server::Loop::answer_datagrams(int descriptor) {
    std::array<char, kDatagramBytes> buffer{};
    for (int i = 0; i < kDatagramsAtOnce; ++i) {
        sockaddr_storage raw{};
        socklen_t size = sizeof(raw);
        const ssize_t got = ::recvfrom(descriptor, buffer.data(), buffer.size(), 0,
                                       reinterpret_cast<sockaddr*>(&raw), &size);
        if (got < 0) return;
        const auto from = SocketAddress::from(raw);
        // Nothing proves who sent it: only hosts that a rule admits.
        if (!from || from->is_loopback() || adapter_->rules.find(from->ip) == nullptr) continue;
        const std::string reply =
            answer_nsm_datagram(adapter_, *from, {buffer.data(), static_cast<std::size_t>(got)});
        if (reply.empty()) continue;
        static_cast<void>(::sendto(descriptor, reply.data(), reply.size(), MSG_DONTWAIT,
                                   reinterpret_cast<const sockaddr*>(&raw), size));
    }
}

/// A client repeats what was not answered before the daemon's end: it must get the answer of then.
void Server::Loop::restore_replies() {
    const ReplyCacheLimits limits;
    const std::uint32_t now = files_.now();
    const auto age = static_cast<std::uint32_t>(limits.age.count());
    const auto notes = files_.notes(now > age ? now - age : 0, limits.replies);
    if (!notes) {
        log_->error(
            "cannot restore the NFS reply cache; retransmitted requests may be executed twice: {}",
            notes.error().detail);
        return;
    }
    const SteadyTime steady = std::chrono::steady_clock::now();
    const bool is_shared = Continuation(files_).is_shared();
    std::size_t damaged = 0;
    for (const auto& note : *notes) {
        auto decoded = decode_reply_note(note.bytes);
        if (!decoded) {
            ++damaged;
            continue;
        }
        if (procedure_in(decoded->key) == NFSPROC3_CREATE) {
            adapter_->creates.add(*decoded, note.time);
        } else if (decoded->file != FileId()) {
            adapter_->creates.take_fresh(decoded->file);
        }
        // In a cluster, the reply was stored before a majority had the change.
        std::optional<EarlierChange> unconfirmed;
        if (is_shared) unconfirmed = {note.version, note.is_configuration, note.is_contradicted};
        replies_.finish(decoded->key, std::move(decoded->reply),
                        steady - seconds(now - std::min(now, note.time)), unconfirmed);
    }
    if (damaged > 0) log_->warn("ignoring {} invalid NFS reply cache records", damaged);
}

// --- Connections ---

Result<std::unique_ptr<Stream>> Server::Loop::admit(std::uint64_t id, UniqueFd socket) {
    Doorman::Visitor visitor = CFSGATE_TRY(doorman_->admit(socket.get()));
    return std::make_unique<Connection>(id, std::move(socket), visitor.address,
                                        std::move(visitor.peer), options_.limits.record, now_);
}

/// A connection that speaks for everybody needs none.
void Server::Loop::ask_for_groups(Connection& connection) {
    auto* local = std::get_if<LocalPeer>(&connection.peer);
    if (local == nullptr || (local->owner == 0 && local->reserved_port)) return;
    connection.groups_from = now_;
    if (auto groups = groups_->find(local->owner)) {
        local->groups = std::move(groups);
        return;
    }
    // Later only what is asked for anew: with the groups of a minute ago the service goes on.
    connection.waiting_for_groups = local->groups == nullptr;
    const auto asked = groups_->request(
        local->owner, [this, mailbox = mailbox_, id = connection.id](const GroupsPtr& groups) {
            mailbox->post([this, id, groups] { on_groups(id, groups); });
        });
    if (!asked) on_groups(connection.id, nullptr);
    settle(connection);
}

void Server::Loop::on_groups(std::uint64_t id, const GroupsPtr& groups) {
    Stream* stream = find(id);
    if (stream == nullptr) return;
    Connection& asking = connection(*stream);
    auto& local = std::get<LocalPeer>(asking.peer);
    if (groups != nullptr) local.groups = groups;
    asking.credentials.clear();
    asking.waiting_for_groups = false;
    settle_later(asking);
}

// --- Time ---

void Server::Loop::on_tick() {
    adapter_->virtual_texts.drop_old(now_);
    answer_late();
    for_each([&](Stream& stream) {
        Connection& one = connection(stream);
        if (one.waiting_for_groups && now_ - one.groups_from > kGroupsPatience) {
            on_groups(one.id, nullptr);
        } else if (!one.waiting_for_groups && one.last_request > one.groups_from &&
                   now_ - one.groups_from > std::chrono::minutes(1)) {
            ask_for_groups(one);
        }
    });
}

/// "Try again later" beats silence, where trying again does no harm. The outcome, when it comes,
/// has no caller any more.
void Server::Loop::answer_late() {
    for (auto& [ticket, pending] : pending_) {
        if (pending.answered || !pending.later || now_ - pending.since < options_.deadline) {
            continue;
        }
        pending.answered = true;
        counters.late.fetch_add(1, std::memory_order_relaxed);
        std::string later = pending.later(NFS3ERR_JUKEBOX);
        if (!pending.key.empty()) pending.replies->finish(pending.key, later, now_);
        if (Stream* stream = find(pending.connection)) {
            reply(connection(*stream), {std::move(later), {}, NFS3ERR_JUKEBOX}, pending.name);
            settle_later(*stream);
        }
    }
}

Result<std::vector<responses::NfsClient>> Server::Loop::clients() {
    auto answer = std::make_shared<std::promise<std::vector<responses::NfsClient>>>();
    auto future = answer->get_future();
    mailbox_->post([this, answer] {
        std::vector<responses::NfsClient> all;
        for_each([&](Stream& stream) { all.push_back(connection(stream).status(now_)); });
        answer->set_value(std::move(all));
    });
    if (future.wait_for(kClientsPatience) != std::future_status::ready) {
        return fail(Errno::TimedOut, "the NFS server is not responding");
    }
    return future.get();
}

}  // namespace cfsgate::gateway::nfs
