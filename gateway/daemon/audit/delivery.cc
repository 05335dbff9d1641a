// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/audit/delivery.h"

// Otherwise each entry has this file's name and line.
#define SD_JOURNAL_SUPPRESS_LOCATION
#include <sys/uio.h>
#include <systemd/sd-journal.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <thread>
#include <utility>

#include "store/base/contain.h"

namespace cfsgate::gateway::daemon {
namespace {

Status send_to_journal(AuditEntry& entry) {
    // libsystemd reports success if the socket is missing.
    constexpr const char* kSocket = "/run/systemd/journal/socket";
    const std::string cannot = std::string("cannot write to ") + kSocket;
    if (::access(kSocket, F_OK) != 0) return fail_posix(errno, cannot);
    std::vector<iovec> fields;
    for (std::string& field : entry) fields.push_back({field.data(), field.size()});
    const int result = ::sd_journal_sendv(fields.data(), static_cast<int>(fields.size()));
    if (result < 0) return fail_posix(-result, cannot);
    return {};
}

}  // namespace

AuditDelivery::AuditDelivery(std::vector<AuditEntry> entries)
    : sent_(std::make_shared<std::atomic<std::size_t>>(0)) {
    std::packaged_task<Status()> task([entries = std::move(entries), sent = sent_]() mutable {
        return contain("writing the audit log", [&]() -> Status {
            for (AuditEntry& entry : entries) {
                CFSGATE_TRY(send_to_journal(entry));
                ++*sent;
            }
            return {};
        });
    });
    result_ = task.get_future();
    std::thread(std::move(task)).detach();
}

std::optional<Status> AuditDelivery::wait(std::chrono::milliseconds time) {
    if (result_.wait_for(time) != std::future_status::ready) return {};
    return result_.get();
}

}  // namespace cfsgate::gateway::daemon
