// SPDX-License-Identifier: Apache-2.0
#include "clients/host/encryption.h"

#include <memory>

#include <openssl/cms.h>

#include "clients/host/openssl_objects.h"

namespace cfsgate::clients {
namespace {

using Message = std::unique_ptr<CMS_ContentInfo, Free<CMS_ContentInfo_free>>;

}  // namespace

Result<std::string> encrypt_for(const std::string& certificate, const std::string& bytes) {
    const Certificate recipient = CFSGATE_TRY(read_certificate(certificate));
    const BorrowedCertificates recipients(sk_X509_new_null());
    CFSGATE_TRY(check(recipients && sk_X509_push(recipients.get(), recipient.get()) > 0, "memory"));
    const Message message(
        ::CMS_encrypt(recipients.get(), reader(bytes).get(), ::EVP_aes_256_gcm(), CMS_BINARY));
    CFSGATE_TRY(check(message != nullptr, "cannot encrypt the backup"));
    return written_by([&](BIO* out) { return ::i2d_CMS_bio(out, message.get()); }, "encryption");
}

/// A CMS message is an ASN.1 sequence that starts with an object identifier below 1.2.840.113549.1.
std::optional<std::uint64_t> encrypted_size(std::string_view start) {
    if (start.size() < 2 || start[0] != '\x30') return {};
    const auto form = static_cast<unsigned char>(start[1]);
    if (form < 0x80 || form > 0x85) return {};
    const std::size_t header = 2 + (form & 0x7fU);
    if (start.size() < header + 2 || start[header] != '\x06' ||
        !start.substr(header + 2).starts_with("\x2a\x86\x48\x86\xf7\x0d\x01")) {
        return {};
    }
    if (form == 0x80) return UINT64_MAX;
    std::uint64_t length = 0;
    for (const char byte : start.substr(2, header - 2)) {
        length = length << 8U | static_cast<unsigned char>(byte);
    }
    return header + length;
}

Result<std::string> decrypt_with(const std::string& key, const std::string& bytes) {
    const Key read = CFSGATE_TRY(read_private_key(key));
    const Message message(::d2i_CMS_bio(reader(bytes).get(), nullptr));
    CFSGATE_TRY(check(message != nullptr, "cannot decrypt: unknown format or corrupt file"));
    return written_by(
        [&](BIO* out) {
            return ::CMS_decrypt(message.get(), read.get(), nullptr, nullptr, out, CMS_BINARY);
        },
        "cannot decrypt: wrong key or corrupt file");
}

}  // namespace cfsgate::clients
