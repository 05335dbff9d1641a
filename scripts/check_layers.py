#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks who includes whom. The two tables below are the layer rule of ARCHITECTURE.md.

Also that whoever uses the integers of <cstdint> gets them from there: with GCC 12 many headers of the
library bring them along, with GCC 14 few do, so a build on Debian 12 does not show it.

Prints one line `file:line: what is wrong` for each include that breaks a rule; exit code 1 then.
"""
import argparse
import os
import re
import sys

REPOSITORY = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
CODE = ("store", "replication", "gateway", "clients", "tests")

# What the doors (fuse, nfs) know of the façade.
FACADE = ["gateway/file_system/file_system.h", "gateway/file_system/continuation.h", "gateway/file_system/file_id.h",
          "gateway/file_system/lock_table.h",
          "gateway/file_system/removed_files.h", "gateway/api/responses_frontends.h"]

# The directories of clients/. Each may include only those before it.
CLIENT_LAYERS = ["terminal", "host", "cli", "instance", "cluster/formats", "cluster/model",
                 "cluster/plans", "cluster/node", "cluster/executor", "cluster/join_server",
                 "history", "git", "mirror", "nfs", "diagnosis", "commands"]
BELOW_CLIENTS = ["store/", "gateway/api/", "gateway/health/", "gateway/queries/"]


def clients_before(layer):
    earlier = CLIENT_LAYERS[:CLIENT_LAYERS.index(layer)]
    return BELOW_CLIENTS + [f"clients/{name}/" for name in earlier]


# Layer (longest match of the path wins): what of ours it may include, besides its own folder.
# A name that ends in "/" is a folder and all below it; else one header.
OURS = {
    "store/base/": [],
    "store/model/": ["store/base/"],
    "store/lmdb/": ["store/base/"],
    "store/config_db/": ["store/base/", "store/model/", "store/tree/read_view.h"],
    "store/tree/": ["store/base/", "store/model/", "store/lmdb/"],
    "store/change/": ["store/base/", "store/model/", "store/tree/"],
    "store/files/": ["store/base/", "store/model/", "store/lmdb/", "store/tree/"],
    "store/recovery/": ["store/base/", "store/model/", "store/lmdb/", "store/tree/",
                        "store/change/", "store/files/"],
    "store/history/": ["store/base/", "store/model/", "store/lmdb/", "store/tree/",
                       "store/change/", "store/files/", "store/recovery/",
                       "store/pve/guest_progress.h"],
    "store/changeset/": ["store/base/", "store/model/", "store/pve/", "store/tree/read_view.h",
                         "store/history/past_state.h", "store/history/saves/edits.h"],
    # The roof and what carries it: the interface, and the store in service.
    "store/": ["store/"],
    "store/live/": ["store/"],
    "store/rescue/": ["store/"],
    "replication/core/": ["store/base/", "store/model/"],
    "replication/corosync/": ["replication/core/group_connection.h",
                              "replication/core/cluster_config.h",
                              "replication/cluster_states.h", "store/base/"],
    "replication/values/": ["store/base/", "store/model/", "replication/core/"],
    "replication/node/": ["store/base/", "store/model/", "replication/core/",
                          "replication/values/", "replication/apply/prepare.h",
                          "replication/apply/tree_applier.h", "replication/apply/work.h",
                          "replication/cluster_status.h"],
    "replication/lineage/": ["store/", "replication/core/", "replication/lineage/"],
    "replication/": ["store/base/", "store/model/", "store/store.h", "store/change/apply.h",
                     "store/tree/lock_leases.h", "store/tree/file_text.h", "replication/"],
    "gateway/file_system/": ["store/base/", "store/model/", "store/store.h",
                             "store/change/apply.h", "store/tree/guests.h",
                             "store/tree/lock_leases.h", "store/tree/change_counters.h",
                             "store/tree/scan.h", "gateway/api/responses_frontends.h",
                             "replication/cluster_status.h", "replication/sequencer.h",
                             "replication/values/"],
    "gateway/net/": ["store/base/", "store/model/limits.h", "store/model/path.h", *FACADE],
    "gateway/fuse/": ["store/base/", "store/model/limits.h", *FACADE],
    "gateway/ipc/": ["store/base/", "store/model/limits.h", "store/model/path.h",
                     "gateway/file_system/stored_files.h", "gateway/file_system/kept_texts.h",
                     "gateway/file_system/activity.h", "gateway/file_system/origins.h",
                     "replication/values/", *FACADE],
    "gateway/nfs/": ["store/base/", "store/model/limits.h", "store/model/path.h", "gateway/net/",
                     *FACADE],
    "gateway/p9/": ["store/base/", "store/model/limits.h", "gateway/net/", *FACADE],
    "gateway/http/": ["store/base/", "gateway/net/"],
    "gateway/rrd/": ["store/base/", "replication/values/metric_file.h",
                     "gateway/api/responses_frontends.h"],
    "gateway/api/": ["store/base/", "store/model/conf_mismatch.h", "store/files/notices.h",
                     "store/history/reports.h", "store/recovery/finding.h",
                     "replication/cluster_states.h"],
    "gateway/health/": ["store/base/", "store/history/undo_command.h", "gateway/api/"],
    "gateway/queries/": ["store/", "gateway/api/"],
    "gateway/lifecycle/": ["store/base/", "gateway/api/"],
    "gateway/membership/": ["store/", "replication/", "gateway/file_system/", "gateway/net/",
                            "gateway/lifecycle/", "gateway/api/"],
    "gateway/shadow/": ["store/", "replication/sequencer.h", "replication/apply/prepare.h",
                        "gateway/api/"],
    "gateway/changes/": ["store/", "replication/sequencer.h", "gateway/file_system/await.h",
                         "gateway/file_system/requester.h", "gateway/api/"],
    "gateway/control/": ["gateway/api/", "gateway/health/findings.h", "gateway/queries/",
                         "store/", "replication/", "gateway/file_system/", "gateway/changes/",
                         "gateway/membership/forced_quorum.h",
                         "gateway/membership/fork_notices.h",
                         "gateway/nfs/service.h", "gateway/net/"],
    "gateway/daemon/handover/machine.": [],
    "gateway/daemon/handover/loopback_mount.": [
        "store/base/", "gateway/daemon/probe.h", "gateway/daemon/handover/mount_point.h",
        "gateway/api/mount_options.h", "gateway/net/listening_socket.h", "gateway/nfs/refusal.h",
        "gateway/nfs/server.h"],
    "gateway/daemon/handover/": ["store/base/", "gateway/fuse/mount.h", "gateway/daemon/probe.h",
                                 "gateway/daemon/exit_codes.h", "gateway/daemon/stop_signals.h",
                                 "gateway/daemon/handover/machine.h",
                                 "gateway/daemon/handover/loopback_mount.h"],
    "gateway/daemon/startup/": ["store/", "replication/", "gateway/api/",
                                "gateway/file_system/await.h", "gateway/changes/config_db_edits.h"],
    "gateway/daemon/": ["store/", "replication/", "gateway/"],
    **{f"clients/{layer}/": clients_before(layer) for layer in CLIENT_LAYERS},
    "clients/main.cc": [*BELOW_CLIENTS, "clients/"],
    "clients/cluster/join_server/invite_main.cc": [*clients_before("history"), "gateway/http/"],
    "store/pve/": ["store/base/", "store/model/"],
    "clients/console/": [*clients_before("commands"), "gateway/http/"],
    "tests/": ["store/", "replication/", "gateway/", "clients/", "tests/"],
}
# The commands read the old database through its own interface, and LMDB not at all.
NEVER = {"gateway/daemon/startup/": ["store/lmdb/"], "gateway/shadow/": ["store/lmdb/"],
         "gateway/control/": ["store/lmdb/"], "gateway/queries/": ["store/lmdb/"],
         "gateway/daemon/": ["store/lmdb/"], "gateway/membership/": ["store/lmdb/"]}
NEVER.update({layer: ["store/lmdb/"] for layer in OURS if layer.startswith("clients/")})
# These perform no I/O.
for directory in ("formats", "model", "plans"):
    NEVER[f"clients/cluster/{directory}/"] += [
        "clients/cli/", "clients/instance/", "clients/host/command_process.h", "store/base/files.h"]

# Headers of ours that cost much to compile: who may include them.
COSTLY = {"store/base/json.h": ["store/base/json.cc", "store/base/json_bytes.", "store/pve/",
                                "gateway/changes/guest_activity.cc", "gateway/health/host_record.cc",
                                "gateway/api/", "gateway/control/", "gateway/daemon/",
                                "gateway/membership/", "gateway/queries/",
                                "gateway/nfs/service.h", "clients/", "tests/"]}

# Library (start of the name in <...>): who may include it. Every other header in <...> belongs to
# the standard library or the system.
LIBRARIES = {
    "lmdb.h": ["store/lmdb/"],
    "sqlite3.h": ["store/config_db/", "tests/"],
    "openssl/": ["store/model/digest.cc", "clients/cluster/formats/certificates.cc",
                 "clients/host/encryption.cc",
                 "clients/host/openssl_objects.",
                 "gateway/daemon/certificate_times.cc",
                 "tests/unit/clients/cluster/certificates_test.cc"],
    "tl/": ["store/base/result.h"],
    "spdlog/": ["store/base/log.cc", "gateway/daemon/logging.", "gateway/daemon/patient_log.",
                "tests/"],
    "fuse3/": ["gateway/fuse/", "tests/bench/empty_fuse.cc", "tests/support/power_disk.cc"],
    "fuse": [],
    "fmt/": ["store/base/log.h"],
    "nlohmann/": ["store/base/json.h"],
    "boost/program_options": ["gateway/daemon/options.cc", "clients/cli/arguments.cc",
                              "tests/cluster_simulation/main.cc"],
    "curl/": ["clients/host/https.cc"],
    "microhttpd.h": ["gateway/http/server.cc"],
    "isa-l/": ["store/base/crc32c.cc"],
    "zstd.h": ["replication/core/packing.cc", "store/history/saves/saves_file.cc"],
    "boost/preprocessor/": ["store/base/fields.h"],
    "boost/": [],
    "systemd/": ["gateway/daemon/"],
    "gtest/": ["tests/"],
    "gmock/": ["tests/"],
    "corosync/": ["replication/corosync/", "tests/support/fake_corosync.cc"],
    "qb/": ["tests/"],
    "rpc/": ["gateway/nfs/"],
    "nfsc/": ["clients/nfs/libnfs.h", "tests/"],
}
# No threads and no locks where the same input must give the same result everywhere.
PLAIN = ["store/model/", "store/recovery/plan.", "store/recovery/leftover_plan.",
         "store/change/apply.", "replication/core/"]
NOT_IN_PLAIN = {"thread", "mutex", "condition_variable", "future", "chrono", "ctime", "random",
                "sys/socket.h", "netdb.h"}

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')

INTEGERS = re.compile(r"\bstd::u?int(?:8|16|32|64|ptr|max)_t\b|\bU?INT\d+_M(?:AX|IN)\b|\bSIZE_MAX\b")


def longest(table, path):
    """The key of the table that is the longest start of the path, or None."""
    found = [key for key in table if path.startswith(key)]
    return max(found, key=len) if found else None


def check_ours(path, included):
    if included in COSTLY and not any(path.startswith(user) for user in COSTLY[included]):
        return f"{included} is only for {', '.join(COSTLY[included])}"
    layer = longest(OURS, path)
    if layer is None:
        return f"{path} is in no layer"
    for never in NEVER.get(layer, []):
        if included.startswith(never):
            return f"{layer} must not include {included}"
    # A folder can hold other layers, which it must not know.
    own = included.startswith(layer) and longest(OURS, included) == layer
    if own or any(included.startswith(name) if name.endswith("/") else included == name
                  for name in OURS[layer]):
        return None
    return f"{layer} must not include {included}"


def check_library(path, included):
    name = longest(LIBRARIES, included)
    if name is not None and not any(path.startswith(user) for user in LIBRARIES[name]):
        return f"<{included}> is only for {', '.join(LIBRARIES[name]) or 'nobody yet'}"
    if included in NOT_IN_PLAIN and any(path.startswith(plain) for plain in PLAIN):
        return f"<{included}>: nothing here may depend on time, chance or threads"
    return None


def check_text(path, text, exists):
    """What is wrong with the includes of a file, as (line number, message)."""
    found = []
    for number, line in enumerate(text.splitlines(), 1):
        match = INCLUDE.match(line)
        if not match:
            continue
        bracket, included = match.groups()
        if bracket == "<":
            message = check_library(path, included)
        elif not exists(included):
            message = f'"{included}": ours are named from the top of the repository'
        else:
            message = check_ours(path, included)
        if message:
            found.append((number, message))
    return found


def all_includes(path, texts, seen):
    """Adds to `seen` what a file includes, itself and through files of ours."""
    for line in texts.get(path, "").splitlines():
        match = INCLUDE.match(line)
        if match and match[2] not in seen:
            seen.add(match[2])
            all_includes(match[2], texts, seen)
    return seen


def check_integers(path, texts):
    """The line where a file first uses integers that it gets by chance, or None."""
    use = INTEGERS.search(texts[path])
    if not use or not {"cstdint", "stdint.h"}.isdisjoint(all_includes(path, texts, set())):
        return None
    return texts[path].count("\n", 0, use.start()) + 1


def sources():
    for top in CODE:
        for folder, folders, files in os.walk(os.path.join(REPOSITORY, top)):
            folders.sort()
            for name in sorted(files):
                if name.endswith((".h", ".cc")):
                    yield os.path.relpath(os.path.join(folder, name), REPOSITORY)


def is_ours(name):
    """Whether a header is in the repository, or is made from a file that is."""
    path = os.path.join(REPOSITORY, name)
    return os.path.isfile(path) or os.path.isfile(os.path.splitext(path)[0] + ".x")


def check_tree():
    count = 0
    texts = {}
    for path in sources():
        with open(os.path.join(REPOSITORY, path), encoding="utf-8") as file:
            texts[path] = file.read()
    for path, text in texts.items():
        wrong = check_text(path, text, is_ours)
        if number := check_integers(path, texts):
            wrong.append((number, "uses integers of <cstdint>, and does not include it"))
        for number, message in wrong:
            print(f"{path}:{number}: {message}")
        count += len(wrong)
    print(f"{len(texts)} files, {count} includes that break a rule")
    return 1 if count or not texts else 0


def self_test():
    """Each rule must catch what it is there for, and let pass what is right."""
    wrong = [
        ("store/base/files.cc", '"store/model/path.h"'),
        ("store/model/path.cc", '"store/store.h"'),
        ("store/model/path.cc", "<chrono>"),
        ("store/change/apply.cc", "<random>"),
        ("store/store.cc", '"gateway/file_system/file_system.h"'),
        ("store/store.cc", "<lmdb.h>"),
        ("store/files/journal.cc", "<openssl/evp.h>"),
        ("store/store.cc", "<spdlog/spdlog.h>"),
        ("store/config_db/import.cc", '"store/store.h"'),
        ("store/tree/tables.cc", '"store/files/journal.h"'),
        ("store/change/apply.cc", '"store/files/journal.h"'),
        ("store/files/journal.cc", '"store/store.h"'),
        ("store/recovery/plan.cc", '"store/history/past_tree.h"'),
        ("store/recovery/plan.cc", "<chrono>"),
        ("store/files/journal.cc", '"store/recovery/plan.h"'),
        ("store/history/history.cc", '"store/live/store_impl.h"'),
        ("replication/node/group_link.cc", '"store/store.h"'),
        ("replication/local_sequencer.cc", '"store/files/journal.h"'),
        ("replication/local_sequencer.cc", '"gateway/file_system/file_system.h"'),
        ("gateway/file_system/file_system.cc", '"gateway/fuse/mount.h"'),
        ("gateway/file_system/file_system.cc", "<fuse3/fuse_lowlevel.h>"),
        ("gateway/fuse/operations.cc", '"store/store.h"'),
        ("gateway/fuse/operations.cc", '"replication/sequencer.h"'),
        ("gateway/fuse/operations.cc", '"gateway/daemon/options.h"'),
        ("gateway/net/caller.cc", '"store/store.h"'),
        ("gateway/net/caller.cc", '"gateway/file_system/access.h"'),
        ("gateway/net/caller.cc", '"gateway/fuse/mount.h"'),
        ("gateway/api/responses.h", '"gateway/control/command.h"'),
        ("gateway/health/findings.h", '"gateway/control/command.h"'),
        ("gateway/daemon/daemon.cc", "<fuse3/fuse_lowlevel.h>"),
        ("gateway/daemon/daemon.cc", "<rpc/rpc.h>"),
        ("gateway/daemon/handover/handover.cc", '"gateway/daemon/options.h"'),
        ("gateway/daemon/handover/machine.cc", '"store/base/files.h"'),
        ("gateway/membership/membership.cc", '"gateway/daemon/options.h"'),
        ("clients/main.cc", '"gateway/file_system/file_system.h"'),
        ("clients/main.cc", '"store/lmdb/environment.h"'),
        ("clients/main.cc", "<sqlite3.h>"),
        ("clients/loose.cc", '"store/store.h"'),
        ("clients/cluster/node/ssh.cc", '"clients/commands/command_table.h"'),
        ("clients/main.cc", "<nlohmann/json.hpp>"),
        ("store/store.cc", '"store/base/json.h"'),
        ("elsewhere/main.cc", '"store/store.h"'),
    ]
    right = [
        ("store/base/files.cc", '"store/base/files.h"'),
        ("store/model/path.cc", "<string>"),
        ("store/store.cc", '"store/lmdb/environment.h"'),
        ("store/lmdb/environment.cc", "<lmdb.h>"),
        ("gateway/file_system/file_system.cc", '"gateway/file_system/access.h"'),
        ("gateway/fuse/operations.cc", '"gateway/file_system/file_system.h"'),
        ("gateway/net/caller.cc", '"gateway/file_system/file_system.h"'),
        ("gateway/nfs/xdr.h", "<rpc/xdr.h>"),
        ("gateway/daemon/daemon.cc", '"gateway/fuse/mount.h"'),
        ("clients/main.cc", '"store/store.h"'),
        ("tests/unit/store/x_test.cc", "<gtest/gtest.h>"),
    ]
    bad = 0
    for cases, expected in ((wrong, True), (right, False)):
        for path, name in cases:
            caught = bool(check_text(path, f"// first\n#include {name}\n", lambda _: True))
            if caught != expected:
                print(f"self-test: {path} with {name}: {'not ' if expected else ''}caught")
                bad += 1
    if not check_text("store/store.cc", '#include "journal.h"\n', lambda _: False):
        print("self-test: a name that is not from the top: not caught")
        bad += 1
    texts = {"a.h": "#include <cstdint>\n", "b.cc": '#include "a.h"\n\nstd::uint8_t x;\n',
             "c.cc": "#include <string>\n\nstd::uint8_t x;\n"}
    if [check_integers(path, texts) for path in texts] != [None, None, 3]:
        print("self-test: integers without <cstdint>")
        bad += 1
    print(f"self-test: {len(wrong) + len(right) + 2} cases, {bad} wrong")
    return 1 if bad else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--self-test", action="store_true", help="check this script itself")
    arguments = parser.parse_args()
    return self_test() if arguments.self_test else check_tree()


if __name__ == "__main__":
    sys.exit(main())
