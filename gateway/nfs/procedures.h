// SPDX-License-Identifier: Apache-2.0
// The procedures of NFSv3, one function each.
#pragma once

#include "gateway/nfs/adapter.h"

namespace cfsgate::gateway::nfs {

/// A failure without attributes.
template <class Res>
Reply refuse(const Request& request, nfsstat3 status) {
    Res result{};
    result.status = status;
    return reply_with(request.xid, status, result);
}
template <class Res>
Reply refuse(const Request& request, const Error& error) {
    return refuse<Res>(request, to_nfsstat3(error.code));
}

// --- Reading (nfs3_reading.cc): answered at once ---
Answer nfs3_getattr(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_lookup(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_access(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_readlink(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_read(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_fsstat(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_fsinfo(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_pathconf(const ExportAdapterPtr& adapter, const Request& request);

// --- Listings (nfs3_listing.cc): answered at once ---
Answer nfs3_readdir(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_readdirplus(const ExportAdapterPtr& adapter, const Request& request);

// --- Changes (nfs3_changes.cc) ---
Answer nfs3_setattr(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_write(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_create(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_mkdir(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_symlink(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_mknod(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_remove(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_rmdir(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_rename(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_link(const ExportAdapterPtr& adapter, const Request& request);
Answer nfs3_commit(const ExportAdapterPtr& adapter, const Request& request);

}  // namespace cfsgate::gateway::nfs
