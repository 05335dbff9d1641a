// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/past_trees.h"

#include <vector>

#include "store/rescue/backup.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

Result<store::PastState> tree_at(const ChangeContext& context, const store::Position& position) {
    return store::load_state_at(
        context.state_directory, position, [&] { return context.store.journal_status().appended; },
        context.store.journal_index());
}

Result<store::PastState> tree_in_backup(const std::string& file,
                                        const std::vector<std::string>& purged) {
    if (!file.starts_with('/')) return fail(Errno::Invalid, "\"file\" must be an absolute path");
    store::PastState state{nullptr};
    state.tree = std::make_unique<store::MemoryTree>(CFSGATE_TRY(store::read_backup(file)).tree);
    for (const std::string& path : purged) {
        const auto number = state.tree->resolve(path);
        if (!number) return fail(Errno::NotFound, path + ": no such entry");
        state.purged.add(*number, {Sequence(), Sequence(1)});
    }
    return state;
}

store::SaveSource save_source(const ChangeContext& context, const store::History& history) {
    const auto view = context.store.read();
    return {history.source(), context.store.past().ignored(),
            view ? (*view)->journal() : context.store.journal_status().appended};
}

}  // namespace cfsgate::gateway::daemon
