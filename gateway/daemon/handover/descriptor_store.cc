// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/descriptor_store.h"

#include <fcntl.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <cstdlib>
#include <utility>

namespace cfsgate::gateway::daemon {

DescriptorStore::DescriptorStore() : works_(std::getenv("NOTIFY_SOCKET") != nullptr) {
    char** names = nullptr;
    const int count = ::sd_listen_fds_with_names(1, &names);
    for (int i = 0; i < count; ++i) {
        taken_[names[i]] = UniqueFd(SD_LISTEN_FDS_START + i);
        std::free(names[i]);
    }
    std::free(names);
}

UniqueFd DescriptorStore::take(const std::string& name) {
    const auto found = taken_.find(name);
    return found == taken_.end() ? UniqueFd() : std::move(found->second);
}

int DescriptorStore::look_at(const std::string& name) const {
    const auto found = taken_.find(name);
    return found == taken_.end() ? -1 : found->second.get();
}

KeptFiles DescriptorStore::left() const {
    KeptFiles files;
    for (const auto& [name, file] : taken_) {
        if (file.valid()) files.emplace_back(name, file.get());
    }
    return files;
}

void DescriptorStore::keep(const std::string& name, int fd) const {
    drop(name);
    // Without FDPOLL=0 systemd would be woken by each request that the kernel puts into /dev/fuse.
    const std::string message = "FDSTORE=1\nFDPOLL=0\nFDNAME=" + name;
    ::sd_pid_notify_with_fds(0, 0, message.c_str(), &fd, 1);
}

bool DescriptorStore::pass_on(const KeptFiles& files) {
    // First to numbers behind those that they are to get, so that none takes the place of another.
    std::string names;
    std::vector<int> copies;
    for (const auto& [name, file] : files) {
        copies.push_back(::fcntl(file, F_DUPFD_CLOEXEC, kBehind));
        names += (names.empty() ? "" : ":") + name;
    }
    for (std::size_t i = 0; i < copies.size(); ++i) {
        if (::dup2(copies[i], SD_LISTEN_FDS_START + static_cast<int>(i)) < 0) return false;
    }
    return ::setenv("LISTEN_PID", std::to_string(::getpid()).c_str(), 1) == 0 &&
           ::setenv("LISTEN_FDS", std::to_string(files.size()).c_str(), 1) == 0 &&
           ::setenv("LISTEN_FDNAMES", names.c_str(), 1) == 0;
}

void DescriptorStore::drop(const std::string& name) const {
    ::sd_notifyf(0, "FDSTOREREMOVE=1\nFDNAME=%s", name.c_str());
}

}  // namespace cfsgate::gateway::daemon
