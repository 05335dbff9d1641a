// SPDX-License-Identifier: Apache-2.0
// Record marking (RFC 5531, 11): makes a record of a reply.
#pragma once

#include "gateway/net/byte_queue.h"
#include "gateway/nfs/adapter.h"

namespace cfsgate::gateway::nfs {

/// The header of a record that consists of one fragment of `size` bytes.
std::string record_mark(std::size_t size);

void append_record(ByteQueue& out, Reply reply);

}  // namespace cfsgate::gateway::nfs
