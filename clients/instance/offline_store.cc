// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/offline_store.h"

#include <grp.h>

#include <concepts>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "clients/cli/settings.h"
#include "clients/host/host_names.h"
#include "gateway/queries/queries.h"
#include "store/base/files.h"
#include "store/base/random_secret.h"
#include "store/files/exchange.h"
#include "store/files/lineage_copy.h"
#include "store/model/mode.h"
#include "store/model/path.h"
#include "store/rescue/repair.h"
#include "store/store.h"

namespace cfsgate::clients {
namespace {

std::string holder(const Arguments& arguments) {
    auto pid = read_small_file(arguments.pid_file, 32);
    if (!pid || pid->empty()) return "by another process";
    if (pid->back() == '\n') pid->pop_back();
    return "by the daemon with pid " + *pid + " (from " + arguments.pid_file + ")";
}

Result<store::Salvage> read_store_files(const Arguments& arguments, store::Loss loss) {
    if (store::exchange_is_under_way(arguments.state)) {
        return fail(Errno::Busy, arguments.state +
                                     ": a store replacement was interrupted; "
                                     "start the daemon or run cfsgate repair");
    }
    store::SalvageOptions options;
    options.thorough = false;
    store::Salvage found = CFSGATE_TRY(store::read_stopped_store(arguments.state, loss, options));
    if (!found.is_well()) {
        std::fprintf(stderr,
                     "cfsgate: the store in %s is corrupt; using data from %s, version %llu; see "
                     "cfsgate repair "
                     "--dry-run\n",
                     arguments.state.c_str(), found.source.c_str(),
                     static_cast<unsigned long long>(found.tree.head().version.value()));
    }
    return found;
}

template <class Request>
Result<typename Request::Response> answer_from_files(const Arguments& arguments,
                                                     const store::Salvage& found, Request request) {
    const store::MemoryTree& tree = found.tree;
    if constexpr (std::same_as<Request, requests::Get>) {
        request.path = CFSGATE_TRY(follow_links_offline(arguments, request.path));
        return queries::get(tree, request);
    } else if constexpr (std::same_as<Request, requests::Ls>) {
        const std::string name = request.path;
        request.path = CFSGATE_TRY(follow_links_offline(arguments, name));
        // NOLINTNEXTLINE(concurrency-mt-unsafe): these commands start no thread
        const group* const owner = ::getgrnam(kOwningGroup);
        return queries::list(tree, request, name, owner == nullptr ? 0 : owner->gr_gid);
    } else {
        if (found.has_leftovers) {
            return fail(Errno::Busy, "cannot read the history in " + arguments.state +
                                         ": it has files that are newer than the unpacked "
                                         "archive; start the daemon, which sets them aside");
        }
        Settings recorded = CFSGATE_TRY(recorded_settings(arguments.state));
        const queries::Source source{
            .directory = arguments.state,
            .ignored = {recorded["history-ignore"].values},
            .read = [&]() -> Result<std::unique_ptr<store::ReadView>> {
                return std::unique_ptr<store::ReadView>(std::make_unique<store::MemoryTree>(tree));
            },
            .last = [&] { return tree.journal(); },
            .stored_path =
                [&](const std::string& path) { return follow_links_offline(arguments, path); },
            .node_name = [&](NodeId id) { return queries::configured_node_name(tree, id); }};
        return queries::answer(source, request);
    }
}

}  // namespace

OfflineAccess lock_state(const Arguments& arguments) {
    std::error_code error;
    if (!std::filesystem::is_directory(arguments.state, error)) {
        return {{},
                {kFailed, "cannot open the store in " + arguments.state +
                              ": no such directory; check --state"}};
    }
    auto lock = store::DirectoryLock::acquire(arguments.state, std::chrono::seconds(0));
    if (lock) return {std::move(*lock), {}};
    if (lock.error().code != Errno::Busy) return {{}, {kFailed, lock.error().detail}};
    return {{},
            {kInUse,
             arguments.state + ": the store is in use " + holder(arguments) + "; stop it first"}};
}

Result<store::Salvage> read_locked_state(const Arguments& arguments,
                                         const store::DirectoryLock& /*held*/) {
    return read_store_files(arguments, store::Loss::Refuse);
}

OfflineTree read_state(const Arguments& arguments, store::Loss loss) {
    OfflineTree tree;
    auto lock = store::DirectoryLock::share(arguments.state);
    if (!lock && lock.error().code == Errno::Busy) {
        tree.error = {kInUse, arguments.state + ": the store is in use " + holder(arguments) +
                                  (arguments.control.empty()
                                       ? ""
                                       : ", which is not responding on " + arguments.control)};
        return tree;
    }
    if (!lock) {
        tree.error = {kFailed, lock.error().detail};
        return tree;
    }
    tree.lock = std::move(*lock);
    auto found = read_store_files(arguments, loss);
    if (!found) {
        tree.error = {kFailed, found.error().detail};
        return tree;
    }
    tree.store = std::move(*found);
    return tree;
}

Result<std::string> follow_links_offline(const Arguments& arguments, const std::string& path) {
    auto components = path_components(path);
    std::erase(components, ".");
    const std::string_view first = components.empty() ? "" : components[0];
    const auto is_named = [&](GuestType type) { return first == guest_directory(type); };
    const bool is_local = first == "local";
    std::string stored;
    if (is_local || is_named(GuestType::Qemu) || is_named(GuestType::Lxc) ||
        is_named(GuestType::OpenVz)) {
        constexpr Option kNodeName{.name = "node-name", .initial = "", .file_key = "node-name"};
        std::string node = setting_text(CFSGATE_TRY(recorded_settings(arguments.state)), kNodeName);
        if (node.empty())
            node = setting_text(CFSGATE_TRY(configured_settings(arguments.config)), kNodeName);
        stored = "nodes/" + (node.empty() ? host_name() : node);
    }
    for (std::size_t i = is_local ? 1 : 0; i < components.size(); ++i) {
        stored = join_path(stored, components[i]);
    }
    return stored;
}

Result<pve::ExportFilter> recorded_export_filter(const std::string& directory) {
    auto key = queries::read_export_key(directory);
    if (!key) key = random_secret();
    return pve::ExportFilter{
        CFSGATE_TRY(std::move(key)),
        recorded_settings(directory).value_or(Settings())["export-show"].values};
}

std::string stopped_lineage(const Arguments& arguments, const store::Salvage& found) {
    if (!found.is_well()) return {};
    return store::read_lineage_copy(
        arguments.state, {found.state.ids.store, found.tree.journal(), found.tree.head().version});
}

template <class Request>
AnswerTo<Request> ask_store(const Arguments& arguments, const Request& request) {
    auto answer = ask(arguments.control, request);
    if (answer.response || answer.error.code != kNotReachable || !arguments.may_read_files ||
        !(arguments.control.empty() || store::Store::exists(arguments.state))) {
        return answer;
    }
    OfflineTree offline = read_state(arguments, store::Loss::Accept);
    if (!offline.store) return {{{}, offline.error}};
    return {as_answer(answer_from_files(arguments, *offline.store, request))};
}
template AnswerTo<requests::Diff> ask_store(const Arguments&, const requests::Diff&);
template AnswerTo<requests::Get> ask_store(const Arguments&, const requests::Get&);
template AnswerTo<requests::History> ask_store(const Arguments&, const requests::History&);
template AnswerTo<requests::Log> ask_store(const Arguments&, const requests::Log&);
template AnswerTo<requests::Ls> ask_store(const Arguments&, const requests::Ls&);
template AnswerTo<requests::Show> ask_store(const Arguments&, const requests::Show&);
template AnswerTo<requests::SnapshotList> ask_store(const Arguments&,
                                                    const requests::SnapshotList&);

Answer ask_holder(const Arguments& arguments, const nlohmann::json& request,
                  const AskError& in_use) {
    Answer answer = ask_encoded(arguments.control, request);
    if (answer.response || answer.error.code != kNotReachable) return answer;
    if (store::Store::exists(arguments.state)) return {{}, in_use};
    return {{},
            {kInUse, arguments.state + ": the store is in use " + holder(arguments) +
                         ", and is not cfsgate's; to read the files of pmxcfs, first run: cfsgate "
                         "shadow enable"}};
}

}  // namespace cfsgate::clients
