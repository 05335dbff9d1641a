// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/plan.h"

#include <algorithm>

#include "clients/text/output.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {
namespace {

std::string version_text(const std::string& configuration) {
    return "version " + std::to_string(config_version_of(configuration).value_or(0));
}

struct Describe {
    std::string operator()(const MakeKey& make) const { return "make the key " + make.path; }
    std::string operator()(const WriteHostFile& write) const { return "write " + write.path; }
    std::string operator()(const StoreConfiguration& store) const {
        return "put " + version_text(store.text) + " of corosync.conf into the tree";
    }
    std::string operator()(const DropConfiguration&) const {
        return "take corosync.conf out of the tree";
    }
    std::string operator()(const ChangeConfiguration& change) const {
        return "give " + version_text(change.text) + " of corosync.conf to all members";
    }
    std::string operator()(const MendConfiguration&) const {
        return "give the same corosync.conf to all members";
    }
    std::string operator()(const Run& run) const { return "run " + joined(run.words, " "); }
    std::string operator()(const RunOn& run) const {
        return "run on " + run.host + ": " + joined(run.words, " ");
    }
    std::string operator()(const Fetch& fetch) const {
        return "copy " + fetch.host + ":" + fetch.from + " to " + fetch.to;
    }
    std::string operator()(const Send& send) const {
        return "copy " + send.from + " to " + send.host + ":" + send.to;
    }
    std::string operator()(const RemoveFile& remove) const { return "remove " + remove.path; }
    std::string operator()(const EmptyStore& empty) const {
        const std::string text = "begin with an empty store, and keep the old one beside it";
        return empty.files.empty() ? text : text + ", with " + joined(empty.files);
    }
    std::string operator()(const RestoreStore&) const { return "put the old store back"; }
    std::string operator()(const SeparateStore&) const {
        return "make a store of this node's part of the tree, without the cluster's keys";
    }
    std::string operator()(const ForgetStore&) const {
        return "delete the store that has the cluster's tree";
    }
    std::string operator()(const AwaitRing&) const {
        return "wait until all nodes are together with the new key";
    }
    std::string operator()(const RestoreConfiguration&) const {
        return "give all nodes the corosync.conf from before";
    }
    std::string operator()(const AwaitLinks& await) const {
        std::string links;
        for (const unsigned link : await.links) {
            links += (links.empty() ? "" : ", ") + std::to_string(link);
        }
        return "wait until all nodes reach each other by link " + links;
    }
    std::string operator()(const ForceQuorum& force) const {
        return "keep a snapshot, and go on without the missing nodes for " +
               std::to_string(force.minutes) + " minutes";
    }
    std::string operator()(const EndForcedQuorum&) const { return "count the missing nodes again"; }
    std::string operator()(const AwaitDevice&) const {
        return "wait until the quorum device votes";
    }
    std::string operator()(const AwaitMember&) const {
        return "wait until this node has quorum and the cluster's tree";
    }
    std::string operator()(const MakeTreeDirectory& make) const {
        return "make the directory " + make.path + " in the tree";
    }
    std::string operator()(const WriteTreeFile& write) const {
        return "write " + write.path + " in the tree";
    }
    std::string operator()(const MoveTreeFile& move) const {
        return "move " + move.from + " to " + move.to;
    }
    std::string operator()(const MoveTreeDirectory& move) const {
        return "move the directory " + move.from + " to " + move.to;
    }
    std::string operator()(const RemoveTreeDirectory& remove) const {
        return "remove " + remove.path + " from the tree, with all that is in it";
    }
    std::string operator()(const KeepSnapshot& keep) const {
        return "keep the tree as it is now: snapshot " + keep.name + "-TIME";
    }
    std::string operator()(const ForgetNode& forget) const {
        return "take " + forget.node + " out of " + forget.path;
    }
    std::string operator()(const RenameInFile& rename) const {
        return "change " + rename.from + " to " + rename.to + " in " + rename.path;
    }
    std::string operator()(const ShareStorages& share) const {
        std::string names;
        for (const std::string& name : share.names) names += (names.empty() ? "" : ", ") + name;
        return "bring the storages of this host into storage.cfg: " + names;
    }
    std::string operator()(const MakeTreeKey& make) const {
        return "make the key " + make.path + " in the tree";
    }
    std::string operator()(const PublishTreeKey& publish) const {
        return "write " + publish.to + ", the public part of " + publish.key;
    }
    std::string operator()(const SignAuthority&) const {
        return "sign the certificate of the cluster's authority";
    }
    std::string operator()(const SignNode& sign) const {
        return "sign the certificate of " + sign.names.name;
    }
};

}  // namespace

std::string describe(const Action& action) { return std::visit(Describe(), action); }

std::vector<Problem> remaining(const std::vector<Problem>& problems,
                               const std::vector<std::string>& allowed) {
    std::vector<Problem> left;
    for (const Problem& problem : problems) {
        const bool overruled = !problem.name.empty() && std::find(allowed.begin(), allowed.end(),
                                                                  problem.name) != allowed.end();
        if (!overruled) left.push_back(problem);
    }
    return left;
}

}  // namespace cfsgate::clients
