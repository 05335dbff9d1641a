// SPDX-License-Identifier: Apache-2.0
// The frontends' part of the status response. responses.h describes the conventions.
// Each front end keeps its own struct, and counts in it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/counter.h"
#include "store/base/fields.h"
#include "store/base/histogram.h"

namespace cfsgate::responses {

struct Mount {
    std::string point;
    std::uint32_t fuse_connection = 0;
    std::uint64_t requests = 0;
    std::uint64_t interrupted = 0;    ///< requests answered early because their caller gave up
    std::uint64_t notifications = 0;  ///< invalidations sent to the kernel
    std::uint64_t held_truncations = 0;

    CFSGATE_FIELDS(point, fuse_connection, requests, interrupted, notifications, held_truncations);
};

/// The fields common to the NFS and 9P servers. Addresses and counters are sent only while `on`.
struct NetworkServer {
    static constexpr const char* kWhy = "why";

    bool enabled = false;  ///< by the configuration
    bool on = false;       ///< serving
    std::string error;     ///< why an enabled server is not serving, for display
    std::vector<std::string> addresses;
    std::vector<std::string> listen_errors;  ///< of the places that it does not serve yet
    Counter connections;                     ///< open now
    Counter accepted;
    Counter refused;  ///< connections that were not admitted
    Counter dropped;  ///< closed by the server: limits, timeouts, malformed input
    Counter requests;
    Counter malformed;
    Counter beyond_proof;  ///< credentials that claim more than is verified

    bool has_failed() const { return enabled && !on; }

    static void fields(auto& self, auto&& field) {
        field("enabled", self.enabled);
        field("on", self.on);
        if (!self.on) {
            field(kWhy, self.error);
            return;
        }
        field("addresses", self.addresses);
        field("listen_errors", self.listen_errors);
        field("connections", self.connections);
        field("accepted", self.accepted);
        field("refused", self.refused);
        field("dropped", self.dropped);
        field("requests", self.requests);
        field("malformed", self.malformed);
        field("beyond_proof", self.beyond_proof);
    }
};

/// A mount of this host that still calls a port that the export has left.
struct StaleMount {
    std::uint64_t port = 0;
    std::string point;  ///< empty if it is detached, or only in a container

    CFSGATE_FIELDS(port, point);
};

struct NfsServer : NetworkServer {
    Counter bad_arguments;
    Counter repeats_replayed;  ///< retransmissions that got the first reply again
    Counter repeats_dropped;   ///< retransmissions of a call that was still in progress
    Counter late;              ///< answered with "try again later"
    std::vector<StaleMount> stale_mounts;

    static void fields(auto& self, auto&& field) {
        NetworkServer::fields(self, field);
        field("stale_mounts", self.stale_mounts);
        if (!self.on) return;
        field("bad_arguments", self.bad_arguments);
        field("repeats_replayed", self.repeats_replayed);
        field("repeats_dropped", self.repeats_dropped);
        field("late", self.late);
    }
};

struct P9Server : NetworkServer {
    std::string socket;

    static void fields(auto& self, auto&& field) {
        NetworkServer::fields(self, field);
        if (!self.on) return;
        field("socket", self.socket);
    }
};

struct IpcServer {
    std::string service;
    std::uint64_t open = 0;  ///< current connections
    Counter connections;     ///< since the start
    Counter refused;         ///< not permitted, or over the limit
    Counter requests;
    Counter broken;         ///< connections closed because of what the client wrote
    Counter unread;         ///< responses discarded because the client did not read
    bool listening = true;  ///< false while another process has the service's name

    CFSGATE_FIELDS(service, open, connections, refused, requests, broken, unread, listening);
};

struct ControlSocket {
    Counter connections;
    Counter refused;  ///< not root, or over the limit
    Counter requests;
    Counter bad_requests;  ///< not a JSON object, too long, or truncated

    CFSGATE_FIELDS(connections, refused, requests, bad_requests);
};

/// Updates of the RRD files.
struct MetricFiles {
    Counter written;
    Counter failed;

    CFSGATE_FIELDS(written, failed);
};

struct Files {
    std::uint64_t open = 0;
    std::uint64_t pinned = 0;  ///< removed but still open
    std::uint64_t pinned_bytes = 0;
    std::uint64_t timed_out = 0;
    std::uint64_t ignored_chmods = 0;  ///< by the lenient policy

    CFSGATE_FIELDS(open, pinned, pinned_bytes, timed_out, ignored_chmods);
};

struct OperationCounts {
    std::string name;
    Durations done;  ///< until the response
    std::uint64_t failed = 0;

    CFSGATE_FIELDS(name, done, failed);
};

struct Locks {
    std::uint64_t held = 0;
    std::uint64_t waiting = 0;

    CFSGATE_FIELDS(held, waiting);
};

/// The watchdog's last check of the mount.
struct Probe {
    bool ok = false;
    std::int64_t seconds_ago = 0;

    CFSGATE_FIELDS(ok, seconds_ago);
};

struct NfsClient {
    std::string address;
    std::uint16_t port = 0;
    std::optional<std::uint32_t> owner;  ///< empty for another host
    std::string speaks_for;
    std::int64_t since = 0;
    std::uint64_t requests = 0;
    std::uint64_t errors = 0;
    std::string last_error;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;

    CFSGATE_FIELDS(address, port, owner, speaks_for, since, requests, errors, last_error, bytes_in,
                   bytes_out);
};

struct NfsClients {
    std::vector<NfsClient> clients;

    CFSGATE_FIELDS(clients);
};

}  // namespace cfsgate::responses
