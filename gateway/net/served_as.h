// SPDX-License-Identifier: Apache-2.0
// The proven caller of a request, as the façade takes him.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/net/caller.h"

namespace cfsgate::gateway {

/// Immutable, so that changes in work may keep it.
class ServedAs final : public GroupSource {
public:
    /// `host`: the client's address.
    explicit ServedAs(Identity identity, std::string host = {}, store::Door door = store::Door::Nfs)
        : identity_(std::move(identity)), host_(std::move(host)), door_(door) {
        if (identity_.restriction != nullptr) restriction_ = *identity_.restriction;
    }

    std::vector<gid_t> groups_of(const Caller&) const override { return identity_.groups; }
    Caller caller(std::optional<Sequence> as_of = {}) const {
        return {.uid = identity_.uid,
                .gid = identity_.gid,
                .groups = this,
                .restriction = restriction_ ? &*restriction_ : nullptr,
                .door = door_,
                .host = host_,
                .as_of = as_of};
    }
    const Identity& identity() const { return identity_; }

private:
    Identity identity_;
    std::optional<Restriction>
        restriction_;  ///< a copy: changes in work outlive the server and its rules
    std::string host_;
    store::Door door_;
};
using ServedAsPtr = std::shared_ptr<const ServedAs>;

}  // namespace cfsgate::gateway
