// SPDX-License-Identifier: Apache-2.0
#include "tests/support/fake_corosync.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <functional>

#include <corosync/cmap.h>
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <corosync/votequorum.h>

#include "store/base/check.h"

namespace cfsgate::test {
namespace {

/// Things to be dispatched, and a descriptor that is readable while there are any.
class EventQueue {
public:
    EventQueue() : descriptor_(::eventfd(0, EFD_SEMAPHORE | EFD_NONBLOCK | EFD_CLOEXEC)) {}
    ~EventQueue() { ::close(descriptor_); }
    EventQueue(const EventQueue&) = delete;
    EventQueue& operator=(const EventQueue&) = delete;

    int descriptor() const { return descriptor_; }
    void push(std::function<void()> event) {
        events_.push_back(std::move(event));
        ::eventfd_write(descriptor_, 1);
    }
    std::function<void()> pop() {
        if (events_.empty()) return {};
        auto event = std::move(events_.front());
        events_.pop_front();
        eventfd_t count = 0;
        ::eventfd_read(descriptor_, &count);
        return event;
    }

private:
    int descriptor_;
    std::deque<std::function<void()>> events_;
};

struct Group {
    cpg_model_v1_data_t callbacks{};
    void* context = nullptr;
    std::string name;  ///< empty: not joined
    EventQueue events;
};

FakeCorosync* the_one = nullptr;

}  // namespace

struct FakeCorosync::State {
    std::mutex mutex;
    std::uint32_t node = 0;
    std::uint64_t last_handle = 0;
    std::map<std::uint64_t, Group> groups;
    std::deque<FakeRequest> requests;
    bool joins_refused = false;
    bool messages_refused = false;
    std::function<void(const std::string&)> handle_changed = [](const std::string&) {};

    std::unique_ptr<EventQueue> quorum_events;
    quorum_callbacks_t quorum_callbacks{};
    const void* quorum_context = nullptr;
    bool quorate = false;
    std::vector<std::uint32_t> ring;

    std::unique_ptr<EventQueue> map_events;
    cmap_notify_fn_t map_changed = nullptr;
    void* map_user = nullptr;
    std::map<std::string, Value> keys;
    std::vector<std::string> listed;  ///< what an iteration has yet to say

    void push_quorum() {
        if (!quorum_events) return;
        quorum_events->push([this, now = quorate, nodes = ring]() mutable {
            quorum_callbacks.quorum_notify_fn(
                1, now ? 1 : 0, 1, static_cast<std::uint32_t>(nodes.size()), nodes.data());
        });
    }
    /// The handle that is in that group; null: none.
    std::pair<const std::uint64_t, Group>* joined(const std::string& name) {
        for (auto& group : groups) {
            if (group.second.name == name) return &group;
        }
        return nullptr;
    }
};

namespace {

using Lock = std::lock_guard<std::mutex>;

FakeCorosync::State& state() {
    CFSGATE_CHECK(the_one != nullptr);
    return the_one->state();
}

std::string name_of(const cpg_name* group) { return {group->value, group->length - 1}; }

cpg_name to_name(const std::string& group) {
    cpg_name name{};
    name.length = static_cast<std::uint32_t>(group.size() + 1);
    std::memcpy(name.value, group.data(), group.size());
    return name;
}

/// What has arrived, one or all, without the lock.
cs_error_t dispatch(EventQueue* events, bool all) {
    for (bool first = true;; first = false) {
        std::function<void()> event;
        {
            const Lock lock(state().mutex);
            event = events->pop();
        }
        if (!event) return first && !all ? CS_ERR_TRY_AGAIN : CS_OK;
        event();
        if (!all) return CS_OK;
    }
}

template <class T>
cs_error_t get_key(const char* key, T& value) {
    const Lock lock(state().mutex);
    const auto found = state().keys.find(key);
    if (found == state().keys.end()) return CS_ERR_NOT_EXIST;
    if (const auto* const why = std::get_if<FakeCorosync::Unreadable>(&found->second)) {
        return *why == FakeCorosync::Unreadable::Gone ? CS_ERR_NOT_EXIST : CS_ERR_TRY_AGAIN;
    }
    const T* const stored = std::get_if<T>(&found->second);
    if (stored == nullptr) return CS_ERR_INVALID_PARAM;
    value = *stored;
    return CS_OK;
}

}  // namespace

FakeCorosync::FakeCorosync(std::uint32_t node) : state_(std::make_unique<State>()) {
    CFSGATE_CHECK(the_one == nullptr);
    state_->node = node;
    the_one = this;
}
FakeCorosync::~FakeCorosync() { the_one = nullptr; }

FakeMember FakeCorosync::self() const {
    return {state_->node, static_cast<std::uint32_t>(::getpid())};
}

void FakeCorosync::tell_quorum(bool quorate, std::vector<std::uint32_t> ring) {
    const Lock lock(state_->mutex);
    state_->quorate = quorate;
    state_->ring = std::move(ring);
    state_->push_quorum();
}

void FakeCorosync::tell_view(const std::string& group, std::vector<FakeMember> members,
                             bool joined) {
    const Lock lock(state_->mutex);
    auto* const to = state_->joined(group);
    if (to == nullptr) return;
    const std::uint64_t handle = to->first;
    to->second.events.push([this, handle, group, members = std::move(members), joined] {
        std::vector<cpg_address> list;
        for (const auto& [node, pid] : members) list.push_back({node, pid, 0});
        const cpg_name name = to_name(group);
        state_->groups.at(handle).callbacks.cpg_confchg_fn(handle, &name, list.data(), list.size(),
                                                           nullptr, 0, list.data(), joined ? 1 : 0);
    });
}

void FakeCorosync::deliver(const std::string& group, const FakeMember& from, std::string bytes) {
    const Lock lock(state_->mutex);
    auto* const to = state_->joined(group);
    if (to == nullptr) return;
    const std::uint64_t handle = to->first;
    to->second.events.push([this, handle, group, from, bytes = std::move(bytes)]() mutable {
        const cpg_name name = to_name(group);
        state_->groups.at(handle).callbacks.cpg_deliver_fn(handle, &name, from.first, from.second,
                                                           bytes.data(), bytes.size());
    });
}

void FakeCorosync::set_keys(std::map<std::string, Value> keys, bool notify) {
    const Lock lock(state_->mutex);
    state_->keys = std::move(keys);
    if (!notify || !state_->map_events) return;
    state_->map_events->push(
        [this] { state_->map_changed(1, 1, CMAP_TRACK_MODIFY, "", {}, {}, state_->map_user); });
}

void FakeCorosync::refuse_to_join(bool refuse) {
    const Lock lock(state_->mutex);
    state_->joins_refused = refuse;
}

void FakeCorosync::refuse_messages(bool refuse) {
    const Lock lock(state_->mutex);
    state_->messages_refused = refuse;
}

void FakeCorosync::on_handle_change(std::function<void(const std::string&)> report) {
    state_->handle_changed = std::move(report);
}

std::optional<FakeRequest> FakeCorosync::take_request() {
    const Lock lock(state_->mutex);
    if (state_->requests.empty()) return std::nullopt;
    FakeRequest request = std::move(state_->requests.front());
    state_->requests.pop_front();
    return request;
}

}  // namespace cfsgate::test

// --- The libraries ---

using cfsgate::test::FakeRequest;
using cfsgate::test::Lock;
using cfsgate::test::state;

cs_error_t cpg_model_initialize(cpg_handle_t* handle, cpg_model_t, cpg_model_data_t* model,
                                void* context) {
    const Lock lock(state().mutex);
    *handle = ++state().last_handle;
    auto& group = state().groups[*handle];
    std::memcpy(&group.callbacks, model, sizeof(group.callbacks));
    group.context = context;
    return CS_OK;
}

cs_error_t cpg_finalize(cpg_handle_t handle) {
    const Lock lock(state().mutex);
    const auto found = state().groups.find(handle);
    if (!found->second.name.empty()) {
        state().requests.push_back({FakeRequest::Kind::Leave, found->second.name, {}});
    }
    state().groups.erase(found);
    return CS_OK;
}

cs_error_t cpg_fd_get(cpg_handle_t handle, int* fd) {
    const Lock lock(state().mutex);
    *fd = state().groups.at(handle).events.descriptor();
    return CS_OK;
}

cs_error_t cpg_context_get(cpg_handle_t handle, void** context) {
    const Lock lock(state().mutex);
    *context = state().groups.at(handle).context;
    return CS_OK;
}

cs_error_t cpg_local_get(cpg_handle_t, unsigned int* node) {
    *node = state().node;
    return CS_OK;
}

cs_error_t cpg_join(cpg_handle_t handle, const cpg_name* group) {
    const Lock lock(state().mutex);
    if (state().joins_refused) return CS_ERR_TRY_AGAIN;
    const std::string name = cfsgate::test::name_of(group);
    state().groups.at(handle).name = name;
    state().requests.push_back({FakeRequest::Kind::Join, name, {}});
    return CS_OK;
}

cs_error_t cpg_leave(cpg_handle_t handle, const cpg_name*) {
    const Lock lock(state().mutex);
    auto& name = state().groups.at(handle).name;
    state().requests.push_back({FakeRequest::Kind::Leave, name, {}});
    name.clear();
    return CS_OK;
}

cs_error_t cpg_dispatch(cpg_handle_t handle, cs_dispatch_flags_t) {
    return cfsgate::test::dispatch(&state().groups.at(handle).events, false);
}

cs_error_t cpg_mcast_joined(cpg_handle_t handle, cpg_guarantee_t, const iovec* parts,
                            unsigned int count) {
    const Lock lock(state().mutex);
    if (state().messages_refused) return CS_ERR_TRY_AGAIN;
    std::string bytes;
    for (unsigned int i = 0; i < count; ++i) {
        bytes.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
    }
    state().requests.push_back(
        {FakeRequest::Kind::Message, state().groups.at(handle).name, std::move(bytes)});
    return CS_OK;
}

cs_error_t quorum_initialize(quorum_handle_t* handle, quorum_callbacks_t* callbacks,
                             std::uint32_t* type) {
    state().handle_changed(__func__);
    const Lock lock(state().mutex);
    *handle = 1;
    *type = QUORUM_SET;
    state().quorum_callbacks = *callbacks;
    state().quorum_events = std::make_unique<cfsgate::test::EventQueue>();
    return CS_OK;
}

cs_error_t quorum_finalize(quorum_handle_t) {
    state().handle_changed(__func__);
    const Lock lock(state().mutex);
    state().quorum_events.reset();
    return CS_OK;
}

cs_error_t quorum_fd_get(quorum_handle_t, int* fd) {
    *fd = state().quorum_events->descriptor();
    return CS_OK;
}

cs_error_t quorum_context_set(quorum_handle_t, const void* context) {
    state().quorum_context = context;
    return CS_OK;
}

cs_error_t quorum_context_get(quorum_handle_t, const void** context) {
    *context = state().quorum_context;
    return CS_OK;
}

cs_error_t quorum_trackstart(quorum_handle_t, unsigned int) {
    const Lock lock(state().mutex);
    state().push_quorum();
    return CS_OK;
}

cs_error_t quorum_dispatch(quorum_handle_t, cs_dispatch_flags_t) {
    return cfsgate::test::dispatch(state().quorum_events.get(), true);
}

cs_error_t votequorum_initialize(votequorum_handle_t* handle, votequorum_callbacks_t* callbacks) {
    state().handle_changed(__func__);
    if (callbacks == nullptr) return CS_ERR_INVALID_PARAM;
    *handle = 1;
    return CS_OK;
}

cs_error_t votequorum_finalize(votequorum_handle_t) {
    state().handle_changed(__func__);
    return CS_OK;
}

cs_error_t votequorum_getinfo(votequorum_handle_t, unsigned int, votequorum_info* info) {
    const Lock lock(state().mutex);
    *info = {};
    info->node_votes = 1;
    info->total_votes = static_cast<unsigned int>(state().ring.size());
    info->highest_expected = 3;
    info->quorum = 2;
    info->flags = state().quorate ? VOTEQUORUM_INFO_QUORATE : 0;
    return CS_OK;
}

cs_error_t cmap_initialize(cmap_handle_t* handle) {
    state().handle_changed(__func__);
    const Lock lock(state().mutex);
    *handle = 1;
    state().map_events = std::make_unique<cfsgate::test::EventQueue>();
    return CS_OK;
}

/// The map of statistics has no events here, and the same keys.
constexpr cmap_handle_t kStatistics = 2;

cs_error_t cmap_initialize_map(cmap_handle_t* handle, cmap_map_t) {
    state().handle_changed(__func__);
    *handle = kStatistics;
    return CS_OK;
}

cs_error_t cmap_finalize(cmap_handle_t handle) {
    state().handle_changed(__func__);
    const Lock lock(state().mutex);
    if (handle != kStatistics) state().map_events.reset();
    return CS_OK;
}

cs_error_t cmap_fd_get(cmap_handle_t, int* fd) {
    *fd = state().map_events->descriptor();
    return CS_OK;
}

cs_error_t cmap_dispatch(cmap_handle_t, cs_dispatch_flags_t) {
    return cfsgate::test::dispatch(state().map_events.get(), true);
}

cs_error_t cmap_track_add(cmap_handle_t, const char*, std::int32_t, cmap_notify_fn_t notify,
                          void* user, cmap_track_handle_t* handle) {
    state().handle_changed(__func__);
    const Lock lock(state().mutex);
    *handle = 1;
    state().map_changed = notify;
    state().map_user = user;
    return CS_OK;
}

cs_error_t cmap_get_uint8(cmap_handle_t, const char* key, std::uint8_t* value) {
    std::uint32_t found = 0;
    const cs_error_t answer = cfsgate::test::get_key(key, found);
    *value = static_cast<std::uint8_t>(found);
    return answer;
}

cs_error_t cmap_get_int32(cmap_handle_t, const char* key, std::int32_t* value) {
    std::uint32_t found = 0;
    const cs_error_t answer = cfsgate::test::get_key(key, found);
    *value = static_cast<std::int32_t>(found);
    return answer;
}

cs_error_t cmap_get_uint32(cmap_handle_t, const char* key, std::uint32_t* value) {
    return cfsgate::test::get_key(key, *value);
}

cs_error_t cmap_get_uint64(cmap_handle_t, const char* key, std::uint64_t* value) {
    return cfsgate::test::get_key(key, *value);
}

cs_error_t cmap_get_string(cmap_handle_t, const char* key, char** value) {
    std::string found;
    const cs_error_t answer = cfsgate::test::get_key(key, found);
    if (answer == CS_OK) *value = ::strdup(found.c_str());
    return answer;
}

cs_error_t cmap_iter_init(cmap_handle_t, const char* prefix, cmap_iter_handle_t* handle) {
    const Lock lock(state().mutex);
    *handle = 1;
    state().listed.clear();
    for (const auto& [key, value] : state().keys) {
        if (key.starts_with(prefix)) state().listed.push_back(key);
    }
    return CS_OK;
}

cs_error_t cmap_iter_next(cmap_handle_t, cmap_iter_handle_t, char* key, std::size_t*,
                          cmap_value_types_t*) {
    const Lock lock(state().mutex);
    if (state().listed.empty()) return CS_ERR_NO_SECTIONS;
    std::strcpy(key, state().listed.back().c_str());
    state().listed.pop_back();
    return CS_OK;
}

cs_error_t cmap_iter_finalize(cmap_handle_t, cmap_iter_handle_t) { return CS_OK; }
