// SPDX-License-Identifier: Apache-2.0
#include "gateway/p9/server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "gateway/net/doorman.h"
#include "gateway/net/listening_socket.h"
#include "gateway/net/user_groups.h"
#include "gateway/p9/session.h"

namespace cfsgate::gateway::p9 {
namespace {

constexpr std::chrono::minutes kUsersValid{1};

/// The loop's state of one connection.
struct Visitor final : Stream {
    Visitor(SessionHost& host, UniqueFd socket, SteadyTime now, Session::Client client,
            std::string visitor_name)
        : Stream(client.id, std::move(socket), now),
          name(std::move(visitor_name)),
          session(host, std::move(client), out) {
        const auto* const local = std::get_if<LocalPeer>(&session.client().peer);
        of_root = local != nullptr && local->owner == 0;
        account = local != nullptr ? std::to_string(local->owner) : session.client().host;
    }

    std::string describe() const override { return name; }
    bool in_record() const override { return reader.partial(); }
    std::size_t memory() const override {
        return Stream::memory() + reader.held_bytes() + session.memory();
    }
    /// After anything has happened to the session.
    void update() {
        calls_in_work = session.works();
        work_bytes = session.work_bytes();
        may_idle = session.is_attached();
    }

    const std::string name;
    MessageReader reader;
    Session session;
};

/// The user at the other end of a UNIX socket, as the kernel knows him since connect(); nothing for another
/// kind of socket.
Result<std::optional<uid_t>> user_of(int socket) {
    int domain = 0;
    socklen_t size = sizeof(domain);
    if (::getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &domain, &size) != 0) {
        return fail_posix(errno, "SO_DOMAIN");
    }
    if (domain != AF_UNIX) return std::optional<uid_t>();
    ucred peer{};
    size = sizeof(peer);
    if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        return fail_posix(errno, "SO_PEERCRED");
    }
    return std::optional<uid_t>(peer.uid);
}

}  // namespace

class Server::Loop final : private StreamLoop, private SessionHost {
public:
    Loop(FileSystem& served, ServerOptions options, Logger log)
        : StreamLoop("9p-loop", options.limits, std::move(log)),
          files_(served),
          options_(std::move(options)) {}
    ~Loop() override { stop(); }

    Status start() {
        CFSGATE_TRY(open(counters));
        if (!options_.listen.empty()) doorman_ = CFSGATE_TRY(Doorman::make(options_.rules));
        if (!options_.socket.empty()) {
            // Its directory decides who can reach it. Everybody is served as himself.
            listeners_.add(options_.socket, [this] {
                auto socket = listen_at(options_.socket, 0666);
                has_socket_ = socket.has_value();
                return socket;
            });
        }
        for (const SocketAddress& address : options_.listen) listeners_.add(address);
        CFSGATE_TRY(listeners_.check());
        groups_ = std::make_unique<UserGroups>();
        start_threads(std::make_unique<ChangeWorkers>(files_, "9p-changes"));
        return {};
    }

    void stop() {
        if (has_socket_.exchange(false)) ::unlink(options_.socket.c_str());
        if (!end_threads()) return;
        groups_->stop();
        mailbox_->close();
    }

    using StreamLoop::listening;
    ServerCounters counters;

private:
    // --- Connections ---

    static Visitor& visitor(Stream& stream) { return static_cast<Visitor&>(stream); }

    Result<std::unique_ptr<Stream>> admit(std::uint64_t id, UniqueFd socket) override {
        Session::Client client;
        client.id = id;
        std::string name;
        if (const auto user = CFSGATE_TRY(user_of(socket.get()))) {
            client.peer = LocalPeer{*user, true, nullptr};
            name = "uid " + std::to_string(*user) + " at " + options_.socket;
        } else {
            Doorman::Visitor from = CFSGATE_TRY(doorman_->admit(socket.get()));
            client.peer = std::move(from.peer);
            client.host = from.address.ip.to_string();
            name = from.address.to_string();
        }
        return std::make_unique<Visitor>(static_cast<SessionHost&>(*this), std::move(socket), now_,
                                         std::move(client), std::move(name));
    }

    Result<bool> serve_next(Stream& stream, std::string_view& input) override {
        Visitor& from = visitor(stream);
        const auto message = from.reader.next(input, from.session.message_bytes_max());
        if (!message) {
            on_malformed();
            return tl::unexpected(message.error());
        }
        if (!*message) return false;
        counters.requests.fetch_add(1, std::memory_order_relaxed);
        stream.last_request = now_;
        from.session.serve(**message);
        from.update();
        return true;
    }

    void on_close(Stream& stream) override { visitor(stream).session.end(); }

    void on_tick() override {
        const bool renews = now_ >= next_renewal_;
        if (renews) next_renewal_ = now_ + kUsersValid;
        for_each([&](Stream& stream) {
            Visitor& one = visitor(stream);
            one.session.tick(now_);
            if (renews) one.session.renew_users();
            one.update();
            settle_later(stream);
        });
    }

    // --- For the sessions ---

    FileSystem& files() override { return files_; }

    bool has_room() const override {
        return works_ < options_.limits.all_works && work_bytes_ <= options_.limits.all_work_bytes;
    }

    Courier begin_work(std::uint64_t session, std::size_t bytes) override {
        ++works_;
        work_bytes_ += bytes;
        return [this, mailbox = mailbox_, session, bytes](std::function<void(Session*)> letter) {
            mailbox->post([this, session, bytes, letter = std::move(letter)] {
                --works_;
                work_bytes_ -= bytes;
                Stream* const stream = find(session);
                if (stream == nullptr) return letter(nullptr);
                letter(&visitor(*stream).session);
                visitor(*stream).update();
                settle_later(*stream);
            });
        };
    }

    void run_change(std::function<void()> change) override {
        StreamLoop::run_change(std::move(change));
    }

    void find_groups(uid_t uid, std::function<void(GroupsPtr)> found) override {
        if (auto known = groups_->find(uid)) return found(std::move(known));
        const auto shared = std::make_shared<std::function<void(GroupsPtr)>>(std::move(found));
        const Status asked =
            groups_->request(uid, [shared](GroupsPtr groups) { (*shared)(std::move(groups)); });
        if (!asked) (*shared)(nullptr);
    }

    Judgement judge(const Session& session, const AnyPeer& peer, const Claim& claim) override {
        Judgement judgement = gateway::judge(peer, claim, options_.policy);
        if (judgement.beyond) {
            counters.beyond_proof.fetch_add(1, std::memory_order_relaxed);
            if (refused_log_.allows(now_)) {
                const Stream* const stream = find(session.client().id);
                log_->warn(
                    "credential mismatch: {} claims uid {}, which exceeds its verified identity: "
                    "{}",
                    stream != nullptr ? stream->describe() : "a client", claim.uid,
                    judgement.identity ? "squashed" : "refused");
            }
        }
        return judgement;
    }

    void on_malformed() override { counters.malformed.fetch_add(1, std::memory_order_relaxed); }

    FileSystem& files_;
    ServerOptions options_;
    std::optional<Doorman> doorman_;
    std::atomic<bool> has_socket_ = false;
    std::size_t works_ = 0;
    std::size_t work_bytes_ = 0;
    SteadyTime next_renewal_{};
    std::unique_ptr<UserGroups> groups_;
};

Server::Server(std::unique_ptr<Loop> loop) : loop_(std::move(loop)) {}
Server::~Server() = default;

Result<std::unique_ptr<Server>> Server::start(FileSystem& files, ServerOptions options,
                                              Logger log) {
    auto loop = std::make_unique<Loop>(files, std::move(options), std::move(log));
    CFSGATE_TRY(loop->start());
    return std::unique_ptr<Server>(new Server(std::move(loop)));
}

void Server::stop() { loop_->stop(); }
Listening Server::listening() const { return loop_->listening(); }
const ServerCounters& Server::counters() const { return loop_->counters; }

}  // namespace cfsgate::gateway::p9
