// SPDX-License-Identifier: Apache-2.0
// Makes a handler a callback for libfuse, which is C: an exception must not pass through it.
#pragma once

#include "gateway/fuse/reply.h"
#include "store/base/contain.h"

namespace cfsgate::gateway::fuse {

/// Callback<do_lookup>::run. After an exception the request is answered with EIO. Where the handler has made
/// a Reply of it, that one answers; a handler that answers by itself must do so last.
template <auto kHandler>
struct Callback;

template <class... Args, void (*kHandler)(fuse_req_t, Args...)>
struct Callback<kHandler> {
    static void run(fuse_req_t request, Args... arguments) noexcept {
        Reply::made_on_this_thread() = false;
        const bool done =
            contain("handling a FUSE request", [&] { kHandler(request, arguments...); });
        if (!done && !Reply::made_on_this_thread()) fuse_reply_err(request, EIO);
    }
};

}  // namespace cfsgate::gateway::fuse
