// SPDX-License-Identifier: Apache-2.0
// Owners of OpenSSL's objects, and its errors as ours.
#pragma once

#include <memory>
#include <string>

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include "store/base/result.h"

namespace cfsgate::clients {

template <auto free>
struct Free {
    template <class T>
    void operator()(T* object) const {
        free(object);
    }
};
using Bio = std::unique_ptr<BIO, Free<BIO_free_all>>;
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
/// The certificates in it belong to others.
inline void free_borrowing_stack(STACK_OF(X509) * stack) { sk_X509_free(stack); }
using BorrowedCertificates = std::unique_ptr<STACK_OF(X509), Free<free_borrowing_stack>>;

/// The last error of this thread, behind `what`.
tl::unexpected<Error> openssl_error(const std::string& what);
Status check(bool good, const char* what);

/// The bytes that `write` puts out.
template <class Write>
Result<std::string> written_by(Write write, const char* what) {
    const Bio out(::BIO_new(::BIO_s_mem()));
    CFSGATE_TRY(check(out && write(out.get()) == 1, what));
    char* text = nullptr;
    const long bytes = ::BIO_get_mem_data(out.get(), &text);
    return std::string(text, static_cast<std::size_t>(bytes));
}
Bio reader(const std::string& bytes);

/// Both are in PEM. Errors: Invalid.
Result<Key> read_private_key(const std::string& pem);
Result<Certificate> read_certificate(const std::string& pem);

}  // namespace cfsgate::clients
