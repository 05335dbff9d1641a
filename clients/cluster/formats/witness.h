// SPDX-License-Identifier: Apache-2.0
// A witness (a host with corosync-qnetd) without root's login there: it prints one line, which has all that the
// members of one cluster need. The certificate that is made for the cluster there votes as this cluster: a secret.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::clients {

inline constexpr std::size_t kClusterNameMax = 15;

struct Witness {
    std::string address;
    std::string cluster;    ///< the certificate is good for a cluster of this name
    std::string authority;  ///< certificate of the witness's own authority, DER
    std::string keys;       ///< certificate and key of the cluster, PKCS#12 without a password
};

/// One word, which a terminal takes as a line.
std::string witness_text(const Witness& witness);
/// Errors: Invalid.
Result<Witness> read_witness(std::string_view text);
/// Whether it is meant for such a line, also if that is not whole.
bool is_witness_text(std::string_view text);

}  // namespace cfsgate::clients
