// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/service.h"

namespace cfsgate::gateway::ipc {

Result<std::unique_ptr<Service>> Service::start(const std::string& name, gid_t readers,
                                                const FileSystem& files, const store::Store& store,
                                                replication::Values& values, Logger log,
                                                UniqueFd kept) {
    std::unique_ptr<Service> service(new Service(name, files, store, values));
    ServerOptions options;
    options.service = name;
    options.readers = readers;
    service->server_ = CFSGATE_TRY(
        Server::start(std::move(options), service->requests_, std::move(log), std::move(kept)));
    return service;
}

}  // namespace cfsgate::gateway::ipc
