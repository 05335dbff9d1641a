// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/listings.h"

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "store/base/check.h"
#include "store/base/crc32c.h"

namespace cfsgate::gateway {
namespace {

constexpr std::uint32_t kFirstNamePosition = 1U << 30U;
/// The positions in between are for names that a collision moves down.
constexpr std::uint32_t kFirstHashPosition = kFirstNamePosition + (1U << 24U);
/// Behind a directory's last name, so that the call which only finds the end sorts nothing.
constexpr std::uint32_t kEndPosition = (1U << 31U) - 1;
constexpr std::size_t kKeptOrdersMax = 8;

}  // namespace

struct Listings::Order {
    struct Name {
        std::uint32_t position = 0;
        EntryType type = EntryType::File;
        InodeNumber inode;
        std::size_t offset = 0;  ///< in `text`
        std::size_t size = 0;
    };
    std::string_view text_of(const Name& name) const {
        return std::string_view(text).substr(name.offset, name.size);
    }

    InodeNumber directory;
    Sequence sorted_at;
    std::string text;
    std::vector<Name> names;  ///< their positions ascend strictly
};

std::uint32_t position_of(std::string_view name) {
    return kFirstHashPosition + Crc32c::of(name) % (kEndPosition - kFirstHashPosition);
}

Result<Listings::OrderPtr> Listings::sort_children(const store::ReadView& view,
                                                   InodeNumber directory) {
    auto order = std::make_shared<Order>(Order{directory, view.journal(), {}, {}});
    CFSGATE_TRY(view.children(directory, InodeNumber(), [&](const store::ReadView::Child& child) {
        order->names.push_back({position_of(child.name), child.type, child.inode,
                                order->text.size(), child.name.size()});
        order->text += child.name;
        return true;
    }));
    std::ranges::sort(order->names, [&](const Order::Name& one, const Order::Name& other) {
        if (one.position != other.position) return one.position < other.position;
        return order->text_of(one) < order->text_of(other);
    });
    std::uint32_t next = kEndPosition;
    for (Order::Name& name : order->names | std::views::reverse)
        next = name.position = std::min(name.position, next - 1);
    return order;
}

Listings::OrderPtr Listings::take(InodeNumber directory, Sequence now, bool is_start) {
    const MutexLock lock(mutex_);
    if (is_start) last_start_ = std::max(last_start_, now);
    const Sequence oldest = last_start_;
    kept_.remove_if([oldest](const OrderPtr& order) { return order->sorted_at < oldest; });
    const auto found = std::ranges::find(kept_, directory, &Order::directory);
    if (found == kept_.end()) return nullptr;
    OrderPtr order = std::move(*found);
    kept_.erase(found);
    return order;
}

void Listings::keep(OrderPtr order) {
    const MutexLock lock(mutex_);
    kept_.push_front(std::move(order));
    if (kept_.size() > kKeptOrdersMax) kept_.pop_back();
}

Status Listings::list(const store::ReadView& view, InodeNumber directory, std::uint64_t after,
                      const Sink& sink) {
    const bool is_start = after < kFirstInodePosition;
    if (after == kEndPosition) return {};
    if (!is_start && (after < kFirstNamePosition || after > kEndPosition)) {
        return view.children(directory, InodeNumber(after - kFirstInodePosition),
                             [&](const store::ReadView::Child& child) {
                                 return sink(child, child.inode.value() + kFirstInodePosition);
                             });
    }
    OrderPtr order = take(directory, view.journal(), is_start);
    if (!order) order = CFSGATE_TRY(sort_children(view, directory));
    CFSGATE_CHECK(order->directory == directory);
    const auto& names = order->names;
    for (auto name = std::ranges::upper_bound(names, after, {}, &Order::Name::position);
         name != names.end(); ++name) {
        store::ReadView::Child child{name->inode, name->type, order->text_of(*name)};
        if (order->sorted_at != view.journal()) {
            const auto now = view.lookup(directory, child.name);
            if (!now && now.error().code == Errno::NotFound) continue;
            if (!now) return tl::unexpected(now.error());
            child.inode = *now;
            child.type = CFSGATE_TRY(view.inode(*now)).type;
        }
        if (sink(child, name + 1 == names.end() ? kEndPosition : name->position)) continue;
        keep(std::move(order));
        break;
    }
    return {};
}

}  // namespace cfsgate::gateway
