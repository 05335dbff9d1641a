// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_key_files.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>

#include "store/base/files.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

/// Random, in the form of a UUID of version 4.
Result<std::string> random_uuid() {
    constexpr std::size_t kUuidLetters = 36;
    return read_small_file("/proc/sys/kernel/random/uuid", kUuidLetters);
}

/// As OpenSSL writes its serial files: whole bytes in capital hex digits, and an end of line.
std::string serial_text(std::uint64_t serial) {
    std::array<char, 17> digits{};
    const int length = std::snprintf(digits.data(), digits.size(), "%llX",
                                     static_cast<unsigned long long>(serial));
    return std::string(length % 2 == 0 ? "" : "0") + digits.data() + "\n";
}

}  // namespace

Result<Authority> TreeKeyFiles::read_authority() const {
    Authority authority;
    authority.key = CFSGATE_TRY(files_.read(tree_keys::kAuthorityKey));
    authority.certificate = CFSGATE_TRY(files_.read(tree_keys::kAuthority));
    return authority;
}

Result<TreeKeys> TreeKeyFiles::look(const std::string& node) const {
    TreeKeys keys;
    const std::string own = "nodes/" + node;
    for (const std::string& path : {std::string("priv"), std::string("nodes"), own, own + "/lxc",
                                    own + "/qemu-server", own + "/openvz", own + "/priv"}) {
        const auto there = files_.list(path);
        if (there) continue;
        if (there.error().code != Errno::NotFound) return tl::unexpected(there.error());
        keys.missing_directories.push_back(path);
    }
    keys.login_key = CFSGATE_TRY(files_.read(tree_keys::kLoginKey));
    keys.login_public = CFSGATE_TRY(files_.read(tree_keys::kLoginPublic));
    keys.web_secret = CFSGATE_TRY(files_.read(tree_keys::kWebSecret));
    keys.authority = CFSGATE_TRY(read_authority());
    keys.node_key = CFSGATE_TRY(files_.read(tree_keys::node_key(node)));
    keys.node_certificate = CFSGATE_TRY(files_.read(tree_keys::node_certificate(node)));
    return keys;
}

Status TreeKeyFiles::make_key(const std::string& path, int bits) const {
    return files_.write(path, CFSGATE_TRY(make_rsa_key(bits)));
}

Status TreeKeyFiles::publish(const std::string& key, const std::string& to) const {
    return files_.write(to, CFSGATE_TRY(public_key_of(CFSGATE_TRY(files_.read(key)))));
}

Status TreeKeyFiles::sign_authority() const {
    const Authority old = CFSGATE_TRY(read_authority());
    const Moment now = std::time(nullptr);
    if (!old.certificate.empty()) {
        // A certificate of another key is of no use. The authority gets a new subject then.
        if (auto renewed = renew_authority(old, now))
            return files_.write(tree_keys::kAuthority, *renewed);
    }
    return files_.write(tree_keys::kAuthority,
                        CFSGATE_TRY(make_authority(old.key, CFSGATE_TRY(random_uuid()), now)));
}

Status TreeKeyFiles::sign_node(const NodeNames& names) const {
    std::string last = CFSGATE_TRY(files_.read(tree_keys::kSerial));
    last.erase(std::min(last.find('\n'), last.size()));
    const std::uint64_t serial = parse_number(last, 16).value_or(0) + 1;
    // Before the certificate: a number that is lost does no harm, one that is used twice does.
    CFSGATE_TRY(files_.write(tree_keys::kSerial, serial_text(serial)));
    const Authority authority = CFSGATE_TRY(read_authority());
    const std::string key = CFSGATE_TRY(files_.read(tree_keys::node_key(names.name)));
    return files_.write(
        tree_keys::node_certificate(names.name),
        CFSGATE_TRY(make_node_certificate(authority, key, names, serial, std::time(nullptr))));
}

}  // namespace cfsgate::clients
