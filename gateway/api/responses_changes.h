// SPDX-License-Identifier: Apache-2.0
// The responses to the requests that run the change-set engine, in the style of responses.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/api/responses_author.h"
#include "store/base/fields.h"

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

    CFSGATE_FIELDS(vmid, node, change, in_use, lock, key, settings, if_set(new_node));
};

/// A file that Proxmox VE locks on one node while it changes `path`. Those of guests are not listed.
struct HostLock {
    std::string node;
    std::string file;
    std::string path;

    CFSGATE_FIELDS(node, file, path);
};

/// What all of these responses have.
struct Changes {
    bool dry_run = false;
    std::optional<std::string> plan;  ///< a digest, with which a request insists on this preview
    std::vector<PlannedGuest> guests;
    std::vector<std::string> effects;  ///< for display
    std::vector<HostLock> host_locks;
    std::optional<std::string> refusal;  ///< for display

    CFSGATE_FIELDS(dry_run, if_set(plan), guests, effects, host_locks, if_set(refusal));
};

struct Position {
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::int64_t time = 0;
    /// Of the edit that an undo reverses.
    std::optional<std::uint64_t> edit = {};
    std::optional<std::uint64_t> edit_version = {};

    CFSGATE_FIELDS(sequence, version, time, if_set(edit), if_set(edit_version));
};

struct PlannedOperation {
    std::string what;
    std::string path;
    std::string detail;

    CFSGATE_FIELDS(what, path, detail);
};

struct SkippedPath {
    std::string path;
    std::string why;  ///< for display

    CFSGATE_FIELDS(path, why);
};

struct NeighborFile {
    std::string what;
    std::string path;
    std::optional<std::string> moved_from = {};

    CFSGATE_FIELDS(what, path, if_set(moved_from));
};

struct Neighbor {
    std::uint64_t version = 0;
    std::int64_t time = 0;
    std::optional<Author> by;
    bool other_files = false;  ///< it changed a file that the undone edit did not
    std::vector<NeighborFile> files = {};

    CFSGATE_FIELDS(version, time, if_set(by), other_files, files);
};

/// The edits close in time to an undone one, which the undo leaves in place.
struct Neighbors {
    std::vector<Neighbor> edits = {};            ///< newest first
    std::optional<std::string> incomplete = {};  ///< for display: why there may be more

    CFSGATE_FIELDS(edits, if_set(incomplete));
};

/// Another state of a file at which an undone edit may have begun.
struct OtherBeginning {
    std::string path;
    std::uint64_t version = 0;
    bool exists = true;  ///< in that state
    std::string why;     ///< for display, after the path

    CFSGATE_FIELDS(path, version, exists, why);
};

struct Restored : Changes {
    Position position;
    std::vector<SkippedPath> left;
    std::uint64_t total = 0;
    std::optional<std::vector<PlannedOperation>> operations;  ///< of a dry run
    std::optional<std::string> snapshot;
    /// Of an undo's dry run. They are not part of the plan's digest.
    std::optional<Neighbors> neighbors;
    std::optional<std::vector<OtherBeginning>> other_beginnings;

    CFSGATE_FIELDS(base(Changes), position, left, total, if_set(operations), if_set(snapshot),
                   if_set(neighbors), if_set(other_beginnings));
};

struct MergedPath {
    std::string path;
    std::string fork;
    std::string cluster;
    std::string action;
    std::string why;  ///< for display

    CFSGATE_FIELDS(path, fork, cluster, action, why);
};

struct DoubleGuest {
    std::uint32_t vmid = 0;
    std::string fork_node;
    std::string cluster_node;

    CFSGATE_FIELDS(vmid, fork_node, cluster_node);
};

struct Merged : Changes {
    std::string fork;
    std::string snapshot;  ///< that holds the fork
    std::vector<MergedPath> paths;
    std::vector<DoubleGuest> double_guests;
    std::uint64_t conflicts = 0;
    std::optional<std::string> previous_state;

    CFSGATE_FIELDS(base(Changes), fork, snapshot, paths, double_guests, conflicts,
                   if_set(previous_state));
};

}  // namespace cfsgate::responses
