// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/mount.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <thread>

#include "gateway/fuse/adapter.h"
#include "gateway/fuse/request_loop.h"
#include "store/base/mount_table.h"

namespace cfsgate::gateway::fuse {
namespace {

/// The connection's number is the minor of the mount's device, by the kernel's own list: nothing
/// here may touch the mount.
std::uint32_t find_connection(const std::string& mount_point) {
    const auto table = read_mount_table();
    const MountEntry* mount = table ? find_mount(*table, mount_point) : nullptr;
    return mount != nullptr ? mount->device_minor : 0;
}

/// How long requests under way are waited for before the next process gets them.
constexpr std::chrono::milliseconds kFinishing{500};
constexpr std::chrono::milliseconds kWhileFinishing{1};

class MountImpl final : public Mount {
public:
    MountImpl(FileSystem& files, std::unique_ptr<Connection> to_kernel, std::string mount_point,
              Logger log)
        : mount_point_(std::move(mount_point)),
          to_kernel_(std::move(to_kernel)),
          adapter_(files, *to_kernel_, std::move(log)) {}
    ~MountImpl() override {
        if (session_ == nullptr) return;
        unmount();
        fuse_session_destroy(session_);
    }

    Status start() {
        fuse_args args = FUSE_ARGS_INIT(0, nullptr);
        if (fuse_opt_add_arg(&args, "cfsgated") == 0) {
            session_ = fuse_session_new(&args, &operations(), sizeof(fuse_lowlevel_ops), &adapter_);
        }
        fuse_opt_free_args(&args);
        if (session_ == nullptr)
            return fail(Errno::InputOutput, "libfuse rejected the mount options");
        CFSGATE_TRY(to_kernel_->attach(session_, [](int, iovec* parts, int count, void* adapter) {
            return static_cast<MountAdapter*>(adapter)->connection.answer(parts, count);
        }));
        mounted_ = true;
        loop_ = std::make_unique<RequestLoop>(session_, *to_kernel_);
        connection_ = find_connection(mount_point_);
        if (to_kernel_->is_taken_over()) adapter_.restore();
        adapter_.files.add_invalidation_sink(
            [this](const std::vector<store::Change>& changes) { adapter_.changed(changes); });
        adapter_.files.add_transfer_sink([this] {
            adapter_.handles.note_transfer();
            adapter_.nodes.note_transfer();
        });
        Continuation(adapter_.files).observe_discards([this](Version kept) {
            to_kernel_->note_discard(kept);
            adapter_.handles.note_discard(adapter_.files, kept);
        });
        return {};
    }

    int serve() override {
        adapter_.repeats.begin([this](KernelNode node) {
            std::vector<FileId> files{adapter_.nodes.occupant(node).value_or(file_of(node))};
            for (const HandlePtr& handle : adapter_.handles.open_on(node))
                files.push_back(handle->file->id());
            return files;
        });
        to_kernel_->memory().name().successor = 0;
        to_kernel_->memory().name().served_by = ::getpid();
        to_kernel_->memory().name().unserved_since = 0;
        to_kernel_->ask_again(adapter_.log);
        // Its thread may wait for a page that somebody reads, so somebody must answer him: not before, and if the mount
        // stays, not after.
        adapter_.cache.start(session_);
        const int error = loop_->run([this] {
            if (leaves_) adapter_.cache.stop();
        });
        return stopping_ ? 0 : error;
    }

    void stop() noexcept override {
        stopping_ = true;
        loop_->end();
    }

    void stop_and_leave() noexcept override {
        leaves_ = true;
        stop();
    }

    void unmount() override {
        if (!mounted_) return;
        mounted_ = false;
        // Nobody answers any more. Forcing ends what still waits, and with it a notification that
        // waits for a page; only then may the notifier's descriptor be closed.
        ::umount2(mount_point_.c_str(), MNT_FORCE | MNT_DETACH);
        adapter_.held.stop();
        stop_parts();
    }

    void leave() override {
        const auto deadline = std::chrono::steady_clock::now() + kFinishing;
        while (to_kernel_->under_way() > 0 && std::chrono::steady_clock::now() < deadline) {
            std::this_thread::sleep_for(kWhileFinishing);
        }
        mounted_ = false;
        to_kernel_->fall_silent();
        adapter_.held.leave();
        adapter_.held.stop();
        stop_parts();
    }

    Result<MountDescriptors> descriptors() const override { return to_kernel_->descriptors(); }

    std::uint32_t connection() const override { return connection_; }

    responses::Mount status() const override {
        return {.point = mount_point_,
                .fuse_connection = connection_,
                .requests = adapter_.requests.load(std::memory_order_relaxed),
                .interrupted = adapter_.interrupts.count(),
                .notifications = adapter_.cache.notifications(),
                .held_truncations = adapter_.held.count()};
    }

private:
    void stop_parts() {
        adapter_.locks.stop();
        adapter_.interrupts.stop();
        adapter_.cache.stop();
    }

    std::string mount_point_;
    std::unique_ptr<Connection> to_kernel_;
    MountAdapter adapter_;
    fuse_session* session_ = nullptr;
    bool mounted_ = false;
    std::uint32_t connection_ = 0;
    std::unique_ptr<RequestLoop> loop_;
    std::atomic<bool> stopping_{false};
    std::atomic<bool> leaves_{false};
};

Result<std::unique_ptr<MountMemory>> look_into(const MountDescriptors& mount) {
    return MountMemory::open(UniqueFd(::fcntl(mount.memory.get(), F_DUPFD_CLOEXEC, 0)));
}

}  // namespace

Result<std::string> place_of(const MountDescriptors& from_before) {
    return std::string(CFSGATE_TRY(look_into(from_before))->name().place.data());
}

Status name_successor(const MountDescriptors& of, pid_t successor) {
    CFSGATE_TRY(look_into(of))->name().successor = successor;
    return {};
}

pid_t successor_of(const MountDescriptors& mount) {
    const auto memory = look_into(mount);
    return memory ? (*memory)->name().successor.load() : 0;
}

void name_server(const MountDescriptors& of, pid_t server) {
    if (const auto memory = look_into(of)) (*memory)->name().served_by = server;
}

std::chrono::milliseconds unserved_for(const MountDescriptors& mount) {
    const auto memory = look_into(mount);
    if (!memory) return {};
    const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::steady_clock::now().time_since_epoch());
    std::int64_t none = 0;
    (*memory)->name().unserved_since.compare_exchange_strong(none, now.count());
    return now - std::chrono::milliseconds((*memory)->name().unserved_since);
}

pid_t server_of(const MountDescriptors& mount) {
    const auto memory = look_into(mount);
    return memory ? (*memory)->name().served_by.load() : 0;
}

Result<std::unique_ptr<Mount>> Mount::create(FileSystem& files, std::string mount_point,
                                             Logger log) {
    auto to_kernel = CFSGATE_TRY(Connection::mount(mount_point));
    MountName& name = to_kernel->memory().name();
    name.file_system = files.id();
    mount_point.copy(name.place.data(), name.place.size() - 1);
    auto mount = std::make_unique<MountImpl>(files, std::move(to_kernel), std::move(mount_point),
                                             std::move(log));
    CFSGATE_TRY(mount->start());
    return mount;
}

Result<std::unique_ptr<Mount>> Mount::take_over(FileSystem& files, std::string mount_point,
                                                MountDescriptors from_before, Version head,
                                                Logger log) {
    auto to_kernel = CFSGATE_TRY(Connection::take_over(std::move(from_before), head));
    if (!files.was_id(to_kernel->memory().name().file_system)) {
        return fail(Errno::StaleHandle, "the previous daemon used a different store");
    }
    auto mount = std::make_unique<MountImpl>(files, std::move(to_kernel), std::move(mount_point),
                                             std::move(log));
    CFSGATE_TRY(mount->start());
    return mount;
}

}  // namespace cfsgate::gateway::fuse
