// SPDX-License-Identifier: Apache-2.0
#include "store/live/copy_store.h"

#include <fcntl.h>

#include <filesystem>
#include <system_error>

#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/live/create.h"

namespace cfsgate::store {
namespace {

/// Keeps the time, by which a start recognizes the leftovers of an unpacked archive.
Status copy_with_time(const std::string& from, const std::string& to) {
    namespace fs = std::filesystem;
    std::error_code error;
    const auto time = fs::last_write_time(from, error);
    if (!error) fs::copy_file(from, to, error);
    if (!error) fs::last_write_time(to, time, error);
    if (error) return fail_posix(error.value(), "cannot copy " + from + " to " + to);
    return sync_data(CFSGATE_TRY(open_file(to, O_RDONLY)).get(), to);
}

Status copy_store_files(const std::string& from, const std::string& to) {
    for (const std::string& name : CFSGATE_TRY(store_files(from))) {
        CFSGATE_TRY(copy_with_time(from + "/" + name, to + "/" + name));
    }
    return sync_directory(to);
}

}  // namespace

Status copy_store(const std::string& from, const std::string& to) {
    CFSGATE_TRY(settle_for_start(from, null_logger()));
    if (!Store::exists(from)) return fail(Errno::NotFound, from + " has no store");
    if (exchange_is_under_way(to) || CFSGATE_TRY(has_store(to))) {
        return fail(Errno::Exists, to + " already has a store");
    }
    if (Status copied = copy_store_files(from, CFSGATE_TRY(begin_new_store(to))); !copied) {
        drop_new_store(to);
        return copied;
    }
    CFSGATE_TRY(exchange_files(to, {.out = {}, .aside = "store-before-shadow", .before_step = {}}));
    return {};
}

}  // namespace cfsgate::store
