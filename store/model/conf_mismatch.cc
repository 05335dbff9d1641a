// SPDX-License-Identifier: Apache-2.0
#include "store/model/conf_mismatch.h"

#include "store/model/corosync_conf.h"

namespace cfsgate {

std::optional<ConfMismatch> find_conf_mismatch(const std::string& path,
                                               const Result<std::string>& local,
                                               std::string_view stored) {
    if (local && *local == stored && !stored.empty()) return {};
    ConfMismatch mismatch;
    mismatch.path = path;
    if (local) {
        mismatch.local_version = config_version_of(*local).value_or(0);
        mismatch.local_cluster = cluster_name_of(*local).value_or("");
    } else {
        mismatch.error = local.error().detail;
    }
    mismatch.stored_version = config_version_of(stored).value_or(0);
    mismatch.stored_cluster = cluster_name_of(stored).value_or("");
    mismatch.is_stored_empty = stored.empty();
    return mismatch;
}

}  // namespace cfsgate
