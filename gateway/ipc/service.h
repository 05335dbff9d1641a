// SPDX-License-Identifier: Apache-2.0
// The IPC service as a part of the daemon: what it needs around it, and what `status` says of it.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "gateway/ipc/requests.h"
#include "gateway/ipc/server.h"
#include "store/base/log.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::ipc {

class Service {
public:
    /// Borrows all that the requests need. `kept` and errors: those of Server::start().
    static Result<std::unique_ptr<Service>> start(const std::string& name, gid_t readers,
                                                  const FileSystem& files,
                                                  const store::Store& store,
                                                  replication::Values& values, Logger log,
                                                  UniqueFd kept);
    /// As Server::when_listening().
    void when_listening(std::function<void(int)> use) { server_->when_listening(std::move(use)); }
    const std::string& name() const { return name_; }
    const Server& server() const { return *server_; }

private:
    Service(std::string name, const FileSystem& files, const store::Store& store,
            replication::Values& values)
        : name_(std::move(name)), requests_(files, store, values) {}

    std::string name_;
    Requests requests_;
    std::unique_ptr<Server> server_;  // ends before the requests
};

}  // namespace cfsgate::gateway::ipc
