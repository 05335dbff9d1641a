// SPDX-License-Identifier: Apache-2.0
#include "store/files/new_store.h"

#include <fcntl.h>

#include <random>

#include "store/files/file_io.h"
#include "store/files/file_sum.h"
#include "store/files/journal.h"
#include "store/files/layout.h"
#include "store/files/snapshot.h"
#include "store/lmdb/environment.h"

namespace cfsgate::store {
namespace {

Status write_tree(const std::string& folder, const NewStore& store,
                  std::span<const Entry> entries) {
    const std::string path = folder + "/" + kTreeFileName;
    const auto environment = CFSGATE_TRY(
        lmdb::Environment::open({.file = path, .map_bytes = store.map_bytes, .alone = true}));
    auto tree = CFSGATE_TRY(TreeWriter::make_new(
        CFSGATE_TRY(lmdb::Transaction::write(*environment)), store.state.ids, store.head));
    for (const Entry& entry : entries) CFSGATE_TRY(tree->add(entry.inode, entry.content));
    if (!entries.empty()) CFSGATE_TRY(tree->set_all_names_versions(store.head.version));
    tree->set_journal(store.journal);
    CFSGATE_TRY(tree->commit());
    tree.reset();
    CFSGATE_TRY(environment->sync());
    if (store.state.from_empty && store.journal == Sequence()) return {};  // the empty tree
    const auto reader =
        CFSGATE_TRY(TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(*environment))));
    CFSGATE_TRY(write_snapshot_file(folder, store.state.ids.store, *reader));
    return {};
}

}  // namespace

std::uint64_t random_id() {
    std::random_device device;
    std::uint64_t id = 0;
    while (id == 0) id = (std::uint64_t{device()} << 32) | device();
    return id;
}

Status make_store(const std::string& folder, const NewStore& store,
                  std::span<const Entry> entries) {
    CFSGATE_TRY(write_tree(folder, store, entries));
    JournalOptions journal;
    journal.directory = folder;
    journal.store_id = store.state.ids.store;
    journal.segment_bytes = store.segment_bytes;
    CFSGATE_TRY(Journal::make_segment(journal, store.segment, Sequence(store.journal.value() + 1)));
    StateFile state = store.state;
    state.word = StateFile::Word::Clean;
    state.manifest.reset();  // a repair keeps files that are not in this folder
    state.journal = {store.segment, store.journal};
    state.tree = CFSGATE_TRY(sum_file(folder + "/" + kTreeFileName));
    return write_state_file(folder, state);
}

}  // namespace cfsgate::store
