// SPDX-License-Identifier: Apache-2.0
// Bytes that only the owner of a private key can read: CMS with AES-256-GCM, as `openssl cms` reads it too.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::clients {

/// `certificate` is in PEM. Errors: Invalid.
Result<std::string> encrypt_for(const std::string& certificate, const std::string& bytes);
/// Returns the size that an encrypted file declares in its first 32 bytes (UINT64_MAX if it was
/// streamed), or nothing if the file is not encrypted.
std::optional<std::uint64_t> encrypted_size(std::string_view start);
/// `key` is in PEM. Errors: Invalid, where it is another key, or where the bytes were altered.
Result<std::string> decrypt_with(const std::string& key, const std::string& bytes);

}  // namespace cfsgate::clients
