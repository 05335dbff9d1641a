// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/quorum_source.h"

#include <cstring>
#include <utility>

#include <corosync/quorum.h>
#include <corosync/votequorum.h>

#include "replication/corosync/corosync_error.h"
#include "replication/corosync/handle_tables.h"
#include "store/base/contain.h"

namespace cfsgate::replication {

namespace {

QuorumSource& source_of(quorum_handle_t handle) {
    const void* context = nullptr;
    quorum_context_get(handle, &context);
    return *static_cast<QuorumSource*>(const_cast<void*>(context));
}

std::optional<QDeviceFlags> to_device_flags(std::uint32_t flags) {
    if ((flags & VOTEQUORUM_INFO_QDEVICE_REGISTERED) == 0) return {};
    return QDeviceFlags{.alive = (flags & VOTEQUORUM_INFO_QDEVICE_ALIVE) != 0,
                        .casts_vote = (flags & VOTEQUORUM_INFO_QDEVICE_CAST_VOTE) != 0,
                        .master_wins = (flags & VOTEQUORUM_INFO_QDEVICE_MASTER_WINS) != 0};
}

Votes to_facts(const votequorum_info& info) {
    Votes facts;
    facts.own = info.node_votes;
    facts.expected = info.highest_expected;
    facts.total = info.total_votes;
    facts.needed = info.quorum;
    facts.quorate = (info.flags & VOTEQUORUM_INFO_QUORATE) != 0;
    facts.last_man_standing = (info.flags & VOTEQUORUM_INFO_LAST_MAN_STANDING) != 0;
    facts.device_flags = to_device_flags(info.flags);
    if (facts.device_flags) {
        const std::size_t length = strnlen(info.qdevice_name, sizeof(info.qdevice_name));
        if (length > 0) facts.device.emplace(info.qdevice_name, length);
        facts.device_votes = info.qdevice_votes;
    }
    return facts;
}

}  // namespace

Result<std::unique_ptr<QuorumSource>> QuorumSource::connect(OnQuorum on_quorum) {
    std::unique_ptr<QuorumSource> made(new QuorumSource(std::move(on_quorum)));
    quorum_callbacks_t callbacks{};
    callbacks.quorum_notify_fn = [](quorum_handle_t from, std::uint32_t quorate, std::uint64_t,
                                    std::uint32_t count, std::uint32_t* list) noexcept {
        QuorumSource& source = source_of(from);
        const bool taken = contain("handling a quorum notification", [&] {
            std::vector<NodeId> members;
            for (std::uint32_t i = 0; i < count; ++i) members.emplace_back(list[i]);
            source.notices_.push_back({quorate != 0, std::move(members)});
        });
        source.failed_ = source.failed_ || !taken;
    };
    std::uint32_t type = 0;
    quorum_handle_t quorum = 0;
    CFSGATE_TRY(check_corosync(change_quorum_handles(quorum_initialize, &quorum, &callbacks, &type),
                               "quorum_initialize"));
    made->quorum_ = quorum;
    if (type != QUORUM_SET) {
        return fail(Errno::NotSupported, "corosync.conf has no quorum provider");
    }
    votequorum_handle_t votequorum = 0;
    // Some versions of the library dereference the pointer without checking it (corosync issue 838).
    votequorum_callbacks_t no_callbacks{};
    CFSGATE_TRY(
        check_corosync(change_quorum_handles(votequorum_initialize, &votequorum, &no_callbacks),
                       "votequorum_initialize"));
    made->votequorum_ = votequorum;
    CFSGATE_TRY(check_corosync(quorum_fd_get(quorum, &made->descriptor_), "quorum_fd_get"));
    CFSGATE_TRY(check_corosync(quorum_context_set(quorum, made.get()), "quorum_context_set"));
    CFSGATE_TRY(check_corosync(quorum_trackstart(quorum, CS_TRACK_CHANGES), "quorum_trackstart"));
    return made;
}

QuorumSource::~QuorumSource() {
    if (votequorum_) change_quorum_handles(votequorum_finalize, *votequorum_);
    if (quorum_) change_quorum_handles(quorum_finalize, *quorum_);
}

Status QuorumSource::dispatch() {
    const cs_error_t result = quorum_dispatch(quorum_.value(), CS_DISPATCH_ALL);
    for (Notice& notice : std::exchange(notices_, {})) {
        on_quorum_(notice.quorate, std::move(notice.members));
    }
    if (failed_) return fail(Errno::InputOutput, "a quorum notification was lost");
    return check_corosync(result, "quorum_dispatch");
}

Result<Votes> QuorumSource::votes() const {
    votequorum_info info{};
    const unsigned int this_node = 0;
    CFSGATE_TRY(check_corosync(votequorum_getinfo(votequorum_.value(), this_node, &info),
                               "votequorum_getinfo"));
    return to_facts(info);
}

Status QuorumSource::expect(std::uint32_t votes) const {
    return check_corosync(votequorum_setexpected(votequorum_.value(), votes),
                          "votequorum_setexpected");
}

Status QuorumSource::weigh(std::uint32_t votes) const {
    votequorum_info info{};
    const unsigned int this_node = 0;
    CFSGATE_TRY(check_corosync(votequorum_getinfo(votequorum_.value(), this_node, &info),
                               "votequorum_getinfo"));
    return check_corosync(votequorum_setvotes(votequorum_.value(), info.node_id, votes),
                          "votequorum_setvotes");
}

}  // namespace cfsgate::replication
