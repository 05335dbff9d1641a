// SPDX-License-Identifier: Apache-2.0
// The responses to the requests that run the change-set engine, in the style of responses.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cfsgate::responses {

struct PlannedGuest {
    std::uint32_t vmid = 0;
    std::string node;
    std::string change;  ///< "settings", "snapshots", "disks", "recreated" or "deleted"
    std::vector<std::string> in_use;
    std::string lock;
    std::string key;
    std::vector<std::string> settings;
    std::optional<std::string> new_node;

    static void fields(auto& self, auto&& field) {
        field("vmid", self.vmid);
        field("node", self.node);
        field("change", self.change);
        field("in_use", self.in_use);
        field("lock", self.lock);
        field("key", self.key);
        field("settings", self.settings);
        field.omit_if_empty("new_node", self.new_node);
    }
};

/// A file that Proxmox VE locks on one node while it changes `path`. Those of guests are not listed.
struct HostLock {
    std::string node;
    std::string file;
    std::string path;

    static void fields(auto& self, auto&& field) {
        field("node", self.node);
        field("file", self.file);
        field("path", self.path);
    }
};

/// What all of these responses have.
struct Changes {
    bool dry_run = false;
    std::optional<std::string> plan;  ///< a digest, with which a request insists on this preview
    std::vector<PlannedGuest> guests;
    std::vector<std::string> effects;  ///< for display
    std::vector<HostLock> host_locks;
    std::optional<std::string> refusal;  ///< for display

    static void fields(auto& self, auto&& field) {
        field("dry_run", self.dry_run);
        field.omit_if_empty("plan", self.plan);
        field("guests", self.guests);
        field("effects", self.effects);
        field("host_locks", self.host_locks);
        field.omit_if_empty("refusal", self.refusal);
    }
};

struct Position {
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::int64_t time = 0;
    /// Of the edit that an undo reverses.
    std::optional<std::uint64_t> edit = {};
    std::optional<std::uint64_t> edit_version = {};

    static void fields(auto& self, auto&& field) {
        field("sequence", self.sequence);
        field("version", self.version);
        field("time", self.time);
        field.omit_if_empty("edit", self.edit);
        field.omit_if_empty("edit_version", self.edit_version);
    }
};

struct PlannedOperation {
    std::string what;
    std::string path;
    std::string detail;

    static void fields(auto& self, auto&& field) {
        field("what", self.what);
        field("path", self.path);
        field("detail", self.detail);
    }
};

struct SkippedPath {
    std::string path;
    std::string why;  ///< for display

    static void fields(auto& self, auto&& field) {
        field("path", self.path);
        field("why", self.why);
    }
};

struct Restored : Changes {
    Position position;
    std::vector<SkippedPath> left;
    std::uint64_t total = 0;
    std::optional<std::vector<PlannedOperation>> operations;  ///< of a dry run
    std::optional<std::string> snapshot;

    static void fields(auto& self, auto&& field) {
        Changes::fields(self, field);
        field("position", self.position);
        field("left", self.left);
        field("total", self.total);
        field.omit_if_empty("operations", self.operations);
        field.omit_if_empty("snapshot", self.snapshot);
    }
};

struct MergedPath {
    std::string path;
    std::string fork;
    std::string cluster;
    std::string action;
    std::string why;  ///< for display

    static void fields(auto& self, auto&& field) {
        field("path", self.path);
        field("fork", self.fork);
        field("cluster", self.cluster);
        field("action", self.action);
        field("why", self.why);
    }
};

struct DoubleGuest {
    std::uint32_t vmid = 0;
    std::string fork_node;
    std::string cluster_node;

    static void fields(auto& self, auto&& field) {
        field("vmid", self.vmid);
        field("fork_node", self.fork_node);
        field("cluster_node", self.cluster_node);
    }
};

struct Merged : Changes {
    std::string fork;
    std::string snapshot;  ///< that holds the fork
    std::vector<MergedPath> paths;
    std::vector<DoubleGuest> double_guests;
    std::uint64_t conflicts = 0;
    std::optional<std::string> previous_state;

    static void fields(auto& self, auto&& field) {
        Changes::fields(self, field);
        field("fork", self.fork);
        field("snapshot", self.snapshot);
        field("paths", self.paths);
        field("double_guests", self.double_guests);
        field("conflicts", self.conflicts);
        field.omit_if_empty("previous_state", self.previous_state);
    }
};

}  // namespace cfsgate::responses
