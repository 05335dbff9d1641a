// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/invitation_files.h"

#include <utility>

#include "store/model/invitations.h"

namespace cfsgate::clients {
namespace {

std::string path_of_invitation(const std::string& node) {
    return std::string(kInvitationsDirectory) + "/" + node;
}

}  // namespace

/// Without files that are none, such as one that is just being written.
Result<std::vector<InvitationRecord>> InvitationFiles::read_all() const {
    std::vector<InvitationRecord> records;
    const auto items = files_.list(std::string(kInvitationsDirectory));
    if (!items && items.error().code == Errno::NotFound) return records;
    for (const TreeFiles::Item& item : CFSGATE_TRY(items)) {
        if (item.is_directory) continue;
        const std::string text = CFSGATE_TRY(files_.read(path_of_invitation(item.name)));
        auto record = read_invitation_record(item.name, text);
        if (record) records.push_back(std::move(*record));
    }
    return records;
}

Result<std::vector<InvitationRecord>> InvitationFiles::list(Moment now) const {
    auto records = CFSGATE_TRY(read_all());
    std::erase_if(records, [&](const InvitationRecord& record) { return record.until <= now; });
    return records;
}

Status InvitationFiles::write(const InvitationRecord& record) const {
    return files_.write(path_of_invitation(record.node), invitation_record_text(record));
}

Status InvitationFiles::remove(const std::string& node) const {
    return files_.remove_file(path_of_invitation(node));
}

Status InvitationFiles::remove_old(Moment now) const {
    for (const InvitationRecord& record : CFSGATE_TRY(read_all())) {
        if (record.until + kForJoin <= now) CFSGATE_TRY(remove(record.node));
    }
    return {};
}

}  // namespace cfsgate::clients
