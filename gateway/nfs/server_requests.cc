// SPDX-License-Identifier: Apache-2.0
// Requests that come in and replies that go out.
#include <algorithm>
#include <array>
#include <atomic>

#include "gateway/nfs/lock_manager.h"
#include "gateway/nfs/record_writer.h"
#include "gateway/nfs/server_loop.h"
#include "store/base/bytes.h"
#include "store/base/contain.h"
#include "store/base/crc32c.h"

namespace cfsgate::gateway::nfs {
namespace {

constexpr std::size_t kCredentialsKept = 8;

struct Program {
    std::uint32_t number;
    std::uint32_t version;
    Answer (*call)(const ExportAdapterPtr&, const Request&);
};
constexpr std::array<Program, 4> kPrograms{{
    {NFS_PROGRAM, NFS_V3, call_nfs3},
    {MOUNT_PROGRAM, MOUNT_V3, call_mount3},
    {NLM_PROGRAM, NLM_V4, call_nlm4},
    {SM_PROGRAM, SM_V1, call_nsm},
}};

const Program* find_program(std::uint32_t number) {
    const auto* const found =
        std::find_if(kPrograms.begin(), kPrograms.end(),
                     [&](const Program& program) { return program.number == number; });
    return found == kPrograms.end() ? nullptr : found;
}

ServedAsPtr nobody() {
    static const ServedAsPtr kNobodyServed = std::make_shared<const ServedAs>(Identity{});
    return kNobodyServed;
}

/// Takes the one reply to a change. If an exception has taken away everybody who could give it, the
/// client gets an error of the whole program, since its change would stay in work for ever.
class ReplyTo {
public:
    ReplyTo(std::uint32_t xid, Answered send) : xid_(xid), send_(std::move(send)) {}
    ~ReplyTo() {
        if (given_) return;
        const auto give_up = [this] {
            give({error_reply(xid_, RPC2_SYSTEM_ERR), {}, NFS3ERR_SERVERFAULT});
        };
        contain("replying to an NFS change", give_up);
    }
    ReplyTo(const ReplyTo&) = delete;
    ReplyTo& operator=(const ReplyTo&) = delete;

    void give(Reply reply) {
        if (!given_.exchange(true)) send_(std::move(reply));
    }

private:
    std::uint32_t xid_;
    Answered send_;
    std::atomic<bool> given_{false};
};

/// Answers a repeat with the reply that an earlier process has stored, unless the change may be lost.
auto replay_if_confirmed(FileSystem& files, EarlierChange change, std::string stored,
                         DeferredCall::Failure failure) {
    return [&files, change, stored = std::move(stored), failure = std::move(failure)](
               const RequestKey&, Answered answered) {
        Continuation(files).confirm(
            change, [stored, failure, answered = std::move(answered)](const Status& confirmed) {
                if (confirmed) return answered({stored, {}, NFS3_OK});
                answered({failure(NFS3ERR_IO), {}, NFS3ERR_IO});
            });
    };
}

}  // namespace

std::string Server::Loop::CallName::text() const {
    if (program == NFS_PROGRAM) return std::string(nfs3_procedure_name(procedure));
    const char* const name = program == MOUNT_PROGRAM ? "MOUNT "
                             : program == NLM_PROGRAM ? "NLM "
                                                      : "NSM ";
    return name + std::to_string(procedure);
}

// --- What comes in ---

bool Server::Loop::may_go_on(const Stream& stream) const {
    return !static_cast<const Connection&>(stream).waiting_for_groups &&
           StreamLoop::may_go_on(stream);
}

Result<bool> Server::Loop::serve_next(Stream& stream, std::string_view& input) {
    Connection& asking = connection(stream);
    const auto record = asking.reader.next(input);
    if (!record) {
        counters.malformed.fetch_add(1, std::memory_order_relaxed);
        return tl::unexpected(record.error());
    }
    if (!*record) return false;
    handle(asking, **record);
    return true;
}

void Server::Loop::handle(Connection& connection, std::string_view record) {
    auto parsed = parse_call(record);
    if (auto* refusal = std::get_if<RpcRefusal>(&parsed)) {
        counters.malformed.fetch_add(1, std::memory_order_relaxed);
        ++connection.errors;
        connection.last_error = refusal->reason;
        if (refusal->reply.empty()) return drop(connection, refusal->reason);
        return append_record(connection.out, {std::move(refusal->reply), {}, 0});
    }
    const RpcCall& call = std::get<RpcCall>(parsed);
    counters.requests.fetch_add(1, std::memory_order_relaxed);
    ++connection.requests;
    connection.last_request = now_;
    const Program* program = find_program(call.program);
    if (program == nullptr) {
        return append_record(connection.out, {error_reply(call.xid, RPC2_PROG_UNAVAIL), {}, 0});
    }
    if (call.version != program->version) {
        return append_record(connection.out, {error_reply(call.xid, RPC2_PROG_MISMATCH,
                                                          {program->version, program->version}),
                                              {},
                                              0});
    }
    serve(connection, call, program->call);
}

/// The same credential comes again and again.
const KnownCredential& Server::Loop::known(Connection& connection, const std::string& credential) {
    auto& all = connection.credentials;
    for (const KnownCredential& one : all) {
        if (one.credential == credential) return one;
    }
    if (all.size() >= kCredentialsKept) all.erase(all.begin());
    all.push_back(judge_credential(connection, credential));
    return all.back();
}

KnownCredential Server::Loop::judge_credential(Connection& connection,
                                               const std::string& credential) {
    KnownCredential made{credential, nullptr, RPC2_AUTH_TOOWEAK, {}};
    Claim claim;
    ByteWriter key;
    if (!credential.empty()) {
        auto claimed = parse_auth_sys(credential);
        if (!claimed) {
            made.refusal = RPC2_AUTH_BADCRED;
            return made;
        }
        claim = std::move(*claimed);
        key.put(std::uint32_t{claim.uid});
        key.put(std::uint32_t{claim.gid});
        for (const gid_t gid : claim.gids) key.put(std::uint32_t{gid});
    }
    const Judgement judgement = judge(connection.peer, claim, options_.policy);
    if (judgement.beyond) {
        counters.beyond_proof.fetch_add(1, std::memory_order_relaxed);
        if (!std::exchange(connection.said_beyond, true) && refused_log_.allows(now_)) {
            log_->warn(
                "credential mismatch: {} claims uid {}, gid {}, which exceeds its verified "
                "identity: {}",
                connection.describe(), claim.uid, claim.gid,
                judgement.identity ? "squashed" : "refused");
        }
    }
    if (judgement.identity) {
        made.as = std::make_shared<const ServedAs>(*judgement.identity, connection.ip);
    }
    made.key_part = connection.client_key() + key.take();
    return made;
}

void Server::Loop::serve(Connection& connection, const RpcCall& call,
                         Answer (*program)(const ExportAdapterPtr&, const Request&)) {
    Request request{call.xid, call.procedure, connection.id, connection.ip,
                    nobody(), call.arguments, &connection,   files_.numbers().now()};
    const KnownCredential* credential = nullptr;
    if (call.procedure != 0) {  // NULL is for everybody
        credential = &known(connection, call.credential);
        if (credential->as == nullptr) {
            ++connection.errors;
            connection.last_error = credential->refusal == RPC2_AUTH_TOOWEAK
                                        ? "credential exceeds the verified identity"
                                        : "malformed credential";
            return append_record(connection.out,
                                 {auth_error_reply(call.xid, credential->refusal), {}, 0});
        }
        request.as = credential->as;
    }
    const CallName name{call.program, call.procedure};
    auto answer = contain("handling an NFS request", [&] { return program(adapter_, request); });
    if (!answer) {
        ++connection.errors;
        connection.last_error = "internal error in " + name.text();
        return append_record(connection.out, {error_reply(call.xid, RPC2_SYSTEM_ERR), {}, 0});
    }
    if (auto* done = std::get_if<Reply>(&*answer)) {
        return reply(connection, std::move(*done), name);
    }
    if (auto* deferred = std::get_if<DeferredCall>(&*answer)) {
        return defer(connection, call, *credential, std::move(*deferred));
    }
    const bool bad = std::holds_alternative<BadArguments>(*answer);
    if (bad) counters.bad_arguments.fetch_add(1, std::memory_order_relaxed);
    ++connection.errors;
    connection.last_error = (bad ? "invalid arguments for " : "unknown procedure ") + name.text();
    append_record(connection.out,
                  {error_reply(call.xid, bad ? RPC2_GARBAGE_ARGS : RPC2_PROC_UNAVAIL), {}, 0});
}

void Server::Loop::defer(Connection& connection, const RpcCall& call,
                         const KnownCredential& credential, DeferredCall deferred) {
    ReplyCache& replies = credential.as->caller().uid == 0 ? replies_ : replies_to_others_;
    RequestKey key;
    if (deferred.remembered) {
        ByteWriter rest;
        for (const std::uint32_t word :
             {call.xid, call.program, call.version, call.procedure,
              static_cast<std::uint32_t>(call.arguments.size()), Crc32c::of(call.arguments)}) {
            rest.put(word);
        }
        key = credential.key_part + rest.take();
        const ReplyCache::Begun begun = replies.begin(key, now_);
        if (begun.found == ReplyCache::Found::InProgress) {
            counters.repeats_dropped.fetch_add(1, std::memory_order_relaxed);
            return;
        }
        if (begun.found == ReplyCache::Found::Done) {
            counters.repeats_replayed.fetch_add(1, std::memory_order_relaxed);
            if (!begun.unconfirmed) return append_record(connection.out, {*begun.reply, {}, 0});
            deferred.run =
                replay_if_confirmed(files_, *begun.unconfirmed, *begun.reply, deferred.failure);
            // The cache keeps the stored reply, so each further repeat is confirmed too.
            key.clear();
        }
    }
    if (pending_.size() >= options_.limits.all_calls_in_work ||
        pending_bytes_ > options_.limits.all_work_bytes) {
        // The outcome of so many is not known that nothing more is begun. That is known of this
        // one, so trying again does no harm, whatever it is.
        replies.forget(key);
        if (!deferred.failure) return;
        counters.late.fetch_add(1, std::memory_order_relaxed);
        return reply(connection, {deferred.failure(NFS3ERR_JUKEBOX), {}, NFS3ERR_JUKEBOX},
                     {call.program, call.procedure});
    }
    const std::uint64_t ticket = next_ticket_++;
    Pending pending;
    pending.connection = connection.id;
    pending.key = key;
    pending.replies = &replies;
    pending.since = now_;
    pending.bytes = call.arguments.size();
    pending.name = {call.program, call.procedure};
    if (deferred.harmless_to_repeat) pending.later = std::move(deferred.failure);
    ++connection.calls_in_work;
    connection.work_bytes += pending.bytes;
    pending_bytes_ += pending.bytes;
    pending_.emplace(ticket, std::move(pending));
    const auto to =
        std::make_shared<ReplyTo>(call.xid, [this, mailbox = mailbox_, ticket](Reply reply) {
            mailbox->post([this, ticket, reply = std::move(reply)]() mutable {
                on_answered(ticket, std::move(reply));
            });
        });
    run_change([to, key, run = std::move(deferred.run)] {
        run(key, [to](Reply reply) { to->give(std::move(reply)); });
    });
}

void Server::Loop::on_answered(std::uint64_t ticket, Reply done) {
    const auto found = pending_.find(ticket);
    if (found == pending_.end()) return;
    const Pending pending = std::move(found->second);
    pending_.erase(found);
    pending_bytes_ -= pending.bytes;
    if (!pending.key.empty() && !pending.answered) {
        pending.replies->finish(pending.key, done.head + done.data, now_);
    }
    Stream* stream = find(pending.connection);
    if (stream == nullptr) return;
    --stream->calls_in_work;
    stream->work_bytes -= pending.bytes;
    if (!pending.answered) reply(connection(*stream), std::move(done), pending.name);
    settle_later(*stream);
}

// --- What goes out ---

void Server::Loop::reply(Connection& connection, Reply done, CallName name) {
    // A name that is not there is an everyday answer.
    if (done.status != NFS3_OK && done.status != NFS3ERR_NOENT) {
        ++connection.errors;
        connection.last_error = std::string(nfs3_status_name(done.status)) + " in " + name.text();
    }
    append_record(connection.out, std::move(done));
}

}  // namespace cfsgate::gateway::nfs
