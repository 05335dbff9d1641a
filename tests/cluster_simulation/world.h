// SPDX-License-Identifier: Apache-2.0
// A model of hosts that run corosync, corosync-qdevice, the daemon and the HA services. It follows
// the behavior of corosync 3.1.7, and shares no code with the validator whose verdicts it checks.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients::simulation {

using Duration = std::chrono::milliseconds;

inline constexpr const char* kConfFile = "/etc/corosync/corosync.conf";
inline constexpr const char* kKeyFile = "/etc/corosync/authkey";
inline constexpr const char* kQnetdAddress = "10.0.0.99";
/// The only certificate that the QNetd server accepts.
inline constexpr const char* kSignedCertificate = "signed by qnetd";

/// Stands for any setting that corosync accepts, and with which it reaches no other node.
inline constexpr const char* kIsolatingSetting = "token: 4321";

/// What corosync reads from a corosync.conf.
struct RingConfig {
    struct Member {
        std::string name;
        std::uint64_t id = 0;
        std::uint64_t votes = 1;
        std::map<unsigned, std::string> links;
    };

    std::string text;
    std::string settings;  ///< `text` in normal form, without its version
    std::uint64_t version = 0;
    std::vector<Member> members;
    bool two_node = false;
    bool isolates = false;  ///< it has kIsolatingSetting
    std::string algorithm;  ///< of the QDevice; empty: none
    std::uint64_t device_votes = 0;

    /// Null if corosync rejects the text. The result lives as long as the process.
    static const RingConfig* parse(const std::string& text);
    const Member* find(const std::string& name) const;
    const Member* find(std::uint64_t id) const;
};

struct Corosync {
    const RingConfig* config = nullptr;
    std::string key;
    std::uint64_t id = 0;
    bool waits_for_all = false;  ///< two_node: it has not seen the other node since its start
    std::optional<std::uint64_t> expected_votes = {};  ///< overrides the node list until a reload
};

/// By path; a directory has no content.
using TreeEntries = std::map<std::string, std::optional<std::string>>;

struct Replica {
    std::uint64_t version = 0;  ///< 0: a new store
    std::shared_ptr<const TreeEntries> entries = std::make_shared<TreeEntries>();

    /// Empty if the file is missing.
    std::string read(const std::string& path) const;
};

struct Daemon {
    std::string node;  ///< the host name when it started
    bool is_clustered = false;
    std::optional<Duration> reload_at = {};
};

/// corosync connects only hosts with the same value.
enum class Network : std::uint8_t {
    Intact,
    Muted,  ///< other traffic passes
    Cut,    ///< no traffic passes, also to the QNetd server
};

struct Host {
    std::string label;  ///< its first name, for reports
    std::string name;
    std::vector<std::string> addresses;
    bool is_on = true;
    bool accepts_ssh = true;
    Network network = Network::Intact;
    std::map<std::string, std::string> files;
    std::optional<Corosync> corosync;
    std::optional<Daemon> daemon;
    Replica tree;
    std::map<std::string, Replica> store_backups;
    bool runs_qdevice = false;
    std::optional<std::string> qdevice_certificate;
    bool runs_lrm = false;
    bool runs_crm = false;
    bool must_stay_quorate = false;

    // World derives the rest.
    std::size_t partition = 0;
    bool has_qdevice_vote = false;
    bool is_quorate = false;
    bool is_armed = false;
    Duration watchdog_fed{0};

    /// Empty if the file is missing.
    std::string file(const std::string& path) const;
    bool is_in_sync() const { return daemon && daemon->is_clustered && is_quorate; }
    bool can_write_tree() const { return daemon && (!daemon->is_clustered || is_quorate); }
    bool can_log_in_to(const Host& other) const;
    /// The entry with one of this host's addresses; null if there is none.
    const RingConfig::Member* entry_in(const RingConfig& config) const;
};

struct Violation {
    std::string invariant;
    std::string detail;
};

/// A value: scenarios start from copies. After changing a host, call settle().
struct World {
    std::vector<Host> hosts;
    bool is_qnetd_up = true;
    Duration now{0};
    std::uint64_t keys_made = 0;
    /// The highest config version on any host when the first rollback of corosync.conf began.
    std::optional<std::uint64_t> version_before_rollback;
    std::vector<Violation> violations;  ///< the first one of each invariant

    /// Recomputes membership and quorum, synchronizes the daemons, and checks the invariants that
    /// hold at all times.
    void settle();
    void advance(Duration duration);
    void begin_rollback();
    void violate(const std::string& invariant, const std::string& detail);

    /// The hosts in the same corosync membership, `host` included; none if its corosync is stopped.
    std::vector<Host*> ring_of(const Host& host);
    Status start_corosync(Host& host);
    void stop_corosync(Host& host);
    /// On every member of the ring. Like corosync-cfgtool, reports only the result on `host`.
    Status reload_corosync(Host& host);
    Status start_qdevice(Host& host);
    void start_daemon(Host& host);
    /// Replaces the tree on every daemon that is in sync with `host`.
    void commit(Host& host, TreeEntries entries);
    void power_off(Host& host);
    std::string make_key(std::size_t bytes);
};

/// The links on which the corosync processes of two hosts reach each other.
std::set<unsigned> links_between(const Host& one, const Host& other);
/// The addresses of a name in the host's /etc/hosts, or the address itself.
std::vector<std::string> resolve_on(const Host& host, const std::string& name);

}  // namespace cfsgate::clients::simulation
