// SPDX-License-Identifier: Apache-2.0
// libnfs 4 to 6 behind one interface. Its raw headers need the first one before them.
#pragma once

// clang-format off
#include <nfsc/libnfs.h>
#include <nfsc/libnfs-raw.h>
#include <nfsc/libnfs-raw-mount.h>
#include <nfsc/libnfs-raw-nfs.h>
// clang-format on

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>

#ifdef LIBNFS_API_V2
/// libnfs 6 has replaced each rpc_NAME_async, which returns 0 for success, with rpc_NAME_task.
#define CFSGATE_RPC_ASYNC(name)                                        \
    inline constexpr auto rpc_##name##_async = [](auto... arguments) { \
        return rpc_##name##_task(arguments...) != nullptr ? 0 : -1;    \
    }
CFSGATE_RPC_ASYNC(mount3_mnt);
CFSGATE_RPC_ASYNC(mount3_null);
CFSGATE_RPC_ASYNC(nfs3_access);
CFSGATE_RPC_ASYNC(nfs3_create);
CFSGATE_RPC_ASYNC(nfs3_fsinfo);
CFSGATE_RPC_ASYNC(nfs3_getattr);
CFSGATE_RPC_ASYNC(nfs3_lookup);
CFSGATE_RPC_ASYNC(nfs3_null);
CFSGATE_RPC_ASYNC(nfs3_readdirplus);
CFSGATE_RPC_ASYNC(nfs3_readlink);
CFSGATE_RPC_ASYNC(nfs3_remove);
CFSGATE_RPC_ASYNC(nfs3_rename);
CFSGATE_RPC_ASYNC(nfs3_rmdir);
CFSGATE_RPC_ASYNC(nfs3_setattr);
CFSGATE_RPC_ASYNC(nfs3_write);
#undef CFSGATE_RPC_ASYNC

/// Exported, but not declared in an installed header.
extern "C" void rpc_set_timeout(rpc_context* context, int milliseconds);
#endif

namespace cfsgate::clients {

/// A context that leaves timeouts to its caller, or null. By default, libnfs 6 fails each call of a
/// raw context after a second.
inline rpc_context* make_rpc_context() {
    rpc_context* const context = rpc_init_context();
#ifdef LIBNFS_API_V2
    if (context != nullptr) rpc_set_timeout(context, 0);
#endif
    return context;
}

/// Begins a READ. `buffer` has room for the requested bytes, and outlives the call.
inline int begin_nfs_read(rpc_context* context, rpc_cb callback, READ3args* arguments,
                          [[maybe_unused]] std::span<char> buffer, void* private_data) {
#ifdef LIBNFS_API_V2
    const auto* const call = rpc_nfs3_read_task(context, callback, buffer.data(), buffer.size(),
                                                arguments, private_data);
    return call != nullptr ? 0 : -1;
#else
    return rpc_nfs3_read_async(context, callback, arguments, private_data);
#endif
}

/// The data of its reply, which libnfs 6 puts into the buffer.
inline std::string_view nfs_read_data(const READ3resok& reply,
                                      [[maybe_unused]] std::span<const char> buffer) {
#ifdef LIBNFS_API_V2
    return {buffer.data(), std::min<std::size_t>(reply.count, buffer.size())};
#else
    return {reply.data.data_val, reply.data.data_len};
#endif
}

}  // namespace cfsgate::clients
