// SPDX-License-Identifier: Apache-2.0
#include "store/history/past_tree.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "store/change/replay.h"
#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kPastMapBytes = 8ULL << 30;

}  // namespace

PastTree::~PastTree() {
    environment_.reset();
    if (!file_.empty()) ::unlink(file_.c_str());  // on failure, the next start tries again
}

Result<std::unique_ptr<PastTree>> PastTree::create(const PastSource& source,
                                                   const std::string& file) {
    std::unique_ptr<PastTree> past(new PastTree(source));
    past->file_ = file;
    if (file.empty()) {
        past->unnamed_ = CFSGATE_TRY(create_unnamed_file(source.directory));
    } else {
        CFSGATE_TRY(remove_file(file));
    }
    past->environment_ = CFSGATE_TRY(lmdb::Environment::open(
        {.file = file.empty() ? descriptor_path(past->unnamed_.get()) : file,
         .map_bytes = kPastMapBytes,
         .alone = true}));
    return past;
}

Result<std::unique_ptr<PastTree>> PastTree::load(const PastSource& source,
                                                 const SnapshotFile* base) {
    auto past = CFSGATE_TRY(create(source, {}));
    SurveyedSnapshot snapshot;
    if (base != nullptr) snapshot.file = base->file;
    CFSGATE_TRY(load_base(source, base != nullptr ? &snapshot : nullptr, *past->environment_));
    if (snapshot.fault) return tl::unexpected(*snapshot.fault);
    past->at_ = snapshot.at;
    return past;
}

Result<std::unique_ptr<PastTree>> PastTree::rebuild(const PastSource& source, Sequence at,
                                                    const std::string& file) {
    Survey survey = CFSGATE_TRY(survey_store(source));
    auto past = CFSGATE_TRY(create(source, file));
    const RecoveryPlan plan =
        CFSGATE_TRY(load_planned_base(source, survey, {.upto = at}, *past->environment_));
    if (plan.refusal) {
        for (const SurveyedSnapshot& snapshot : survey.snapshots) {
            if (snapshot.fault) return tl::unexpected(*snapshot.fault);
        }
        return fail(Errno::NotFound,
                    "the history no longer contains journal record " + std::to_string(at.value()));
    }
    past->at_ = plan.route.after;
    CFSGATE_TRY(past->replay(survey.journal, at, {}));
    return past;
}

Result<std::unique_ptr<PastTree>> PastTree::from_entries(const PastSource& source,
                                                         const TreeHead& head, Sequence at,
                                                         const std::vector<Entry>& entries) {
    auto past = CFSGATE_TRY(create(source, {}));
    auto tree = CFSGATE_TRY(TreeWriter::make_new(
        CFSGATE_TRY(lmdb::Transaction::write(*past->environment_)), source.ids, head));
    for (const Entry& entry : entries) CFSGATE_TRY(tree->add(entry.inode, entry.content));
    tree->set_head(head);
    tree->set_journal(at);
    CFSGATE_TRY(tree->commit());
    past->at_ = at;
    return past;
}

Status PastTree::advance(Sequence upto, const ReplayWatch& watch) {
    if (upto <= at_) return {};
    return replay(CFSGATE_TRY(survey_store(source_)).journal, upto, watch);
}

Status PastTree::replay(const JournalSurvey& journal, Sequence upto, const ReplayWatch& watch) {
    const auto open = [this]() -> Result<std::unique_ptr<TreeWriter>> {
        return TreeWriter::make(CFSGATE_TRY(lmdb::Transaction::write(*environment_)));
    };
    auto records = CFSGATE_TRY(Replay::begin(open, Replay::Commits::Often));
    return replay_records(source_, journal, upto, records,
                          [&](const TreeReader& tree, Sequence sequence, std::string_view payload,
                              std::optional<InodeNumber> entry) {
                              at_ = sequence;
                              return watch ? watch(tree, sequence, payload, entry) : Status();
                          });
}

Status PastTree::move_to(const std::string& path) {
    environment_.reset();
    if (std::rename(file_.c_str(), path.c_str()) != 0) return fail_posix(errno, path);
    file_.clear();
    return {};
}

Result<std::unique_ptr<TreeReader>> PastTree::read() const {
    return TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(*environment_)));
}

Result<std::unique_ptr<PastTree>> make_past_tree(const PastSource& source, Sequence at) {
    return persistently([&] { return PastTree::rebuild(source, at); });
}

}  // namespace cfsgate::store
