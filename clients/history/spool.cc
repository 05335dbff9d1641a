// SPDX-License-Identifier: Apache-2.0
#include "clients/history/spool.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "store/files/file_io.h"

namespace cfsgate::clients {

Status Spool::add(std::uint64_t sequence, const nlohmann::json& value) {
    if (!file_.valid()) {
        // Not every file system has O_TMPFILE.
        std::string path = directory_ + "/cfsgate-spool.XXXXXX";
        file_ = UniqueFd(::mkostemp(path.data(), O_CLOEXEC));
        if (!file_.valid())
            return fail_posix(errno, "cannot create a temporary file in " + directory_);
        CFSGATE_TRY(store::remove_file(path));
    }
    std::string bytes;
    nlohmann::json::to_cbor(value, bytes);
    CFSGATE_TRY(store::write_all(file_.get(), bytes, end_, "a temporary file in " + directory_));
    places_.push_back({sequence, end_, bytes.size()});
    end_ += bytes.size();
    return {};
}

Status Spool::replay(const std::function<Result<bool>(const nlohmann::json&)>& take) {
    std::ranges::stable_sort(places_, {}, &Place::sequence);
    for (const Place& place : places_) {
        std::vector<std::uint8_t> bytes(place.size);
        const ssize_t count =
            ::pread(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(place.offset));
        const auto value = nlohmann::json::from_cbor(bytes, true, false);
        if (count != std::ssize(bytes) || value.is_discarded())
            return fail(Errno::InputOutput, "cannot read a temporary file in " + directory_);
        if (!CFSGATE_TRY(take(value))) break;
    }
    return {};
}

}  // namespace cfsgate::clients
