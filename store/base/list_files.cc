// SPDX-License-Identifier: Apache-2.0
#include "store/base/list_files.h"

#include <dirent.h>

#include <algorithm>
#include <cerrno>
#include <memory>

namespace cfsgate {

Result<std::vector<std::string>> list_files(const std::string& directory, std::string_view prefix) {
    const std::unique_ptr<DIR, int (*)(DIR*)> handle(::opendir(directory.c_str()), ::closedir);
    if (!handle) return fail_posix(errno, directory);
    std::vector<std::string> names;
    for (;;) {
        errno = 0;
        // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread uses this stream
        const dirent* const entry = ::readdir(handle.get());
        if (entry == nullptr && errno != 0) return fail_posix(errno, directory);
        if (entry == nullptr) break;
        const std::string_view name = entry->d_name;
        if (name.starts_with(prefix) && name != "." && name != "..") names.emplace_back(name);
    }
    std::sort(names.begin(), names.end());
    return names;
}

}  // namespace cfsgate
