// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/record_writer.h"

#include "gateway/nfs/record_reader.h"
#include "gateway/nfs/xdr_writer.h"

namespace cfsgate::gateway::nfs {

std::string record_mark(std::size_t size) {
    std::string mark;
    XdrWriter(mark).put(kLastFragment | static_cast<std::uint32_t>(size));
    return mark;
}

void append_record(ByteQueue& out, Reply reply) {
    const std::size_t padding = xdr_padding(reply.data.size());
    const std::size_t size = reply.head.size() + reply.data.size() + padding;
    out.append(record_mark(size));
    out.append(std::move(reply.head));
    if (reply.data.empty()) return;
    out.append(std::move(reply.data));
    out.append(std::string(padding, '\0'));
}

}  // namespace cfsgate::gateway::nfs
