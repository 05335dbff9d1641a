// SPDX-License-Identifier: Apache-2.0
#include "clients/host/openssl_objects.h"

#include <openssl/err.h>
#include <openssl/pem.h>

namespace cfsgate::clients {

tl::unexpected<Error> openssl_error(const std::string& what) {
    const unsigned long code = ::ERR_get_error();
    ::ERR_clear_error();
    const char* const reason = ::ERR_reason_error_string(code);
    return fail(Errno::Invalid, what + (reason == nullptr ? "" : std::string(": ") + reason));
}

Status check(bool good, const char* what) {
    if (good) return {};
    return openssl_error(what);
}

Bio reader(const std::string& bytes) {
    return Bio(::BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

Result<Key> read_private_key(const std::string& pem) {
    Key key(::PEM_read_bio_PrivateKey(reader(pem).get(), nullptr, nullptr, nullptr));
    if (!key) return openssl_error("invalid private key");
    return key;
}

Result<Certificate> read_certificate(const std::string& pem) {
    Certificate certificate(::PEM_read_bio_X509(reader(pem).get(), nullptr, nullptr, nullptr));
    if (!certificate) return openssl_error("invalid certificate");
    return certificate;
}

}  // namespace cfsgate::clients
