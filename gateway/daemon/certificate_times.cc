// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/certificate_times.h"

#include <ctime>
#include <memory>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {

std::optional<std::int64_t> certificate_end(std::string_view pem) {
    const std::unique_ptr<BIO, decltype(&BIO_free)> text(
        BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
    if (!text) return {};
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(
        PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), &X509_free);
    std::tm end{};
    if (!certificate || ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &end) != 1) {
        ERR_clear_error();  // of this thread
        return {};
    }
    return ::timegm(&end);
}

std::vector<responses::Certificate> read_certificate_times(const store::ReadView& view,
                                                           const std::string& node) {
    std::vector<responses::Certificate> times;
    for (const std::string& path :
         {std::string("pve-root-ca.pem"), "nodes/" + node + "/pve-ssl.pem",
          "nodes/" + node + "/pveproxy-ssl.pem"}) {
        const auto pem = store::file_text(view, path);
        if (!pem || !*pem) continue;
        if (const auto end = certificate_end(**pem)) times.push_back({path, *end});
    }
    return times;
}

}  // namespace cfsgate::gateway::daemon
