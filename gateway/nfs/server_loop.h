// SPDX-License-Identifier: Apache-2.0
// The event loop of Server: everything in it belongs to its own thread.
#pragma once

#include <future>
#include <unordered_map>

#include "gateway/net/doorman.h"
#include "gateway/net/stream_loop.h"
#include "gateway/net/user_groups.h"
#include "gateway/nfs/connection.h"
#include "gateway/nfs/reply_cache.h"
#include "gateway/nfs/server.h"

namespace cfsgate::gateway::nfs {

class Server::Loop final : private StreamLoop {
public:
    Loop(FileSystem& files, ServerOptions options, Logger log);
    ~Loop() override;

    Status start();
    void resume();
    void stop();

    using StreamLoop::listening;
    ServerCounters counters;
    Result<std::vector<responses::NfsClient>> clients();

private:
    struct CallName {
        std::uint32_t program = 0;
        std::uint32_t procedure = 0;
        std::string text() const;
    };
    /// A change that is not answered.
    struct Pending {
        std::uint64_t connection = 0;
        RequestKey key;                 ///< empty: not remembered
        ReplyCache* replies = nullptr;  ///< where it is remembered
        SteadyTime since;
        std::size_t bytes = 0;
        CallName name;
        DeferredCall::Failure later;  ///< empty: there is no answer but the outcome
        bool answered = false;        ///< "try again later"
    };

    Status listen_everywhere();
    void on_listening(const SocketAddress& address);
    void listen_for_datagrams(const SocketAddress& address);
    void answer_datagrams(int descriptor);
    void restore_replies();

    // --- Connections ---
    Result<std::unique_ptr<Stream>> admit(std::uint64_t id, UniqueFd socket) override;
    void on_admitted(Stream& stream) override { ask_for_groups(connection(stream)); }
    void ask_for_groups(Connection& connection);
    void on_groups(std::uint64_t id, const GroupsPtr& groups);
    static Connection& connection(Stream& stream) { return static_cast<Connection&>(stream); }

    // --- What comes in ---
    bool may_go_on(const Stream& stream) const override;
    Result<bool> serve_next(Stream& stream, std::string_view& input) override;
    void handle(Connection& connection, std::string_view record);
    void serve(Connection& connection, const RpcCall& call,
               Answer (*program)(const ExportAdapterPtr&, const Request&));
    const KnownCredential& known(Connection& connection, const std::string& credential);
    KnownCredential judge_credential(Connection& connection, const std::string& credential);
    void defer(Connection& connection, const RpcCall& call, const KnownCredential& credential,
               DeferredCall deferred);
    void on_answered(std::uint64_t ticket, Reply reply);

    // --- What goes out ---
    static void reply(Connection& connection, Reply reply, CallName name);

    void on_tick() override;
    bool needs_ticks() const override { return !pending_.empty(); }
    void answer_late();

    FileSystem& files_;
    ServerOptions options_;
    ExportAdapterPtr adapter_;
    std::optional<Doorman> doorman_;
    std::vector<SocketAddress> bound_;  ///< with rpcbind; without stand-ins
    std::vector<UniqueFd> datagrams_;
    std::unordered_map<std::uint64_t, Pending> pending_;
    ReplyCache replies_;
    /// For callers other than root. Their refusals must not push out what root has changed.
    ReplyCache replies_to_others_;
    std::uint64_t next_ticket_ = 1;
    std::size_t pending_bytes_ = 0;  ///< of all changes that are not answered
    std::unique_ptr<UserGroups> groups_;
};

}  // namespace cfsgate::gateway::nfs
