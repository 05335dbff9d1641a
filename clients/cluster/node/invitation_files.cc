// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/invitation_files.h"

#include <utility>

#include "clients/cluster/node/guest_files.h"
#include "store/model/invitations.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

/// Without files that are none, such as one that is just being written.
Result<std::vector<InvitationRecord>> read_invitations(const TreeFiles& tree) {
    std::vector<InvitationRecord> records;
    const auto nodes = CFSGATE_TRY(file_names_in(tree, std::string(kInvitationsDirectory)));
    for (const std::string& node : nodes) {
        if (is_temporary_name(node)) continue;
        const std::string text = CFSGATE_TRY(tree.read(path_of_invitation(node)));
        if (auto record = read_invitation_record(node, text)) records.push_back(std::move(*record));
    }
    return records;
}

}  // namespace

std::string path_of_invitation(const std::string& node) {
    return std::string(kInvitationsDirectory) + "/" + node;
}

Result<std::vector<InvitationRecord>> list_invitations(const TreeFiles& tree, Moment now) {
    auto records = CFSGATE_TRY(read_invitations(tree));
    std::erase_if(records, [&](const InvitationRecord& record) { return record.until <= now; });
    return records;
}

Status remove_old_invitations(const TreeFiles& tree, Moment now) {
    for (const InvitationRecord& record : CFSGATE_TRY(read_invitations(tree))) {
        if (record.until + kForJoin <= now)
            CFSGATE_TRY(tree.remove_file(path_of_invitation(record.node)));
    }
    return {};
}

}  // namespace cfsgate::clients
