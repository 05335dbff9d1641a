// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/certificates.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "clients/host/openssl_objects.h"
#include "store/base/base64.h"
#include "store/model/digest.h"

namespace cfsgate::clients {
namespace {

constexpr Moment kDay = 24 * 60 * 60;
constexpr Moment kAuthorityDays = 3650;
constexpr Moment kNodeDays = 730;
constexpr Moment kRenewDays = 14;           // before the end of a node's certificate
constexpr std::size_t kCommonNameMax = 64;  // of X.509
constexpr const char* kAuthorityOrganisation = "PVE Cluster Manager CA";

using Extension = std::unique_ptr<X509_EXTENSION, Free<X509_EXTENSION_free>>;
using Names = std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>>;

Status add_name(X509_NAME* subject, const char* field, const std::string& value) {
    const auto* bytes = reinterpret_cast<const unsigned char*>(value.data());
    return check(::X509_NAME_add_entry_by_txt(subject, field, MBSTRING_UTF8, bytes,
                                              static_cast<int>(value.size()), -1, 0) == 1,
                 field);
}

std::string organisation_of(const X509_NAME* name) {
    std::string text(256, '\0');
    const int length = ::X509_NAME_get_text_by_NID(name, NID_organizationName, text.data(),
                                                   static_cast<int>(text.size()));
    text.resize(static_cast<std::size_t>(std::max(length, 0)));
    return text;
}

Status add_extension(X509* certificate, X509* issuer, int kind, const std::string& value) {
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    ::X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
    const Extension extension(::X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
    return check(extension && ::X509_add_ext(certificate, extension.get(), -1) == 1, value.c_str());
}

/// Valid from yesterday: the clocks of others may be late.
Status set_validity(X509* certificate, Moment now, Moment days) {
    const Moment from = now - kDay;
    return check(
        ::ASN1_TIME_set(::X509_getm_notBefore(certificate), from) != nullptr &&
            ::ASN1_TIME_set(::X509_getm_notAfter(certificate), from + days * kDay) != nullptr,
        "validity");
}

/// Whole days from `now` to its end; negative behind it.
Result<Moment> days_left(const X509* certificate, Moment now) {
    const std::unique_ptr<ASN1_TIME, Free<ASN1_TIME_free>> moment(::ASN1_TIME_set(nullptr, now));
    int days = 0;
    int seconds = 0;
    CFSGATE_TRY(check(
        ::ASN1_TIME_diff(&days, &seconds, moment.get(), ::X509_get0_notAfter(certificate)) == 1,
        "end of validity"));
    return days;
}

Result<Certificate> begin(EVP_PKEY* key, std::uint64_t serial, Moment now, Moment days) {
    Certificate made(::X509_new());
    CFSGATE_TRY(
        check(made && ::X509_set_version(made.get(), X509_VERSION_3) == 1 &&
                  ::ASN1_INTEGER_set_uint64(::X509_get_serialNumber(made.get()), serial) == 1 &&
                  ::X509_set_pubkey(made.get(), key) == 1,
              "new certificate"));
    CFSGATE_TRY(set_validity(made.get(), now, days));
    return made;
}

Result<std::string> finish(X509* certificate, EVP_PKEY* key) {
    CFSGATE_TRY(check(::X509_sign(certificate, key, ::EVP_sha256()) > 0, "signature"));
    return written_by([&](BIO* out) { return ::PEM_write_bio_X509(out, certificate); },
                      "certificate");
}

/// Signs itself; the subject is set.
Result<std::string> finish_authority(X509* made, EVP_PKEY* key) {
    CFSGATE_TRY(check(::X509_set_issuer_name(made, ::X509_get_subject_name(made)) == 1, "issuer"));
    CFSGATE_TRY(add_extension(made, made, NID_subject_key_identifier, "hash"));
    CFSGATE_TRY(add_extension(made, made, NID_authority_key_identifier, "keyid:always"));
    CFSGATE_TRY(add_extension(made, made, NID_basic_constraints, "critical,CA:TRUE"));
    CFSGATE_TRY(add_extension(made, made, NID_key_usage, "critical,keyCertSign,cRLSign"));
    return finish(made, key);
}

std::string alternative_names(const NodeNames& names) {
    std::string text = "IP:127.0.0.1,IP:::1,DNS:localhost";
    if (!names.address.empty()) text += ",IP:" + names.address;
    text += ",DNS:" + names.name;
    if (names.full_name != names.name) text += ",DNS:" + names.full_name;
    return text;
}

/// As they stand in a certificate.
std::string encoded_names(const X509* certificate) {
    const Names names(static_cast<GENERAL_NAMES*>(
        ::X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
    unsigned char* bytes = nullptr;
    const int length = names ? ::i2d_GENERAL_NAMES(names.get(), &bytes) : 0;
    std::string text(reinterpret_cast<char*>(bytes), static_cast<std::size_t>(std::max(length, 0)));
    ::OPENSSL_free(bytes);
    return text;
}

Result<bool> has_names(const X509* certificate, const NodeNames& names) {
    const Certificate wanted(::X509_new());
    CFSGATE_TRY(
        add_extension(wanted.get(), wanted.get(), NID_subject_alt_name, alternative_names(names)));
    return encoded_names(certificate) == encoded_names(wanted.get());
}

std::vector<Certificate> read_all_certificates(const std::string& pem) {
    std::vector<Certificate> certificates;
    const Bio in = reader(pem);
    while (X509* const next = ::PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)) {
        certificates.emplace_back(next);
    }
    ::ERR_clear_error();
    return certificates;
}

}  // namespace

Result<std::string> make_rsa_key(int bits) {
    const Key key(EVP_RSA_gen(static_cast<unsigned>(bits)));
    CFSGATE_TRY(check(key != nullptr, "new key"));
    return written_by(
        [&](BIO* out) {
            return ::PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr,
                                              nullptr);
        },
        "new key");
}

Result<std::string> public_key_of(const std::string& key) {
    const Key read = CFSGATE_TRY(read_private_key(key));
    return written_by([&](BIO* out) { return ::PEM_write_bio_PUBKEY(out, read.get()); },
                      "public key");
}

Result<std::string> make_authority(const std::string& key, const std::string& unit, Moment now) {
    const Key read = CFSGATE_TRY(read_private_key(key));
    const Certificate made = CFSGATE_TRY(begin(read.get(), 1, now, kAuthorityDays));
    X509_NAME* const subject = ::X509_get_subject_name(made.get());
    CFSGATE_TRY(add_name(subject, "CN", "Proxmox Virtual Environment"));
    CFSGATE_TRY(add_name(subject, "OU", unit));
    CFSGATE_TRY(add_name(subject, "O", kAuthorityOrganisation));
    return finish_authority(made.get(), read.get());
}

bool is_foreign_authority(const std::string& certificate) {
    const std::vector<Certificate> all = read_all_certificates(certificate);
    if (all.size() != 1) return true;
    const X509_NAME* const subject = ::X509_get_subject_name(all[0].get());
    return organisation_of(subject) != kAuthorityOrganisation ||
           ::X509_NAME_cmp(subject, ::X509_get_issuer_name(all[0].get())) != 0;
}

bool is_key_of(const std::string& key, const std::string& certificate) {
    const auto secret = read_private_key(key);
    const auto read = read_certificate(certificate);
    const bool fits = secret && read && ::X509_check_private_key(read->get(), secret->get()) == 1;
    ::ERR_clear_error();
    return fits;
}

Status verify_certificate(const std::string& chain, const std::string& trusted, Moment now) {
    const std::vector<Certificate> presented = read_all_certificates(chain);
    if (presented.empty()) return fail(Errno::Invalid, "not a valid certificate");
    const std::unique_ptr<X509_STORE, Free<X509_STORE_free>> anchors(::X509_STORE_new());
    const BorrowedCertificates issuers(sk_X509_new_null());
    const std::unique_ptr<X509_STORE_CTX, Free<X509_STORE_CTX_free>> context(
        ::X509_STORE_CTX_new());
    CFSGATE_TRY(check(anchors && issuers && context, "verification"));
    for (const Certificate& one : read_all_certificates(trusted)) {
        CFSGATE_TRY(check(::X509_STORE_add_cert(anchors.get(), one.get()) == 1, "CA certificate"));
    }
    for (const Certificate& one : presented) {
        CFSGATE_TRY(check(sk_X509_push(issuers.get(), one.get()) > 0, "certificate chain"));
    }
    CFSGATE_TRY(check(
        ::X509_STORE_CTX_init(context.get(), anchors.get(), presented[0].get(), issuers.get()) == 1,
        "verification"));
    // ACME recipes install an intermediate certificate as pve-root-ca.pem.
    ::X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_PARTIAL_CHAIN);
    ::X509_STORE_CTX_set_time(context.get(), 0, now);
    const bool verifies = ::X509_verify_cert(context.get()) == 1;
    ::ERR_clear_error();
    if (verifies) return {};
    return fail(Errno::Invalid,
                ::X509_verify_cert_error_string(::X509_STORE_CTX_get_error(context.get())));
}

Result<bool> is_authority_old(const Authority& authority, Moment now) {
    const Key key = CFSGATE_TRY(read_private_key(authority.key));
    const Certificate read = CFSGATE_TRY(read_certificate(authority.certificate));
    const Moment left = CFSGATE_TRY(days_left(read.get(), now));
    const bool fits = ::X509_check_private_key(read.get(), key.get()) == 1;
    ::ERR_clear_error();
    return !fits || left <= kNodeDays || ::X509_get_ext_by_NID(read.get(), NID_key_usage, -1) < 0;
}

Result<std::string> renew_authority(const Authority& authority, Moment now) {
    const Key key = CFSGATE_TRY(read_private_key(authority.key));
    const Certificate old = CFSGATE_TRY(read_certificate(authority.certificate));
    CFSGATE_TRY(
        check(::X509_check_private_key(old.get(), key.get()) == 1, "key of the cluster CA"));
    std::uint64_t serial = 0;
    // Two certificates of one issuer never have the same number.
    if (::ASN1_INTEGER_get_uint64(&serial, ::X509_get0_serialNumber(old.get())) != 1) serial = 0;
    const Certificate made =
        CFSGATE_TRY(begin(key.get(), (serial | 1ULL << 62) + 1, now, kAuthorityDays));
    CFSGATE_TRY(check(::X509_set_subject_name(made.get(), ::X509_get_subject_name(old.get())) == 1,
                      "subject"));
    return finish_authority(made.get(), key.get());
}

Result<std::string> make_node_certificate(const Authority& authority, const std::string& node_key,
                                          const NodeNames& names, std::uint64_t serial,
                                          Moment now) {
    const Key ca_key = CFSGATE_TRY(read_private_key(authority.key));
    const Certificate ca = CFSGATE_TRY(read_certificate(authority.certificate));
    const Key key = CFSGATE_TRY(read_private_key(node_key));
    const Moment days = std::min(kNodeDays, CFSGATE_TRY(days_left(ca.get(), now)) - 2);
    if (days < kRenewDays)
        return fail(Errno::Invalid, "the certificate of the cluster CA expires too soon");
    const Certificate made = CFSGATE_TRY(begin(key.get(), serial, now, days));
    X509_NAME* const subject = ::X509_get_subject_name(made.get());
    CFSGATE_TRY(add_name(subject, "OU", "PVE Cluster Node"));
    CFSGATE_TRY(add_name(subject, "O", "Proxmox Virtual Environment"));
    const bool fits = names.full_name.size() <= kCommonNameMax;
    CFSGATE_TRY(add_name(subject, "CN", fits ? names.full_name : names.name));
    CFSGATE_TRY(check(::X509_set_issuer_name(made.get(), ::X509_get_subject_name(ca.get())) == 1,
                      "issuer"));
    CFSGATE_TRY(add_extension(made.get(), ca.get(), NID_basic_constraints, "CA:FALSE"));
    CFSGATE_TRY(add_extension(made.get(), ca.get(), NID_ext_key_usage, "serverAuth"));
    CFSGATE_TRY(
        add_extension(made.get(), ca.get(), NID_subject_alt_name, alternative_names(names)));
    CFSGATE_TRY(add_extension(made.get(), ca.get(), NID_subject_key_identifier, "hash"));
    CFSGATE_TRY(add_extension(made.get(), ca.get(), NID_authority_key_identifier, "keyid:always"));
    return finish(made.get(), ca_key.get());
}

Result<Fitness> judge_node_certificate(const std::string& certificate, const Authority& authority,
                                       const std::string& node_key, const NodeNames& names,
                                       Moment now) {
    const Certificate node = CFSGATE_TRY(read_certificate(certificate));
    if (organisation_of(::X509_get_issuer_name(node.get())) != kAuthorityOrganisation) {
        return Fitness::Foreign;
    }
    const Key ca_key = CFSGATE_TRY(read_private_key(authority.key));
    const Key key = CFSGATE_TRY(read_private_key(node_key));
    const bool fits = ::X509_verify(node.get(), ca_key.get()) == 1 &&
                      ::X509_check_private_key(node.get(), key.get()) == 1 &&
                      CFSGATE_TRY(days_left(node.get(), now)) >= kRenewDays &&
                      CFSGATE_TRY(has_names(node.get(), names));
    ::ERR_clear_error();
    return fits ? Fitness::Good : Fitness::Old;
}

Result<std::string> certificate_pin(const std::string& certificate) {
    const Certificate read = CFSGATE_TRY(read_certificate(certificate));
    EVP_PKEY* const key = ::X509_get0_pubkey(read.get());
    const std::string bytes =
        CFSGATE_TRY(written_by([&](BIO* out) { return ::i2d_PUBKEY_bio(out, key); }, "public key"));
    const Digest digest = Sha256::of(bytes);
    return "sha256//" +
           encode_base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

Result<bool> is_certified_by(const std::string& authority, const std::string& certificate,
                             Moment now) {
    const Certificate ca = CFSGATE_TRY(read_certificate(authority));
    const Certificate read = CFSGATE_TRY(read_certificate(certificate));
    const bool is_signed = ::X509_verify(read.get(), ::X509_get0_pubkey(ca.get())) == 1;
    ::ERR_clear_error();
    return is_signed && CFSGATE_TRY(days_left(read.get(), now)) >= 0;
}

Result<std::string> certificate_fingerprint(const std::string& certificate) {
    const Certificate read = CFSGATE_TRY(read_certificate(certificate));
    std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
    unsigned size = 0;
    CFSGATE_TRY(
        check(::X509_digest(read.get(), ::EVP_sha256(), digest.data(), &size) == 1, "digest"));
    std::array<char, 3 * EVP_MAX_MD_SIZE> text{};
    const int done =
        ::OPENSSL_buf2hexstr_ex(text.data(), text.size(), nullptr, digest.data(), size, ':');
    CFSGATE_TRY(check(done == 1, "digest"));
    return std::string(text.data());
}

}  // namespace cfsgate::clients
