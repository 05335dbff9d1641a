// SPDX-License-Identifier: Apache-2.0
// The order in which a directory is listed, and the positions at which a listing continues.
//
// A listing takes several calls, and must return each name that exists throughout exactly once. A
// save by rename gives a name another inode, so the order cannot follow the inode numbers. A position
// is therefore a hash of the name. It needs no stored state, so it is valid after a crash and on
// every node. All positions are below 2^31, for 32-bit programs.
//
// Of two names with the same hash, the first takes the position before it. Deleting the names that a
// listing has returned thus never moves another name behind it. The first can be returned twice, but
// only if a call ends exactly between the two, and the second is deleted before the next call.
//
// Releases before 0.5.0 used the inode number plus kFirstInodePosition. A listing that one of them has
// begun continues in that order.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string_view>

#include "store/base/mutex.h"
#include "store/store.h"

namespace cfsgate::gateway {

/// Positions below this are the caller's, for entries that are not stored.
inline constexpr std::uint64_t kFirstInodePosition = 32;

/// The hash that places a name. It is frozen, because clients keep positions through an upgrade.
std::uint32_t position_of(std::string_view name);

/// Keeps the sorted names of a few listings in progress, so that each is sorted once. Threads: any.
class Listings {
public:
    /// Gets a child and the position behind it. Returns false if it takes no more.
    using Sink = std::function<bool(const store::ReadView::Child&, std::uint64_t position)>;

    /// Visits the children of the directory that come after the position. Errors: those of the view.
    Status list(const store::ReadView& view, InodeNumber directory, std::uint64_t after,
                const Sink& sink) CFSGATE_EXCLUDES(mutex_);

private:
    struct Order;
    using OrderPtr = std::shared_ptr<const Order>;

    static Result<OrderPtr> sort_children(const store::ReadView& view, InodeNumber directory);
    /// Null unless the kept order has every name that the listing must return.
    OrderPtr take(InodeNumber directory, Sequence now, bool is_start) CFSGATE_EXCLUDES(mutex_);
    void keep(OrderPtr order) CFSGATE_EXCLUDES(mutex_);

    Mutex mutex_;
    std::list<OrderPtr> kept_ CFSGATE_GUARDED_BY(mutex_);  ///< the newest first
    /// A call does not say which listing it continues, so an order must be as new as every start.
    Sequence last_start_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway
