// SPDX-License-Identifier: Apache-2.0
// Who asked for a change, and as part of which operation.
//
// The node that takes a change in records this in its journal, and sends it along if all members
// understand it. It is never needed to apply the change, so a replica may lack it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::store {

/// By which way a change came in.
enum class Door : std::uint8_t {
    Unknown = 0,  ///< of another node, or older than this record
    Mount = 1,
    Nfs = 2,
    Command = 3,  ///< `cfsgate`, over the control socket
    P9 = 4,
};
std::string_view to_string(Door door);

/// Of a Proxmox VE task: "UPID:NODE:PID:START:TIME:TYPE:SUBJECT:USER:".
struct TaskId {
    std::string text;
    std::uint32_t began = 0;
    std::string type;
    std::string subject;  ///< such as a VMID
    std::string user;
};
/// None unless `text` begins with `prefix` and such an ID.
std::optional<TaskId> parse_task_id(std::string_view text, std::string_view prefix = {});

/// The changes of one node with the same `operation` belong to one edit.
struct OperationMark {
    /// How much `operation` is known to cover. The values are stored.
    enum class Extent : std::uint8_t {
        Unknown = 0,    ///< the other members are not set
        Save = 1,       ///< one call, open file or command; a later save may still continue it
        Operation = 2,  ///< a whole task, request or cfsgate command
    };

    Extent extent = Extent::Unknown;
    std::uint64_t process = 0;
    std::uint64_t operation = 0;
    std::uint32_t began = 0;  ///< no change of the operation is older; in seconds since 1970
    std::string task = {};    ///< the UPID of a Proxmox VE task, or what a cfsgate command does

    bool is_known() const { return extent != Extent::Unknown; }
    bool is_task() const { return task.starts_with("UPID:"); }
    friend bool operator==(const OperationMark&, const OperationMark&) = default;
};

struct Origin {
    Door door = Door::Unknown;
    std::uint32_t uid = 0;
    std::string program = {};  ///< its name as `ps` shows it
    std::string login = {};    ///< who has logged in, as name or number, where that is another user
    std::string user = {};     ///< the Proxmox VE user for whom it acts: "kim@pve"
    std::string host = {};     ///< the address of a client of the network
    OperationMark mark = {};

    friend bool operator==(const Origin&, const Origin&) = default;
};

/// The note that a journal record keeps with a change (JournalRecord::note).
struct ChangeNote {
    Origin origin;
    /// A door's own: what it answered. Its first byte is below 0x80.
    std::string reply = {};
};

std::string encode_change_note(const ChangeNote& note);
/// A note without an origin, as earlier versions wrote them, is a reply. Errors: BadMessage.
Result<ChangeNote> decode_change_note(std::string_view bytes);

}  // namespace cfsgate::store
