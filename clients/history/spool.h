// SPDX-License-Identifier: Apache-2.0
// The daemon lists the newest edits first. A spool keeps them in a temporary file, so that a long
// backlog can be processed in the opposite order.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "store/base/json.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {

class Spool {
public:
    /// The file is created in `directory`, and has no name.
    explicit Spool(std::string directory) : directory_(std::move(directory)) {}

    Status add(std::uint64_t sequence, const nlohmann::json& value);
    /// By sequence, and then in the order of add(), until `take` fails or returns false.
    Status replay(const std::function<Result<bool>(const nlohmann::json&)>& take);

private:
    struct Place {
        std::uint64_t sequence;
        std::uint64_t offset;
        std::size_t size;
    };

    std::string directory_;
    UniqueFd file_;
    std::vector<Place> places_;
    std::uint64_t end_ = 0;
};

}  // namespace cfsgate::clients
