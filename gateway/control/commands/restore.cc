// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <optional>
#include <vector>

#include "gateway/control/past.h"
#include "gateway/control/purge_worker.h"
#include "gateway/file_system/by_path.h"
#include "store/base/contain.h"
#include "store/history/restore_plan.h"
#include "store/model/path.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

constexpr const char* kBeforeRestore = "before-restore-";
constexpr int kNamesTried = 10;

json plan_to_json(const store::RestorePlan& plan) {
    json left = json::array();
    for (const auto& entry : plan.left) left.push_back({{"path", entry.path}, {"why", entry.why}});
    return left;
}

json list_of(const std::vector<Operation>& operations) {
    json list = json::array();
    for (const Operation& operation : operations) {
        const store::OperationText text = store::describe(operation);
        list.push_back({{"what", text.what}, {"path", text.path}, {"detail", text.detail}});
    }
    return list;
}

std::string text_of(const Operation& operation) {
    const store::OperationText text = store::describe(operation);
    return text.what + " " + text.path + (text.detail.empty() ? "" : " " + text.detail);
}

/// A snapshot of the tree as it is, under a name that no other has.
Result<std::string> keep_present(store::Store& store) {
    const std::string base = kBeforeRestore + time_suffix();
    std::string name = base;
    Status created = store.past().create_snapshot(name);
    for (int i = 2; !created && created.error().code == Errno::Exists && i < kNamesTried; ++i) {
        name = base + "-" + std::to_string(i);
        created = store.past().create_snapshot(name);
    }
    CFSGATE_TRY(created);
    return name;
}

Result<store::Position> position_of(const requests::Restore& request) {
    if (request.time) return store::Position(store::At{*request.time});
    if (!request.at) return fail(Errno::Invalid, "invalid request: missing string field \"at\"");
    return store::parse_position(*request.at);
}

Result<store::RestorePlan> make_plan(const ControlContext& context,
                                     const requests::Restore& request, json& answer) {
    store::RestoreRequest wanted;
    if (!request.all) {
        if (!request.path)
            return fail(Errno::Invalid, "invalid request: missing string field \"path\"");
        wanted.path = context.tree.stored_path(*request.path);
        if (path_components(wanted.path).empty()) {
            return fail(Errno::Invalid, "cannot restore the root directory by path; use --all");
        }
    }
    wanted.move_guests = request.move_guests;
    const MutexLock lock(context.purges.past_mutex());
    const TreeThen then = CFSGATE_TRY(tree_at(context, CFSGATE_TRY(position_of(request))));
    const TreeThen now = CFSGATE_TRY(present_tree(context));
    wanted.is_purged = [&](const Inode& inode) { return then.is_purged(inode); };
    answer["position"] = describe_position(then);
    return store::plan_restore(*now.view, *then.view, wanted);
}

/// By the way of every change: the sequencer, with quorum, limits and access as for anybody. Others
/// may change the tree meanwhile, so what is as wanted already is no error.
Status perform(TreeAccess& tree, const Operation& operation, const std::stop_token& stop) {
    const auto unless = [](Errno code, Status status) -> Status {
        if (!status && status.error().code == code) return {};
        return status;
    };
    if (const auto* op = std::get_if<CreateFile>(&operation)) {
        return tree.create(op->path, stop);
    }
    if (const auto* op = std::get_if<WriteFile>(&operation)) {
        return tree.put(op->path, op->data, stop);
    }
    if (const auto* op = std::get_if<MakeDirectory>(&operation)) {
        return unless(Errno::Exists, tree.make_directory(op->path, stop));
    }
    if (const auto* op = std::get_if<Delete>(&operation)) {
        return unless(Errno::NotFound, tree.remove(op->path, stop));
    }
    if (const auto* op = std::get_if<Rename>(&operation)) {
        return tree.rename(op->path, op->target, stop);
    }
    if (const auto* op = std::get_if<SetMtime>(&operation)) {
        return tree.set_time(op->path, op->mtime, stop);
    }
    return fail(Errno::NotSupported, "unsupported operation in the restore plan");
}

Status perform_all(ControlContext& context, const std::vector<Operation>& operations,
                   const std::stop_token& stop) {
    for (const Operation& operation : operations) {
        if (const auto performed = perform(context.tree, operation, stop); !performed) {
            const Error& error = performed.error();
            return fail(error.code,
                        "restore failed at '" + text_of(operation) + "': " + error.detail + "; " +
                            std::to_string(context.restore.done) + " of " +
                            std::to_string(operations.size()) +
                            " operations completed; run the same command again to resume");
        }
        ++context.restore.done;
    }
    return {};
}

/// One restore at a time, from its first look at the tree to its end.
class Running {
public:
    explicit Running(std::atomic<bool>& flag) : flag_(flag), is_alone_(!flag.exchange(true)) {}
    ~Running() {
        if (is_alone_) flag_ = false;
    }
    Running(const Running&) = delete;
    Running& operator=(const Running&) = delete;
    bool is_alone() const { return is_alone_; }

private:
    std::atomic<bool>& flag_;
    const bool is_alone_;
};

Result<json> answer_restore(ControlContext& context, const requests::Restore& request,
                            const std::stop_token& stop) {
    std::optional<Running> running;
    if (!request.dry_run && !running.emplace(context.restore.running).is_alone()) {
        return fail(Errno::Busy,
                    "another restore is in progress; cfsgate status --all shows its progress");
    }
    json answer;
    const store::RestorePlan plan = CFSGATE_TRY(make_plan(context, request, answer));
    answer["left"] = plan_to_json(plan);
    answer["total"] = plan.operations.size();
    answer["dry_run"] = request.dry_run;
    if (request.dry_run) {
        answer["operations"] = list_of(plan.operations);
        return answer;
    }
    RestoreProgress& progress = context.restore;
    progress.done = 0;
    progress.total = plan.operations.size();
    progress.ever = true;
    CFSGATE_TRY(contain("restoring", [&]() -> Status {
        if (request.all && !plan.operations.empty()) {
            answer["snapshot"] = CFSGATE_TRY(keep_present(context.store));
        }
        return perform_all(context, plan.operations, stop);
    }));
    return answer;
}

}  // namespace

extern const ControlCommand kRestore = serve(answer_restore);

}  // namespace cfsgate::gateway::daemon
