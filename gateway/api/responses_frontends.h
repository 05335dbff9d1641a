// SPDX-License-Identifier: Apache-2.0
// The frontends' part of the status response. responses.h describes the conventions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/api/responses_store.h"
#include "store/base/fields.h"

namespace cfsgate::responses {

struct Mount {
    std::string point;
    std::uint32_t fuse_connection = 0;
    std::uint64_t requests = 0;
    std::uint64_t interrupted = 0;
    std::uint64_t notifications = 0;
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
    std::uint64_t connections = 0;
    std::uint64_t accepted = 0;
    std::uint64_t refused = 0;
    std::uint64_t dropped = 0;
    std::uint64_t requests = 0;
    std::uint64_t malformed = 0;
    std::uint64_t beyond_proof = 0;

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
    std::uint64_t bad_arguments = 0;
    std::uint64_t repeats_replayed = 0;
    std::uint64_t repeats_dropped = 0;
    std::uint64_t late = 0;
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
    std::uint64_t open = 0;         ///< current connections
    std::uint64_t connections = 0;  ///< since the start
    std::uint64_t refused = 0;
    std::uint64_t requests = 0;
    std::uint64_t broken = 0;
    std::uint64_t unread = 0;

    CFSGATE_FIELDS(service, open, connections, refused, requests, broken, unread);
};

struct ControlSocket {
    std::uint64_t connections = 0;
    std::uint64_t refused = 0;
    std::uint64_t requests = 0;
    std::uint64_t bad_requests = 0;

    CFSGATE_FIELDS(connections, refused, requests, bad_requests);
};

/// Updates of the RRD files.
struct MetricFiles {
    std::uint64_t written = 0;
    std::uint64_t failed = 0;

    CFSGATE_FIELDS(written, failed);
};

struct Files {
    std::uint64_t open = 0;
    std::uint64_t pinned = 0;  ///< removed but still open
    std::uint64_t pinned_bytes = 0;
    std::uint64_t timed_out = 0;
    std::uint64_t ignored_chmods = 0;

    CFSGATE_FIELDS(open, pinned, pinned_bytes, timed_out, ignored_chmods);
};

struct OperationCounts {
    std::string name;
    Histogram done;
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

}  // namespace cfsgate::responses
