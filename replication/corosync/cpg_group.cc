// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/cpg_group.h"

#include <sys/uio.h>
#include <unistd.h>

#include <corosync/cpg.h>

#include "replication/corosync/corosync_error.h"
#include "store/base/contain.h"

namespace cfsgate::replication {

namespace {

std::vector<Member> to_members(const cpg_address* list, std::size_t count) {
    std::vector<Member> members;
    members.reserve(count);
    for (std::size_t i = 0; i < count; ++i) {
        members.push_back({NodeId(list[i].nodeid), list[i].pid});
    }
    return members;
}

/// The group that the handle was made for.
CpgGroup& owner_of(cpg_handle_t handle) {
    void* owner = nullptr;
    cpg_context_get(handle, &owner);
    return *static_cast<CpgGroup*>(owner);
}

}  // namespace

template <class Event>
void CpgGroup::take(const Event& event) noexcept {
    if (failed_ || !contain("receiving CPG messages", event)) failed_ = true;
}

Result<std::unique_ptr<CpgGroup>> CpgGroup::connect(std::string_view name, GroupEvents events) {
    if (name.empty() || name.size() >= CPG_MAX_NAME_LENGTH) {
        return fail(Errno::NameTooLong, "the group name is empty or too long");
    }
    cpg_model_v1_data_t callbacks{};
    callbacks.cpg_deliver_fn = [](cpg_handle_t from, const cpg_name*, std::uint32_t node,
                                  std::uint32_t pid, void* bytes, std::size_t size) noexcept {
        CpgGroup& group = owner_of(from);
        group.take([&] {
            group.events_.on_message({NodeId(node), pid}, {static_cast<const char*>(bytes), size});
        });
    };
    callbacks.cpg_confchg_fn = [](cpg_handle_t from, const cpg_name*, const cpg_address* members,
                                  std::size_t member_count, const cpg_address* left,
                                  std::size_t left_count, const cpg_address*,
                                  std::size_t joined_count) noexcept {
        CpgGroup& group = owner_of(from);
        group.take([&] {
            group.events_.on_view(to_members(members, member_count), joined_count > 0,
                                  to_members(left, left_count));
        });
    };
    // libcpg wants the address of what the structures of all models begin with.
    void* const model = &callbacks;
    std::unique_ptr<CpgGroup> made(new CpgGroup(name, std::move(events)));
    cpg_handle_t handle = 0;
    CFSGATE_TRY(
        check_corosync(cpg_model_initialize(&handle, CPG_MODEL_V1,
                                            static_cast<cpg_model_data_t*>(model), made.get()),
                       "cpg_model_initialize"));
    made->handle_ = handle;
    CFSGATE_TRY(check_corosync(cpg_fd_get(handle, &made->descriptor_), "cpg_fd_get"));
    unsigned int node = 0;
    CFSGATE_TRY(check_corosync(cpg_local_get(handle, &node), "cpg_local_get"));
    made->self_ = {NodeId(node), static_cast<std::uint32_t>(getpid())};
    return made;
}

CpgGroup::CpgGroup(std::string_view group, GroupEvents events)
    : group_(group), events_(std::move(events)) {}

CpgGroup::~CpgGroup() {
    if (handle_) cpg_finalize(*handle_);
}

Status CpgGroup::join() {
    cpg_name name{};
    group_.copy(name.value, group_.size());
    name.length = static_cast<std::uint32_t>(group_.size() + 1);
    return check_corosync(cpg_join(handle_.value(), &name), "cpg_join");
}

Status CpgGroup::dispatch_one() {
    const cs_error_t result = cpg_dispatch(handle_.value(), CS_DISPATCH_ONE_NONBLOCKING);
    if (failed_) return fail(Errno::InputOutput, "an internal error");
    return check_corosync(result, "cpg_dispatch");
}

Status CpgGroup::multicast(std::string_view bytes) {
    // A large message must be one part: libcpg cuts each part on its own.
    const iovec part{const_cast<char*>(bytes.data()), bytes.size()};
    return check_corosync(cpg_mcast_joined(handle_.value(), CPG_TYPE_AGREED, &part, 1),
                          "cpg_mcast_joined");
}

}  // namespace cfsgate::replication
