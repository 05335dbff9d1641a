// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/random.h>

#include <cerrno>
#include <string>

#include "store/base/result.h"

namespace cfsgate {

inline constexpr std::size_t kRandomSecretBytes = 32;

/// From the kernel's generator.
inline Result<std::string> random_secret() {
    std::string bytes(kRandomSecretBytes, '\0');
    if (::getrandom(bytes.data(), bytes.size(), 0) == std::ssize(bytes)) return bytes;
    return fail_posix(errno, "cannot get random bytes");
}

}  // namespace cfsgate
