// SPDX-License-Identifier: Apache-2.0
// Keys and certificates of a cluster, as PEM texts. No files: OpenSSL's library, and nothing else.
//
// Each cluster has an authority of its own, which signs one certificate a node. The authority's key and
// subject stay when its certificate is renewed, so what it has signed remains valid.
#pragma once

#include <cstdint>
#include <string>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Seconds since 1970.
using Moment = std::int64_t;

struct Authority {
    std::string key;
    std::string certificate;
};

/// The names and addresses by which clients connect to a node.
struct NodeNames {
    std::string name;
    std::string full_name;  ///< with its domain; the same as `name` where there is none
    std::string address;
};

/// A private RSA key.
Result<std::string> make_rsa_key(int bits);
/// Errors of all that follow: Invalid, where a text is no key or no certificate.
Result<std::string> public_key_of(const std::string& key);

/// A self-signed certificate for ten years. `unit` tells it from those of other clusters.
Result<std::string> make_authority(const std::string& key, const std::string& unit, Moment now);
/// Whether `certificate` is anything but one self-signed CA certificate as cfsgate and Proxmox VE
/// create it. Such a file is the administrator's, and only an explicit rotation replaces it.
bool is_foreign_authority(const std::string& certificate);
/// Whether `key` is the private key of the first certificate. False if either is invalid.
bool is_key_of(const std::string& key, const std::string& certificate);
/// Verifies the first certificate of `chain` as a TLS client does that trusts all certificates in
/// `trusted`. The error's detail is the reason.
Status verify_certificate(const std::string& chain, const std::string& trusted, Moment now);
/// Whether a node's certificate of two years could outlive it, it lacks what newer clients ask for, or it is of
/// another key: a change of authority was cut short then.
Result<bool> is_authority_old(const Authority& authority, Moment now);
/// A new certificate for the same key and subject.
Result<std::string> renew_authority(const Authority& authority, Moment now);

/// For two years. `serial`: one that the authority has not used yet.
Result<std::string> make_node_certificate(const Authority& authority, const std::string& node_key,
                                          const NodeNames& names, std::uint64_t serial, Moment now);

/// The public key of a certificate as curl knows it: "sha256//" and the digest in base64.
Result<std::string> certificate_pin(const std::string& certificate);
/// Whether the authority has signed it, and it holds now.
Result<bool> is_certified_by(const std::string& authority, const std::string& certificate,
                             Moment now);

/// SHA-256, as pairs of hex digits with colons between them.
Result<std::string> certificate_fingerprint(const std::string& certificate);

enum class Fitness : std::uint8_t {
    Good,
    Old,      ///< it ends soon, names others, or is of an authority that the cluster had before
    Foreign,  ///< of another issuer: the administrator's own
};
Result<Fitness> judge_node_certificate(const std::string& certificate, const Authority& authority,
                                       const std::string& node_key, const NodeNames& names,
                                       Moment now);

}  // namespace cfsgate::clients
