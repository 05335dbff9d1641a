// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/certificates.h"

#include <memory>

#include <gtest/gtest.h>
#include <openssl/bio.h>
#include <openssl/pem.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

namespace cfsgate::clients {
namespace {

constexpr Moment kNow = 1'800'000'000;
constexpr Moment kDay = 24 * 60 * 60;
const NodeNames kNames{"node1", "node1.example.org", "10.0.0.1"};

struct FreeCertificate {
    void operator()(X509* certificate) const { ::X509_free(certificate); }
};
using Certificate = std::unique_ptr<X509, FreeCertificate>;

Certificate read(const std::string& pem) {
    BIO* const in = ::BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
    Certificate certificate(::PEM_read_bio_X509(in, nullptr, nullptr, nullptr));
    ::BIO_free(in);
    return certificate;
}

template <class T>
T good(Result<T> result) {
    if (!result) ADD_FAILURE() << result.error().detail;
    return result ? std::move(*result) : T();
}

/// What a TLS client does: the chain, the purpose, the time and the name. Empty: all is well.
std::string refusal(const std::string& node, const std::string& authority, const std::string& name,
                    Moment at = kNow) {
    const Certificate leaf = read(node);
    const Certificate root = read(authority);
    X509_STORE* const store = ::X509_STORE_new();
    ::X509_STORE_add_cert(store, root.get());
    X509_STORE_CTX* const context = ::X509_STORE_CTX_new();
    ::X509_STORE_CTX_init(context, store, leaf.get(), nullptr);
    X509_VERIFY_PARAM* const wanted = ::X509_STORE_CTX_get0_param(context);
    ::X509_VERIFY_PARAM_set_time(wanted, at);
    ::X509_VERIFY_PARAM_set_purpose(wanted, X509_PURPOSE_SSL_SERVER);
    ::X509_VERIFY_PARAM_set_flags(wanted, X509_V_FLAG_X509_STRICT);
    if (::X509_VERIFY_PARAM_set1_ip_asc(wanted, name.c_str()) != 1) {
        ::X509_VERIFY_PARAM_set1_host(wanted, name.c_str(), name.size());
    }
    const int verified = ::X509_verify_cert(context);
    const std::string why = ::X509_verify_cert_error_string(::X509_STORE_CTX_get_error(context));
    ::X509_STORE_CTX_free(context);
    ::X509_STORE_free(store);
    return verified == 1 ? "" : why;
}

class CertificatesTest : public ::testing::Test {
protected:
    static Authority make(Moment now = kNow) {
        static const std::string kKey = good(make_rsa_key(2048));
        return {kKey, good(make_authority(kKey, "a-unit", now))};
    }
    static const std::string& node_key() {
        static const std::string kKey = good(make_rsa_key(2048));
        return kKey;
    }
};

TEST_F(CertificatesTest, VerificationAcceptsAllNamesOfTheNode) {
    const Authority authority = make();
    const std::string node = good(make_node_certificate(authority, node_key(), kNames, 1, kNow));
    for (const char* const name :
         {"127.0.0.1", "::1", "localhost", "10.0.0.1", "node1", "node1.example.org"}) {
        EXPECT_EQ(refusal(node, authority.certificate, name), "") << name;
    }
    EXPECT_NE(refusal(node, authority.certificate, "node2"), "");
    EXPECT_EQ(refusal(node, authority.certificate, "node1", kNow - kDay / 2), "");
    EXPECT_EQ(refusal(node, authority.certificate, "node1", kNow + 728 * kDay), "");
    EXPECT_NE(refusal(node, authority.certificate, "node1", kNow + 730 * kDay), "");
}

TEST_F(CertificatesTest, ARenewedAuthorityStillVouchesForItsNodes) {
    const Authority old = make();
    const std::string node = good(make_node_certificate(old, node_key(), kNames, 1, kNow));
    const Moment later = kNow + 2900 * kDay;
    EXPECT_FALSE(good(is_authority_old(old, kNow + 2900 * kDay)));
    EXPECT_TRUE(good(is_authority_old(old, kNow + 2930 * kDay)));
    const Authority half_changed{good(make_rsa_key(2048)), old.certificate};
    EXPECT_TRUE(good(is_authority_old(half_changed, kNow)));
    const Authority renewed{old.key, good(renew_authority(old, later))};
    EXPECT_EQ(refusal(node, renewed.certificate, "node1", kNow + 700 * kDay),
              "certificate is not yet valid");
    const std::string next = good(make_node_certificate(renewed, node_key(), kNames, 2, later));
    EXPECT_EQ(refusal(next, renewed.certificate, "node1", later), "");
    // Who still trusts the old one alone can connect until that ends.
    EXPECT_EQ(refusal(next, old.certificate, "node1", later), "");
}

TEST_F(CertificatesTest, AMemberIsKnownByItsAuthority) {
    const Authority authority = make();
    const std::string node = good(make_node_certificate(authority, node_key(), kNames, 1, kNow));
    EXPECT_TRUE(good(is_certified_by(authority.certificate, node, kNow)));
    EXPECT_FALSE(good(is_certified_by(authority.certificate, node, kNow + 731 * kDay)));
    const std::string other_key = good(make_rsa_key(2048));
    const std::string other = good(make_authority(other_key, "a-unit", kNow));
    EXPECT_FALSE(good(is_certified_by(other, node, kNow)));
    EXPECT_FALSE(is_certified_by(authority.certificate, "no certificate", kNow));

    const std::string pin = good(certificate_pin(authority.certificate));
    EXPECT_TRUE(pin.starts_with("sha256//"));
    EXPECT_EQ(pin, good(certificate_pin(good(renew_authority(authority, kNow)))));
    EXPECT_NE(pin, good(certificate_pin(other)));
}

TEST_F(CertificatesTest, SaysWhichOnesAreToBeReplaced) {
    const Authority authority = make();
    const std::string node = good(make_node_certificate(authority, node_key(), kNames, 1, kNow));
    const auto judge = [&](const Authority& by, const NodeNames& names, Moment at) {
        return good(judge_node_certificate(node, by, node_key(), names, at));
    };
    EXPECT_EQ(judge(authority, kNames, kNow), Fitness::Good);
    EXPECT_EQ(judge(authority, kNames, kNow + 720 * kDay), Fitness::Old);
    EXPECT_EQ(judge(authority, {"node1", "node1.example.org", "10.0.0.2"}, kNow), Fitness::Old);
    const std::string other_key = good(make_rsa_key(2048));
    const Authority other{other_key, good(make_authority(other_key, "b", kNow))};
    EXPECT_EQ(judge(other, kNames, kNow), Fitness::Old);
    EXPECT_FALSE(renew_authority({other_key, authority.certificate}, kNow));
    EXPECT_FALSE(make_authority("no key", "unit", kNow));
}

}  // namespace
}  // namespace cfsgate::clients
