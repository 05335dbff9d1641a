// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/repeats.h"

#include <utility>

#include "gateway/fuse/connection.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::fuse {
namespace {

constexpr const char* kUnknown =
    "the daemon exited during this change, which may have been applied";

std::string name_of(FileId id) { return "inode " + std::to_string(id.value()); }

}  // namespace

bool Repeats::is_in_doubt() const {
    return Connection::request_name().is_sent_again && from_before_.is_shared();
}

void Repeats::begin(const std::function<std::vector<FileId>(KernelNode)>& files_of) {
    began_in_sync_ = from_before_.is_in_sync();
    memory_.end_gap(from_before_.version().value());
    if (!from_before_.is_shared()) return;
    for (std::uint32_t i = 0; i < MountMemory::kRequests; ++i) {
        const RequestSlot& slot = memory_.requests()[i];
        const bool is_about_content =
            slot.operation == FUSE_WRITE || slot.operation == FUSE_SETATTR;
        if (slot.number == 0 || slot.is_left == 0 || slot.version != 0 || !is_about_content)
            continue;
        for (const FileId id : files_of(KernelNode(slot.file))) {
            const auto now = files_.attributes(id);
            if (!now || to_virtual(id) || !changed_in_gap(now->version, slot.since)) continue;
            const auto file = from_before_.reopen({}, id, {.read = true});
            changed_[id] = {from_before_.last_change_of_this_node(id),
                            files_.read(*file, 0, limits::kFileBytesMax).value_or("")};
        }
    }
}

bool Repeats::changed_in_gap(Version version, std::uint64_t since) const {
    return memory_.any_gap([&](const Gap& gap) {
        return gap.ended_at >= since && version.value() > gap.ended_at &&
               version.value() <= gap.began_at;
    });
}

bool Repeats::changed_meanwhile(Version version) const {
    return changed_in_gap(version, Connection::request_name().since.value());
}

bool Repeats::claim(const std::string& work) {
    const MutexLock lock(mutex_);
    return claimed_.insert(work).second;
}

bool Repeats::claim_last_change(FileId id) {
    const auto version = from_before_.last_change_of_this_node(id);
    return version && changed_meanwhile(*version) && claim(std::to_string(version->value()));
}

void Repeats::answer_with(const Order& order, FileId id,
                          const std::optional<OpenMode>& open) const {
    ChangeEffect effect;
    effect.id = id;
    if (const auto now = files_.attributes(id)) {
        effect.entry = *now;
        effect.version = now->version;
    }
    if (open) effect.file = from_before_.reopen(order.caller, id, *open);
    order.done(std::move(effect));
}

template <class T>
bool Repeats::give_up(const FileSystem::Done<T>& done, const std::string& name) const {
    log_->warn("interrupted change to {}: {}{}; returned EIO", name, kUnknown,
               began_in_sync_ ? "" : ", and this node has no quorum");
    done(fail(Errno::InputOutput, kUnknown));
    return true;
}

bool Repeats::answer_confirmed(const Order& order, const std::function<bool()>& is_configuration,
                               const std::optional<OpenMode>& open) const {
    const auto change = Connection::change_from_before();
    if (!change) return false;
    from_before_.confirm({change->version, is_configuration(), change->is_discarded},
                         [this, order, open, id = change->file](const Status& confirmed) {
                             if (!confirmed) return order.done(tl::unexpected(confirmed.error()));
                             answer_with(order, id, open);
                         });
    return true;
}

bool Repeats::answer_applied(const Order& order, FileId parent, const std::string& name,
                             const std::optional<OpenMode>& open) const {
    return answer_confirmed(
        order, [&] { return from_before_.is_configuration(parent, name); }, open);
}

bool Repeats::answer_new(const Order& order, FileId parent, const std::string& name,
                         const std::optional<OpenMode>& open) {
    if (answer_applied(order, parent, name, open)) return true;
    if (!is_in_doubt()) return false;
    if (!began_in_sync_) return give_up(order.done, name);
    const auto there = files_.lookup(order.caller, parent, name);
    if (!there || !claim_last_change(there->id)) return false;
    answer_with(order, there->id, open);
    return true;
}

bool Repeats::answer_removal(const Order& order, FileId parent, const std::string& name) {
    if (answer_applied(order, parent, name, {})) return true;
    if (!is_in_doubt()) return false;
    if (!began_in_sync_) return give_up(order.done, name);
    const auto there = files_.lookup(order.caller, parent, name);
    // An entry's number is the version that made it: this one took the name after the removal.
    const bool is_gone = !there || changed_meanwhile(Version(there->id.value()));
    if (!is_gone || !claim(std::to_string(parent.value()) + "/" + name)) return false;
    order.done(ChangeEffect());
    return true;
}

bool Repeats::answer_rename(const Order& order, FileId parent, const std::string& name,
                            FileId new_parent, const std::string& new_name) {
    const auto is_configuration = [&] {
        return from_before_.is_configuration(parent, name) ||
               from_before_.is_configuration(new_parent, new_name);
    };
    if (answer_confirmed(order, is_configuration)) return true;
    if (!is_in_doubt()) return false;
    if (!began_in_sync_) return give_up(order.done, name);
    const auto from = files_.lookup(order.caller, parent, name);
    if (from && !changed_meanwhile(Version(from->id.value()))) return false;
    const auto to = files_.lookup(order.caller, new_parent, new_name);
    if (!to || !claim_last_change(to->id)) return give_up(order.done, name);
    answer_with(order, to->id, {});
    return true;
}

bool Repeats::answer_write(const OpenFile& file, std::string_view data, std::uint64_t offset,
                           bool append, const FileSystem::Done<std::uint32_t>& done) {
    if (const auto change = Connection::change_from_before()) {
        from_before_.confirm(
            {change->version, from_before_.is_configuration(file.id()), change->is_discarded},
            [done, bytes = change->bytes](const Status& confirmed) {
                confirmed ? done(bytes) : done(tl::unexpected(confirmed.error()));
            });
        return true;
    }
    if (!is_in_doubt() || file.is_virtual() || file.is_reused()) return false;
    if (!began_in_sync_) return give_up(done, name_of(file.id()));
    const auto found = changed_.find(file.id());
    if (found == changed_.end()) return false;
    const auto& [by_this_node, content] = found->second;
    if (append) offset = content.size() - std::min(content.size(), data.size());
    const bool is_there =
        offset <= content.size() && content.compare(offset, data.size(), data) == 0;
    if (!by_this_node || !is_there || !claim(std::to_string(by_this_node->value())))
        return give_up(done, name_of(file.id()));
    done(static_cast<std::uint32_t>(data.size()));
    return true;
}

bool Repeats::answer_truncation(FileId id, std::uint64_t size, const FileSystem::Done<void>& done) {
    if (const auto change = Connection::change_from_before()) {
        from_before_.confirm(
            {change->version, from_before_.is_configuration(id), change->is_discarded}, done);
        return true;
    }
    if (!is_in_doubt() || to_virtual(id)) return false;
    if (!began_in_sync_) return give_up(done, name_of(id));
    const auto found = changed_.find(id);
    if (found == changed_.end()) return false;
    const auto& [by_this_node, content] = found->second;
    if (!by_this_node || content.size() != size || !claim(std::to_string(by_this_node->value())))
        return give_up(done, name_of(id));
    done({});
    return true;
}

}  // namespace cfsgate::gateway::fuse
